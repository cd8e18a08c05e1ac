// What the clients of the `transactions` profile have asked for, and what they were told.
import type { NodeId } from '../../../../dist/core/types.js'
import type { Account, AccountName, Answer, Input, TransactionName } from './bank.js'

/** A request, which a client with a key may make several times. */
export interface Operation {
  readonly bank: string
  /** `deposit` is a command. */
  readonly name: TransactionName | 'deposit'
  readonly input: Input
  readonly key: string | null
}

/** What a linearizable read has seen. */
export interface Reading {
  readonly position: number
  readonly openingCents: number
  readonly accounts: ReadonlyMap<AccountName, Account>
}

export type Outcome =
  | { readonly type: 'returned'; readonly answer: Answer }
  | { readonly type: 'threw'; readonly answer: Answer; readonly name: string }
  | { readonly type: 'read'; readonly reading: Reading }
  | { readonly type: 'keyReused' }
  | { readonly type: 'rejected' | 'unknown'; readonly code: string }

export interface CallRecord {
  readonly bank: string
  /** Null for a read. */
  readonly operation: Operation | null
  readonly node: NodeId
  readonly incarnation: number
  /** These count all invocations and returns, so they order even those at one simulated time. */
  readonly invokedAt: number
  /** Infinity while there is no outcome. */
  returnedAt: number
  /** Null while the call is open, and permanently after a crash. */
  outcome: Outcome | null
  /** Whether the member's state had been damaged when it answered. */
  isFromDamaged: boolean
}

/** Describes a call for a violation. */
export function describeCall({ operation, node, incarnation, outcome }: CallRecord): string {
  const key = operation?.key ? ` with the key ${operation.key}` : ''
  const what = operation === null ? 'a read' : `${operation.name} ${operation.input.operation}${key}`
  const shown = outcome?.type === 'read' ? { position: outcome.reading.position } : outcome
  return `${what} on ${node} in incarnation ${incarnation} (${JSON.stringify(shown)})`
}
