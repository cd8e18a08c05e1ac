// Gives the error of a failed call a stack trace that leads to the code that awaits the call. An error that is created
// in a timer, or while a message is handled, has none of the application's frames. Successful calls never get here.
import { captureLongStack } from './errors.js'
import { buildWide } from './process-wide.js'
import { SOON } from './timers.js'
import { isError } from './values.js'

/** The two functions that `new Promise` passes to its executor. */
interface Settlers {
  readonly resolve: (value: never) => void
  readonly reject: (error: unknown) => void
}

/** The names of the library's error classes. */
const OWN_NAMES: readonly string[] = ['RaftError', 'NotLeaderError', 'LevelError']

const applicationErrors = buildWide('application-errors', () => new WeakSet<Error>())

/** Marks what the application's own code has thrown, so that it reaches the caller untouched even if it is a RaftError. */
export function fromApplication<T>(error: T): T {
  if (isError(error)) applicationErrors.add(error)
  return error
}

/**
 * Returns a copy of the library's `error` with the current stack. After an `await`, or in a promise handler, that lists
 * the functions that await the result. It is a copy because several calls may share the error. Any other error is
 * returned as it is.
 */
export function withCallerStack(error: unknown): unknown {
  if (!isOwn(error)) return error
  const { stack: _, ...properties } = Object.getOwnPropertyDescriptors(error)
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error))
  captureLongStack(Object.defineProperties(copy, properties), withCallerStack)
  return copy
}

/** Rejects a promise from anywhere, such as a timer, with what `withCallerStack` returns for those who await it. */
export function rejectWithCallerStack(settlers: Settlers, error: unknown): void {
  if (!isOwn(error)) return settlers.reject(error)
  // V8 finds the awaiting functions only inside a promise handler, by following the chain of pending promises. Chaining
  // `resolve` leads it to this promise, and has no other effect, because it is called after `reject`.
  const then = (resolve: () => void, reject: Settlers['reject']): unknown =>
    SOON.then(() => reject(withCallerStack(error))).then(resolve)
  // Resolving with a thenable fixes the outcome now, two microtasks before the rejection.
  settlers.resolve({ then } as never)
}

function isOwn(error: unknown): error is Error {
  return isError(error) && OWN_NAMES.includes(error.name) && !applicationErrors.has(error)
}
