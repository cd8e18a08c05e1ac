// What one store has made durable, for the judges. A disk that was wiped or put back has lost its earlier content
// permanently. That is remembered anyway, because the promises that it made were kept until then (H19, H131).
import type { HardState, LogEntry, LogIndex, NodeId, Term } from '../../core/types.js'
import type { LogWrite, StoreIdentity } from '../../interfaces/log-store.js'
import { DurableLog } from './durable-log.js'

export class HeldStore {
  readonly log: DurableLog
  hardState: HardState
  /** Null for a store that never got one. */
  identity: StoreIdentity | null
  /** Every vote that was ever durable. A vote is binding for its term, whatever is written later. */
  readonly #votes: Map<Term, NodeId>

  /** Empty, or as `origin` is now. */
  constructor(origin?: HeldStore) {
    this.log = new DurableLog(origin?.log)
    this.hardState = origin?.hardState ?? { currentTerm: 0, votedFor: null }
    this.identity = origin?.identity ?? null
    this.#votes = new Map(origin === undefined ? [] : origin.#votes)
  }

  /** The last entry that was compacted after a snapshot; 0 for none. */
  get baseIndex(): LogIndex {
    return this.log.baseIndex
  }

  /** The durable entry at `index`; undefined for one that was forgotten. */
  entryAt(index: LogIndex): LogEntry | undefined {
    return this.log.at(index)
  }

  /** Whom the node voted for in `term`, as far as that was ever durable. */
  voteIn(term: Term): NodeId | undefined {
    return this.#votes.get(term)
  }

  /** A batch takes effect. */
  apply(batch: LogWrite): void {
    const { hardState, identity } = batch
    this.log.apply(batch)
    if (hardState !== undefined) {
      this.hardState = hardState
      if (hardState.votedFor !== null) this.#votes.set(hardState.currentTerm, hardState.votedFor)
    }
    if (identity !== undefined) this.identity = identity
  }

  /** Whether this store is still behind `other` in its log, its term or its boot count. */
  isBehind(other: HeldStore): boolean {
    if (other.log.isAheadOf(this.log.end) || this.hardState.currentTerm < other.hardState.currentTerm) return true
    return (this.identity?.bootCount ?? 0) < (other.identity?.bootCount ?? 0)
  }
}
