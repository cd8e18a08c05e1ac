// The unique-value shortcut: an unknown write is left out of the search if no operation can have seen its value. The
// conditions that are checked here make that sound, whatever the values are: the write overwrites, so it leads to one
// state S from everywhere; in S no answered operation that may come after it is possible, unless it overwrites too; and
// no other unknown operation changes S, unless it overwrites too. In any legal order that has the write, it and the
// unknown operations after it that leave S alone are then followed by an overwriting one or by nothing, and the order
// without them is just as legal. A del that answered `true`, or a failed cas, may have seen the write without reading
// it: such an operation is possible in S, so the write is kept.
import type { Operation } from './operation.js'
import { outputOf, OVERWRITES } from './effects.js'
import type { LinearizabilityModel } from './model.js'
import type { OptionalOperations } from './optional-operations.js'
import { structurallyEqual } from './structural.js'

interface WriteSurroundings<Input, Output> {
  /** The required operations that don't overwrite. */
  readonly observers: readonly Operation<Input, Output>[]
  readonly optional: OptionalOperations<Input, Output>
}

/** Whether class `number` of the optional operations can be left out. Always false if it doesn't overwrite. */
export function isUnseenWrite<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  { observers, optional }: WriteSurroundings<Input, Output>,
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

/** Equal by the model's own `equal`, or structurally. */
export function areSame<State>(
  model: Pick<LinearizabilityModel<State, never, never>, 'equal'>,
  a: State,
  b: State,
): boolean {
  return Object.is(a, b) || (model.equal === undefined ? structurallyEqual(a, b) : model.equal(a, b))
}
