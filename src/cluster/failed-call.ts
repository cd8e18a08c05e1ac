// The error of a call as the application gets it: it names what the call was about, and its stack leads to the caller.
import { isRaftError, RaftError } from '../errors.js'

/** The session is the layer's own, and means nothing to the application. */
const OF_SESSION = /propose of session '[^']*'/g

/**
 * Call it in an async function, after the `await` that failed. An error that a timer has made has no line of the application; this one
 * has all functions that await the call.
 * @param what - the call, such as `map 'pages': set of 'a'`
 */
export function failedCall(what: string, error: unknown): unknown {
  if (!isRaftError(error)) return error
  const { code, outcome, retryable, leader, cause, sequence } = error
  const message = `${what} failed: ${error.message.replaceAll(OF_SESSION, 'the call')}`
  return new RaftError(code, message, { outcome, retryable, leader, cause, sequence })
}
