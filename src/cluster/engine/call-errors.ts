// Wraps a failed call's error for the application: the message names the operation, and the stack trace leads to the
// caller.
import { isRaftError, RaftError } from '../../base/errors.js'

/**
 * Matches the part of an error message that names the Raft client session. That session is internal, and means nothing
 * to the application.
 */
const SESSION_PATTERN = /propose of session '[^']*'/g
/** Matches the key in an error message. Greedy, because a key can contain any text. */
const KEY_PATTERN = / of '.*' failed: /s

/**
 * Returns a copy of the error that names the call. Use it in an async function, after the `await` that failed: an error
 * created in a timer has no application frames, whereas the copy lists every function that awaits the call.
 * @param what - the call, such as `map 'pages': set of 'a'`
 */
export function withCallContext(what: string, error: unknown): unknown {
  if (!isRaftError(error)) return error
  const { code, outcome, retryable, leader, cause, sequence } = error
  const message = `${what} failed: ${error.message.replaceAll(SESSION_PATTERN, 'the call')}`
  return new RaftError(code, message, { outcome, retryable, leader, cause, sequence })
}

/**
 * Removes a secret map key from an error. Creates a new error, because the original's stack trace repeats the message.
 */
export function withoutKey(error: unknown): unknown {
  if (!isRaftError(error)) return error
  const { code, message, outcome, retryable, leader, cause, sequence } = error
  return new RaftError(code, message.replace(KEY_PATTERN, ' failed: '), { outcome, retryable, leader, cause, sequence })
}
