// Keeps the most recent changes of all databases in memory, for change feeds. Writes never wait for a feed. A feed that
// falls further behind reads its database's history (see `history.ts`).
import type { LogIndex } from '../../core/types.js'
import { Queue } from '../../base/queue.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import { encodeBatch } from '../write-command.js'
import type { Summary } from './records.js'

export interface RecentChange extends Summary {
  readonly databases: readonly string[]
  /**
   * The writes as a batch with checksummed (`Sealed`) values; null for an upload, whose writes only the history has.
   */
  readonly bytes: Buffer | null
}

/**
 * Called inside `apply`, so it must do no more than wake a feed.
 * @param previous - the state's position just before the call
 */
export type ChangeListener = (previous: Summary) => void

export class ChangeLog {
  /** By database: the listener for its changes. All are called when the changes are dropped. */
  readonly listeners: Map<string, ChangeListener> = new Map()
  /** The position just before the oldest change that is still in memory. */
  floor: Summary = { hash: 0, index: 0 }
  readonly #maxBytes: number
  #changes = new Queue<RecentChange>()
  #sizeBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** @param writes - the last sealed value written to each key; null for an upload */
  add({ hash, index }: Summary, databases: readonly string[], writes: ReadonlyMap<string, Buffer | null> | null): void {
    const previous = this.#changes.last ?? this.floor
    // Allocate outside Node's buffer pool, where a small change would keep a whole slab alive (H96).
    const bytes = writes && encodeBatch({ conditions: [], writes: [...writes] }, Buffer.allocUnsafeSlow)
    this.#changes.push({ hash, index, databases, bytes })
    this.#sizeBytes += WRITE_OVERHEAD_BYTES + (bytes?.length ?? 0)
    while (this.#sizeBytes > this.#maxBytes && this.#changes.size > 1) {
      const evicted = this.#changes.shift() as RecentChange
      this.#sizeBytes -= WRITE_OVERHEAD_BYTES + (evicted.bytes?.length ?? 0)
      this.floor = { hash: evicted.hash, index: evicted.index }
    }
    for (const database of databases) this.listeners.get(database)?.(previous)
  }

  /** Drops all changes, because the state was opened, restored or closed. */
  reset(summary: Summary): void {
    const previous = this.#changes.last ?? this.floor
    this.#changes = new Queue()
    this.#sizeBytes = 0
    this.floor = summary
    for (const wake of this.listeners.values()) wake(previous)
  }

  /** Whether this position is `floor`, or that of a change that is still in memory. */
  has({ hash, index }: Summary): boolean {
    const found = index === this.floor.index ? this.floor : this.#changes.at(this.#positionAfter(index - 1))
    return found?.index === index && found.hash === hash
  }

  /** Returns a database's first change after `index`, if that is in memory. */
  firstAfter(index: LogIndex, database: string): RecentChange | undefined {
    for (let position = this.#positionAfter(index); ; position += 1) {
      const change = this.#changes.at(position)
      if (change === undefined || change.databases.includes(database)) return change
    }
  }

  /** Returns the changes in memory that follow `after`, up to and including `last`. */
  between(after: LogIndex, last: LogIndex): readonly RecentChange[] {
    return this.#changes.toArray().slice(this.#positionAfter(after), this.#positionAfter(last))
  }

  #positionAfter(index: LogIndex): number {
    let low = 0
    let high = this.#changes.size
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#changes.at(middle) as RecentChange).index <= index) low = middle + 1
      else high = middle
    }
    return low
  }
}
