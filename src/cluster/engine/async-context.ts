// Application callbacks that the cluster calls while it handles somebody else's request, such as a job that starts when
// another request's entry is applied. Unbound, they would see that request's `AsyncLocalStorage`.
import { AsyncResource } from 'node:async_hooks'

const TYPE = 'helios-raft'

/** Returns a function that calls `callback` in the context of this call. */
export function inCurrentContext<Argument, Result>(
  callback: (argument: Argument) => Result,
): (argument: Argument) => Result {
  const context = new AsyncResource(TYPE)
  // Each call gets a resource of its own, or `enterWith` in one would change the context of all later ones.
  const isolated = (argument: Argument): Result =>
    new AsyncResource(TYPE).runInAsyncScope(callback, undefined, argument)
  return (argument) => context.runInAsyncScope(isolated, undefined, argument)
}
