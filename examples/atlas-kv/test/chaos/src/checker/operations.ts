// Client operations as the checker models them: single-key operations, and transactions over a small group of keys.
import type { KvInput, KvOutput, Operation } from '../../../../../../dist/testing/index.js'

/** Commands that are applied atomically to the keys of one group. */
export interface TransactionInput {
  readonly op: 'transaction'
  readonly group: string
  /** Expected value of each key, or null for an absent key. On a mismatch, the transaction is a no-op. */
  readonly expects: Readonly<Record<string, string | null>>
  readonly steps: readonly KvInput[]
  /** The command used, if the transaction ran as a Lua script. */
  readonly script?: 'EVAL' | 'EVALSHA' | 'EVAL_RO'
}

/** One result per step, or null if a precondition failed and nothing was applied. */
type TransactionOutput = readonly KvOutput[] | null

export type ChaosInput = KvInput | TransactionInput
export type ChaosOutput = KvOutput | TransactionOutput

/** One client call and the node it was sent to. */
export interface ChaosOperation extends Operation<ChaosInput, ChaosOutput> {
  readonly node: string
}

/**
 * The result that a client observed. The outcome is `unknown` if the client can't tell whether the operation was
 * applied.
 */
export type Answer<Output = ChaosOutput> =
  { readonly outcome: 'ok'; readonly output: Output } | { readonly outcome: 'rejected' | 'unknown' }

/** Returns the object (key or key group) that an operation targets, which is the unit of checking. */
export function objectOf(input: ChaosInput): string {
  return input.op === 'transaction' ? input.group : input.key
}
