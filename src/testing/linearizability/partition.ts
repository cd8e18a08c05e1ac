// Splits a history into the histories of its keys. The whole is linearizable if and only if each of them is (Herlihy
// and Wing's locality; Lowe's P-compositionality). Rejected operations never took effect and are left out.
import { RaftError } from '../../base/errors.js'
import { refuse, show } from '../../base/option-checks.js'
import type { Operation } from './operation.js'
import type { LinearizabilityModel } from './model.js'

/** The operations on one key, sorted by invocation time. */
export interface Partition<Input, Output> {
  readonly key: string
  /** Completed operations. Each must be placed between its invocation and its return. */
  readonly required: readonly Operation<Input, Output>[]
  /** Operations with an unknown outcome. Each may be placed anywhere after its invocation, or skipped. */
  readonly optional: readonly Operation<Input, Output>[]
}

/**
 * Returns one partition per key, in order of first appearance.
 * @throws RaftError RAFT_INVALID_OPTION for invalid times and outcomes
 */
export function partitionByKey<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
): Partition<Input, Output>[] {
  const found = new Map<
    string,
    { key: string; required: Operation<Input, Output>[]; optional: Operation<Input, Output>[] }
  >()
  for (const operation of history) {
    if (operation === null || typeof operation !== 'object') refuse(`an operation is ${show(operation)}: use an object`)
    if (operation.outcome === 'rejected') continue
    if (operation.outcome !== 'ok' && operation.outcome !== 'unknown') {
      refuse(`an operation has the outcome ${show(operation.outcome)}: use 'ok', 'rejected' or 'unknown'`)
    }
    checkTimes(operation)
    const key = model.key === undefined ? '' : model.key(operation.input)
    // Every object would be a distinct key, and a history with a single operation per key would trivially pass.
    if (typeof key === 'object' || typeof key === 'function') {
      refuse(`key of the model returned ${show(key)}: use a string`)
    }
    const partition = found.getOrInsertComputed(key, () => ({ key, required: [], optional: [] }))
    if (operation.outcome === 'ok') partition.required.push(operation)
    else partition.optional.push(operation)
  }
  const partitions = [...found.values()]
  for (const { required, optional } of partitions) {
    sortByInvocation(required)
    sortByInvocation(optional)
  }
  return partitions
}

function checkTimes({ invokedMs, returnedMs, outcome }: Operation<unknown, unknown>): void {
  if (invokedMs < Number.POSITIVE_INFINITY && (outcome === 'unknown' || returnedMs >= invokedMs)) return
  throw new RaftError(
    'RAFT_INVALID_OPTION',
    `an operation was invoked at ${invokedMs} and returned at ${returnedMs}: invokedMs must be finite, and returnedMs must not be earlier`,
  )
}

/** Sorts only if necessary, because most histories are already sorted or nearly so. */
function sortByInvocation(operations: Operation<unknown, unknown>[]): void {
  let previousMs = Number.NEGATIVE_INFINITY
  for (const { invokedMs } of operations) {
    if (invokedMs < previousMs) {
      operations.sort((a, b) => a.invokedMs - b.invokedMs)
      return
    }
    previousMs = invokedMs
  }
}
