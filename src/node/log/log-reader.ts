// Reads old entries from the log store, for every part that needs them, compacts it, and notes what is committed. A store doesn't have to
// support two of these concurrently, so they run one after another. At most one read of each peer, one of the applier, one compaction and
// two notes wait.
import type { LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { LogPosition, LogStore } from '../../interfaces/log-store.js'
import { LEAVE_OFF } from '../rules/failures.js'

export class LogReader {
  readonly #store: LogStore
  #last: Promise<unknown> = Promise.resolve()
  /** Index that the waiting compaction goes up to; 0 when none waits. */
  #compactTo: LogIndex = 0

  constructor(store: LogStore) {
    this.#store = store
  }

  /**
   * Entries from `first` to `last`, as many as fit `maxBytes`; [] when the store does not hold `first`.
   * @throws RaftError RAFT_CORRUPTION when the store returns entries other than those requested; otherwise what the store throws
   */
  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    const reading = this.#last.then(async () => {
      const entries = await this.#store.read(first, last, maxBytes)
      entries.forEach((entry, at) => {
        if (entry.index === first + at) return
        throw new RaftError(
          'RAFT_CORRUPTION',
          `the log store was asked for entries ${first}..${last} and returned ${entry.index} where ${first + at} belongs: ` +
            LEAVE_OFF,
        )
      })
      return entries
    })
    this.#last = reading.catch(() => undefined)
    return reading
  }

  /** Forgets entries up to `index`. If a compaction is already waiting, this one is merged into it. @throws what the store throws */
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

  /** Resolves when the last call is over, so that the store may be closed. Never rejects. */
  async idle(): Promise<void> {
    await this.#last
  }
}
