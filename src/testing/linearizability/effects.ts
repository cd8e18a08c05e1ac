// Encodes each operation's effect on the model's state (none, overwrites, or depends on the state) as a small number,
// for fast lookup during the search.
import type { Operation } from './operation.js'
import type { LinearizabilityModel } from './model.js'

const DEPENDS = 0
export const NONE = 1
export const OVERWRITES = 2

/** Returns the output to pass to the model; undefined if there was no response. */
export function outputOf<Output>(operation: Operation<unknown, Output>): Output | undefined {
  return operation.outcome === 'ok' ? operation.output : undefined
}

/** Returns the effect constant of each operation. */
export function effectsOf<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): Uint8Array {
  const effects = new Uint8Array(operations.length)
  if (model.effect === undefined) return effects
  for (let at = 0; at < operations.length; at++) {
    const operation = operations[at] as Operation<Input, Output>
    const effect = model.effect(operation.input, outputOf(operation))
    effects[at] = effect === 'none' ? NONE : effect === 'overwrites' ? OVERWRITES : DEPENDS
  }
  return effects
}
