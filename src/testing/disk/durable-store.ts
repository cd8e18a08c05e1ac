// The durable contents of one store, for the checkers. Contents lost in a wipe or rollback are kept too, because the
// votes and acknowledgements based on them were valid until the loss (H19, H131).
import type { HardState, LogEntry, LogIndex, NodeId, Term } from '../../core/types.js'
import type { LogWrite, StoreIdentity } from '../../interfaces/log-store.js'
import { DurableLog } from './durable-log.js'

export class DurableStore {
  readonly log: DurableLog
  hardState: HardState
  /** The store's identity; null if none was ever written. */
  identity: StoreIdentity | null
  /** Every vote that was ever durable. A vote is binding for its term, whatever is written later. */
  readonly #votes: Map<Term, NodeId>

  /** Creates an empty store, or a copy of `origin`. */
  constructor(origin?: DurableStore) {
    this.log = new DurableLog(origin?.log)
    this.hardState = origin?.hardState ?? { currentTerm: 0, votedFor: null }
    this.identity = origin?.identity ?? null
    this.#votes = new Map(origin === undefined ? [] : origin.#votes)
  }

  /** Index of the last compacted entry; 0 if there is none. */
  get baseIndex(): LogIndex {
    return this.log.baseIndex
  }

  /** Returns the durable entry at `index`, or undefined if it was compacted. */
  entryAt(index: LogIndex): LogEntry | undefined {
    return this.log.at(index)
  }

  /** Returns the candidate that the node voted for in `term`, if that vote was ever durable. */
  voteIn(term: Term): NodeId | undefined {
    return this.#votes.get(term)
  }

  /** Applies a batch. */
  apply(batch: LogWrite): void {
    const { hardState, identity } = batch
    this.log.apply(batch)
    if (hardState !== undefined) {
      this.hardState = hardState
      if (hardState.votedFor !== null) this.#votes.set(hardState.currentTerm, hardState.votedFor)
    }
    if (identity !== undefined) this.identity = identity
  }

  /** Returns whether this store has an older log, a lower term or a lower boot count than `other`. */
  isBehind(other: DurableStore): boolean {
    if (other.log.isAheadOf(this.log.end) || this.hardState.currentTerm < other.hardState.currentTerm) return true
    return (this.identity?.bootCount ?? 0) < (other.identity?.bootCount ?? 0)
  }
}
