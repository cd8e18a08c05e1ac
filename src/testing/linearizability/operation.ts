// One call of a history, as a client saw it.

/** One call by one client, from invocation to return. Times are in simulated ms. */
export interface Operation<Input, Output> {
  /** Number of the client that called. */
  readonly client: number
  /** The request. */
  readonly input: Input
  /** When the call began, in ms. */
  readonly invokedMs: number
  /** Infinity when unknown. */
  readonly returnedMs: number
  /** `rejected`: it had no effect. `unknown`: it may have had one, at any time since. */
  readonly outcome: 'ok' | 'rejected' | 'unknown'
  /** Present when `ok`. */
  readonly output?: Output
}
