// Keeps a member from serving after it has skipped the effects of a transaction, until a majority has the same record. A
// skip proves that this member's state or the leader's is wrong, so neither a time limit nor `onDivergence` ends that.
//
// The record keeps a skip permanently, so every later start meets it again. A member that hasn't served yet therefore only
// holds calls back, and refuses them once a verdict has failed to confirm its record.
import type { DigestVerdict } from '../../core/digest-messages.js'
import type { LogIndex } from '../../core/types.js'
import type { Skip } from '../failures/divergence-text.js'
import { recordHashOf, type TransactionalMachine } from './transaction-records.js'

/** What the latest answer to a comparison has covered. */
interface AnsweredRecord {
  readonly index: LogIndex
  readonly key: number
  readonly hash: number
  /** Each machine's `skippedAt`. */
  readonly skipIndexes: readonly LogIndex[]
}

export class SkipCheck {
  /** Whether this process has caught up, and has been free to serve at some time since. */
  hasServed = false
  /** Whether the latest verdict about a skip has shown no majority for this member's record. */
  isDisputed = false
  readonly #machines: readonly TransactionalMachine[]
  /** Each machine's `skippedAt` that a majority has shared. */
  #confirmedIndexes: readonly LogIndex[]
  #answered: AnsweredRecord | null = null

  constructor(machines: readonly TransactionalMachine[]) {
    this.#machines = machines
    this.#confirmedIndexes = machines.map(() => 0)
  }

  /** A skip that no majority is known to share; null if there is none. It reads the state, so it is never out of date. */
  get unconfirmed(): Skip | null {
    let at = 0
    for (const { name, transactions } of this.#machines) {
      const index = transactions.skippedAt
      if (index > (this.#confirmedIndexes[at] ?? 0)) return { machine: name, index }
      at += 1
    }
    return null
  }

  /** The skip for which this member refuses calls; null if there is none. */
  get refused(): Skip | null {
    return this.hasServed || this.isDisputed ? this.unconfirmed : null
  }

  /** Called while the state is summarized for the comparison at `index`. */
  onSummarized(index: LogIndex): void {
    const record = recordHashOf(this.#machines)
    this.#answered = record && { index, key: record[0], hash: record[1], skipIndexes: this.#skipIndexes }
  }

  onVerdict({ index, hashes }: Pick<DigestVerdict, 'index' | 'hashes'>): void {
    const answered = this.#answered
    if (answered?.index !== index) return
    const isShared = hashes.some(([key, hash]) => key === answered.key && hash === answered.hash)
    if (isShared) this.#confirmedIndexes = answered.skipIndexes
    this.isDisputed = answered.skipIndexes.some((skippedAt, at) => skippedAt > (this.#confirmedIndexes[at] ?? 0))
  }

  /** Called on a sole member, which is its own majority. */
  confirm(): void {
    this.#confirmedIndexes = this.#skipIndexes
    this.isDisputed = false
  }

  get #skipIndexes(): readonly LogIndex[] {
    return this.#machines.map(({ transactions }) => transactions.skippedAt)
  }
}
