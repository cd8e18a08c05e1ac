// Assertions, the only way the core throws. A broken invariant is a programming error and must stop the node before it
// sends an incorrect message.

/** A protocol invariant was violated inside this node. The driver turns it into RAFT_INVARIANT and stops. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation'
}

/**
 * Thrown when the leader's log contradicts this node's committed entries, of which this node may hold the last copy.
 */
export class HistoryConflict extends InvariantViolation {}

/**
 * Asserts `condition`, also in production. Each `%` in `message` is replaced by the next of `values`. The text is built
 * only on failure, because formatting numbers would cost more than the step being checked.
 * @throws InvariantViolation when `condition` does not hold
 */
export function assert(condition: boolean, message: string, ...values: readonly unknown[]): asserts condition {
  if (!condition) throw new InvariantViolation(formatMessage(message, values))
}

/**
 * Like `assert`, for a condition that fails when the cluster has lost committed entries or has split in two.
 * @throws HistoryConflict when `condition` does not hold
 */
export function assertSameHistory(
  condition: boolean,
  message: string,
  ...values: readonly unknown[]
): asserts condition {
  if (!condition) throw new HistoryConflict(formatMessage(message, values))
}

function formatMessage(message: string, values: readonly unknown[]): string {
  let at = 0
  return values.length === 0 ? message : message.replace(/%/g, () => String(values[at++]))
}
