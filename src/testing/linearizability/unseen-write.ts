// The unique-value shortcut: a write with an unknown outcome is skipped if no operation can have observed its value.
// Three conditions make this sound for any values: the write overwrites, so it leads to a single state S from every
// state; no completed operation that may follow it is possible in S, unless it overwrites too; and no other unknown
// operation changes S, unless it overwrites too. In any legal order that contains the write, the write and the
// following unknown operations that preserve S are then followed by an overwrite or by nothing, so the order is equally
// legal without them. A del that returned `true`, or a failed cas, may have observed the write without reading its
// value. Such an operation is possible in S, so the write is kept.
import type { Operation } from './operation.js'
import { outputOf, OVERWRITES } from './effects.js'
import type { LinearizabilityModel } from './model.js'
import type { OptionalOperations } from './optional-operations.js'
import { structurallyEqual } from './structural.js'

interface WriteContext<Input, Output> {
  /** The required operations that don't overwrite. */
  readonly observers: readonly Operation<Input, Output>[]
  readonly optional: OptionalOperations<Input, Output>
}

/** Returns whether optional class `number` can be skipped. Always false if the class doesn't overwrite. */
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
