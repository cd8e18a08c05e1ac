// The only way the core throws: a broken invariant is a programming error and must stop the node before it can send out anything false.

/** A protocol invariant was violated inside this node. The driver turns it into RAFT_INVARIANT and stops. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation'
}

/**
 * Stays on in production. Each `%` of the message is replaced by one of `values`. The text is only built when the check fails, because
 * formatting numbers costs more than the step that they are checked in.
 * @throws InvariantViolation when `condition` does not hold
 */
export function assert(condition: boolean, message: string, ...values: readonly unknown[]): asserts condition {
  if (!condition) throw new InvariantViolation(inWords(message, values))
}

function inWords(message: string, values: readonly unknown[]): string {
  let at = 0
  return values.length === 0 ? message : message.replace(/%/g, () => String(values[at++]))
}
