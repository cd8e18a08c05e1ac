// The error of a call as the application gets it: it names what the call was about, and its stack leads to the caller.
import { isRaftError, RaftError } from '../../errors.js'

/** The session is internal to this layer and means nothing to the application. */
const OF_SESSION = /propose of session '[^']*'/g
/** Greedy, because a key may have any text in it. */
const OF_KEY = / of '.*' failed: /s

/**
 * Call it in an async function, after the `await` that failed. An error created by a timer has no application frames;
 * this one lists all functions that await the call.
 * @param what - the call, such as `map 'pages': set of 'a'`
 */
export function withCallContext(what: string, error: unknown): unknown {
  if (!isRaftError(error)) return error
  const { code, outcome, retryable, leader, cause, sequence } = error
  const message = `${what} failed: ${error.message.replaceAll(OF_SESSION, 'the call')}`
  return new RaftError(code, message, { outcome, retryable, leader, cause, sequence })
}

/** For a call of a map whose key is a secret. The error is a new one, since the stack of the given one repeats its message. */
export function withoutKey(error: unknown): unknown {
  if (!isRaftError(error)) return error
  const { code, message, outcome, retryable, leader, cause, sequence } = error
  return new RaftError(code, message.replace(OF_KEY, ' failed: '), { outcome, retryable, leader, cause, sequence })
}
