// One call of a history, as a client saw it.

/** One call by one client, from invocation to return. Times are in simulated ms. */
export interface Operation<Input, Output> {
  /** Number of the client that called. */
  readonly client: number
  /** The request. */
  readonly input: Input
  /** When the call began, in ms. */
  readonly invokedMs: number
  /** When the call returned, in ms; Infinity if unknown. */
  readonly returnedMs: number
  /** `rejected`: the call had no effect. `unknown`: it may have taken effect at any time after its invocation. */
  readonly outcome: 'ok' | 'rejected' | 'unknown'
  /** The response. Present when the outcome is `ok`. */
  readonly output?: Output
}
