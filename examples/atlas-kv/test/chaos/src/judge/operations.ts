// What the clients do, as the judge sees it: operations on one key, and transactions over the few keys of a group.
import type { KvInput, KvOutput, Operation } from '../../../../../../dist/testing/index.js'

/** Commands that take effect together, on the keys of one group. */
export interface TransactionInput {
  readonly op: 'transaction'
  readonly group: string
  /** What the keys hold, or nothing happens; null: no such key. */
  readonly expects: Readonly<Record<string, string | null>>
  readonly steps: readonly KvInput[]
  /** The command, if a Lua script ran it. */
  readonly script?: 'EVAL' | 'EVALSHA' | 'EVAL_RO'
}

/** An answer for each step; null: a key held something else, and nothing happened. */
type TransactionOutput = readonly KvOutput[] | null

export type ChaosInput = KvInput | TransactionInput
export type ChaosOutput = KvOutput | TransactionOutput

/** One call of a client, and which node it asked. */
export interface ChaosOperation extends Operation<ChaosInput, ChaosOutput> {
  readonly node: string
}

/** What a client was told. Whoever can't know what became of an operation says `unknown`. */
export type Answer<Output = ChaosOutput> =
  | { readonly outcome: 'ok'; readonly output: Output }
  | { readonly outcome: 'rejected' | 'unknown' }

/** The object that an operation is on, and with which it is judged. */
export function objectOf(input: ChaosInput): string {
  return input.op === 'transaction' ? input.group : input.key
}
