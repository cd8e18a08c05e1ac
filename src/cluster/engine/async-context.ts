// Binds application callbacks to the async context in which they were registered. The cluster may call them while it
// handles an unrelated request, and unbound they would see that request's `AsyncLocalStorage`.
import { AsyncResource } from 'node:async_hooks'

const TYPE = 'helios-raft'

/** Returns a function that runs `callback` in the async context that is current now. */
export function inCurrentContext<Argument, Result>(
  callback: (argument: Argument) => Result,
): (argument: Argument) => Result {
  const context = new AsyncResource(TYPE)
  // Give each call its own `AsyncResource`, or `enterWith` in one call would change the context of all later calls.
  const isolated = (argument: Argument): Result =>
    new AsyncResource(TYPE).runInAsyncScope(callback, undefined, argument)
  return (argument) => context.runInAsyncScope(isolated, undefined, argument)
}
