// Serializes the log store operations other than writes: reading old entries, compacting, and recording the commit
// index. A store doesn't have to support these concurrently. The queue holds at most one read per peer, one for the
// applier, one compaction and two commit index updates.
import type { LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { LogPosition, LogStore } from '../../interfaces/log-store.js'
import { CORRUPTION_ADVICE } from '../failures/failures.js'

export class LogReader {
  readonly #store: LogStore
  #last: Promise<unknown> = Promise.resolve()
  /** Target index of the queued compaction; 0 if none is queued. */
  #compactTo: LogIndex = 0

  constructor(store: LogStore) {
    this.#store = store
  }

  /**
   * Reads the entries from `first` to `last`, up to `maxBytes`; [] if the store doesn't have `first`.
   * @throws RaftError RAFT_CORRUPTION when the store returns entries other than those requested; otherwise what the
   * store throws
   */
  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    const reading = this.#last.then(async () => {
      const entries = await this.#store.read(first, last, maxBytes)
      entries.forEach((entry, at) => {
        if (entry.index === first + at) return
        throw new RaftError(
          'RAFT_CORRUPTION',
          `the log store was asked for entries ${first}..${last} and returned ${entry.index} where ${first + at} belongs: ` +
            CORRUPTION_ADVICE,
        )
      })
      return entries
    })
    this.#last = reading.catch(() => undefined)
    return reading
  }

  /**
   * Discards the entries up to `index`. If a compaction is already queued, this one is merged into it.
   * @throws what the store throws
   */
  async compact(index: LogIndex): Promise<void> {
    const waits = this.#compactTo > 0
    this.#compactTo = Math.max(this.#compactTo, index)
    if (waits) return
    const compacting = this.#last.then(async () => {
      const to = this.#compactTo
      this.#compactTo = 0
      await this.#store.compact(to)
    })
    this.#last = compacting.catch(() => undefined)
    await compacting
  }

  /** @throws what the store throws */
  async noteCommitted(position: LogPosition): Promise<void> {
    if (this.#store.noteCommitted === undefined) return
    const noting = this.#last.then(() => this.#store.noteCommitted?.(position))
    this.#last = noting.catch(() => undefined)
    await noting
  }

  /** Resolves when the last operation has finished, so that the store may be closed. Never rejects. */
  async idle(): Promise<void> {
    await this.#last
  }
}
