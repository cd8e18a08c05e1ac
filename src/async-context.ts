// Binds callbacks to the async context in which they were passed. A node may call them while it handles an unrelated
// request, and unbound they would see that request's `AsyncLocalStorage`.

const TYPE = 'helios-raft'

type Callback<Arguments extends unknown[], Result> = (...given: Arguments) => Result

/** Returns a function that runs `callback` in the async context that is current now. */
export type Bind = <Arguments extends unknown[], Result>(
  callback: Callback<Arguments, Result>,
) => Callback<Arguments, Result>

/** The part of Node's `AsyncResource` that is used here. */
type Resource = new (type: string) => { runInAsyncScope<Result>(callback: () => Result): Result }

/** Returns a `Bind` that uses the given `AsyncResource`. */
export function bindingWith(AsyncResource: Resource): Bind {
  return (callback) => {
    const context = new AsyncResource(TYPE)
    // Give each call its own `AsyncResource`, or `enterWith` in one call would change the context of all later calls.
    return (...given) =>
      context.runInAsyncScope(() => new AsyncResource(TYPE).runInAsyncScope(() => callback(...given)))
  }
}

/** An import of this module would keep the node out of browsers. */
const asyncHooks = globalThis.process?.getBuiltinModule?.('node:async_hooks')

/** Binds a callback. Returns it unbound where `process.getBuiltinModule` is missing: in browsers, and on Node.js 22.2. */
export const inCurrentContext: Bind =
  asyncHooks === undefined ? (callback) => callback : bindingWith(asyncHooks.AsyncResource)
