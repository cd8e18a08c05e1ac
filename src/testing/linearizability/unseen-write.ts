// An optimization for the search: skips a write with an unknown outcome if no operation can have observed its value.
// This is sound for any values if three conditions hold:
// 1. The write is a blind overwrite, so it leads to the same state S from every state.
// 2. Every completed operation that may follow the write is either impossible in S or a blind overwrite.
// 3. Every other operation with an unknown outcome either leaves S unchanged or is a blind overwrite.
// In a legal order, the write can then be followed only by unknown operations that keep S, and then by an overwrite or
// by nothing. The order therefore stays legal without the write and those unknown operations. A del that returned
// `true`, or a failed cas, may have observed the write without reading its value. Such an operation is possible in S,
// so the write is kept.
import type { Operation } from './operation.js'
import { outputOf, OVERWRITES } from './effects.js'
import type { LinearizabilityModel } from './model.js'
import type { OptionalOperations } from './optional-operations.js'
import { structurallyEqual } from './structural.js'

interface WriteContext<Input, Output> {
  /** The completed operations that aren't blind writes, and so may have observed another write. */
  readonly observers: readonly Operation<Input, Output>[]
  readonly optional: OptionalOperations<Input, Output>
}

/**
 * Returns whether the search can skip class `number` of optional writes, because no operation can have observed them.
 * Always false unless they are blind overwrites.
 */
export function isUnseenWrite<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  { observers, optional }: WriteContext<Input, Output>,
  number: number,
): boolean {
  if (optional.effects[number] !== OVERWRITES) return false
  const write = optional.first(number)
  const written = model.step(model.init(), write.input, outputOf(write))
  if (written === null) return false
  for (const { input, output, returnedMs } of observers) {
    if (returnedMs >= write.invokedMs && model.step(written, input, output) !== null) return false
  }
  for (const other of optional.dependent) {
    const operation = optional.first(other)
    const changed = model.step(written, operation.input, outputOf(operation))
    if (changed !== null && !areSame(model, changed, written)) return false
  }
  return true
}

/** Compares two states with the model's `equal`, or structurally if it has none. */
export function areSame<State>(
  model: Pick<LinearizabilityModel<State, never, never>, 'equal'>,
  a: State,
  b: State,
): boolean {
  return Object.is(a, b) || (model.equal === undefined ? structurallyEqual(a, b) : model.equal(a, b))
}
