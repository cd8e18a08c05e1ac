// Gives the error of a failed call a stack trace that leads to the code that awaits the call. An error that is created
// in a timer, or while a message is handled, has none of the application's frames. Successful calls never get here.
import { NotLeaderError, RaftError, raiseStackLimit } from './errors.js'
import { buildWide } from './process-wide.js'
import { SOON } from './timers.js'
import { isError } from './values.js'

/** The two functions that `new Promise` passes to its executor. */
interface Settlers {
  readonly resolve: (value: never) => void
  readonly reject: (error: unknown) => void
}

/** Of the calls that fail together, only this many get a stack of their own, because more would block the event loop. */
const MAX_COPIES = 100

/** The library's error classes that can be copied. An application's subclass may have private fields. */
export const ownErrorClasses: WeakSet<object> = buildWide('error-classes', () => new WeakSet<object>())
  .add(RaftError)
  .add(NotLeaderError)

const applicationErrors = buildWide('application-errors', () => new WeakSet<Error>())

/** The calls that `rejectWithCallerStack` has rejected since the last microtask. */
let failedCount = 0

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
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error))
  for (const key of Reflect.ownKeys(error)) {
    // Reading `stack` would format it.
    if (key !== 'stack') Object.defineProperty(copy, key, Object.getOwnPropertyDescriptor(error, key) as object)
  }
  // Capture again, so that the first line has the name and the message.
  const restoreLimit = raiseStackLimit()
  Error.captureStackTrace?.(copy, withCallerStack)
  restoreLimit()
  return copy
}

/** Rejects a promise from anywhere, such as a timer, with what `withCallerStack` returns for those who await it. */
export function rejectWithCallerStack(settlers: Settlers, error: unknown): void {
  if (!isOwn(error)) return settlers.reject(error)
  if (failedCount === 0) void SOON.then(() => (failedCount = 0))
  failedCount += 1
  const getsCopy = failedCount <= MAX_COPIES
  // V8 finds the awaiting functions only inside a promise handler, by following the chain of pending promises. Chaining
  // `resolve` leads it to this promise, and has no other effect, because it is called after `reject`.
  const then = (resolve: () => void, reject: Settlers['reject']): unknown =>
    SOON.then(() => reject(getsCopy ? withCallerStack(error) : error)).then(resolve)
  // Resolving with a thenable fixes the outcome now, two microtasks before the rejection.
  settlers.resolve({ then } as never)
}

function isOwn(error: unknown): error is Error {
  return isError(error) && ownErrorClasses.has(error.constructor) && !applicationErrors.has(error)
}
