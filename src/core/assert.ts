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
 * Asserts `condition`, also in production. `message` states the violation, and may add the rule after "expected:".
 * `%1` to `%4` in it stand for the values. The text is built only on failure, because formatting numbers would cost more
 * than the step being checked. The values are separate parameters, because a rest parameter can allocate on every call.
 * @throws InvariantViolation when `condition` does not hold
 */
export function assert(
  condition: boolean,
  message: string,
  value1?: unknown,
  value2?: unknown,
  value3?: unknown,
  value4?: unknown,
): asserts condition {
  if (!condition) throw new InvariantViolation(formatMessage(message, [value1, value2, value3, value4]))
}

/**
 * Like `assert`, for a condition that fails when the cluster has lost committed entries or has split in two.
 * @throws HistoryConflict when `condition` does not hold
 */
export function assertSameHistory(
  condition: boolean,
  message: string,
  value1?: unknown,
  value2?: unknown,
  value3?: unknown,
  value4?: unknown,
): asserts condition {
  if (!condition) throw new HistoryConflict(formatMessage(message, [value1, value2, value3, value4]))
}

function formatMessage(message: string, values: readonly unknown[]): string {
  return message.replace(/%(\d)/g, (_, digit: string) => String(values[Number(digit) - 1]))
}
