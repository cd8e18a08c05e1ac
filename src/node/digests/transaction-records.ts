// Finds and hashes the replicated values that a state machine with `transactions` keeps beside its state: a small record,
// which shows whether a member has skipped effects, and the Map of idempotency keys.
import { ORIGIN, type Subtree, subtreesOf, type TransactionsOrigin } from '../application/machine-tree.js'
import { hashOfText, mix, StructuralHash } from './structural-hash.js'

/** What reports call a Map of idempotency keys, after the path of its part. */
export const KEYS_NAME = '(idempotency keys)'

/** A state machine or part with `transactions`. */
export interface TransactionalMachine {
  /** What a message calls it. */
  readonly name: string
  readonly transactions: TransactionsOrigin
}

export function transactionalMachinesOf(tree: Subtree): readonly TransactionalMachine[] {
  return subtreesOf(tree).flatMap(([name, { given }]) => {
    const transactions = given[ORIGIN]?.transactions
    return transactions === undefined ? [] : [{ name, transactions }]
  })
}

/**
 * Returns one hash of the small records of all machines, with its key; null before the first batch. Neither depends on the
 * parts' paths, because a member that has skipped needs a majority under that key even while a release moves its state
 * machine into `combine`.
 */
export function recordHashOf(machines: readonly TransactionalMachine[]): readonly [key: number, hash: number] | null {
  let count = 0
  let sum = 0
  for (const { transactions } of machines) {
    const [first] = transactions.records()
    if (first === undefined) continue
    const [, record] = first
    count += 1
    sum = (sum + new StructuralHash(transactions, Number.POSITIVE_INFINITY).of(record)) | 0
  }
  // The count is part of the key, because a wrapper may hide a part on some members.
  return count === 0 ? null : [mix(hashOfText('$transactions'), count) >>> 0, sum >>> 0]
}

/** Whether a field's name stands for idempotency keys. No `digest` can cover them, so no report may advise one. */
export function isKeysName(name: string): boolean {
  return name.endsWith(KEYS_NAME)
}
