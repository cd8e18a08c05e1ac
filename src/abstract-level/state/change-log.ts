// Keeps the most recent changes in memory for change feeds. Writes never wait for a feed; a feed that falls behind gets
// a gap error.
import type { LogIndex } from '../../core/types.js'
import { Queue } from '../../node/platform/queue.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import { type Batch, decodeEncodedBatches, encodeBatch, type Pair } from '../write-command.js'
import type { Sealed, Summary } from './records.js'

/** For one log entry, the last value written to each key; null if the key was deleted. */
export type Writes = ReadonlyMap<string, Sealed | null>

interface Change extends Summary {
  /** The change's writes, with checksummed values, as encoded by `encodeBatch`. */
  readonly bytes: Buffer
}

export class ChangeLog {
  /**
   * Listeners that are called for each change, and when all changes are dropped. They run inside `apply`, so they must
   * do no more than wake a feed's reader.
   */
  readonly listeners: Set<() => void> = new Set()
  /** The position just before the oldest change that is still in memory. */
  floor: Summary = { hash: 0, index: 0 }
  readonly #maxBytes: number
  #changes = new Queue<Change>()
  #sizeBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add({ hash, index }: Summary, writes: Writes): void {
    // Allocate outside Node's buffer pool, where a small change would keep a whole slab alive (H96).
    const bytes = encodeBatch({ conditions: [], writes: [...writes] }, Buffer.allocUnsafeSlow)
    this.#changes.push({ hash, index, bytes })
    this.#sizeBytes += WRITE_OVERHEAD_BYTES + bytes.length
    while (this.#sizeBytes > this.#maxBytes && this.#changes.size > 1) {
      const evicted = this.#changes.shift() as Change
      this.#sizeBytes -= WRITE_OVERHEAD_BYTES + evicted.bytes.length
      this.floor = { hash: evicted.hash, index: evicted.index }
    }
    for (const wake of this.listeners) wake()
  }

  /** Drops all changes, because the state was opened, restored or closed. */
  reset(summary: Summary): void {
    this.#changes = new Queue()
    this.#sizeBytes = 0
    this.floor = summary
    for (const wake of this.listeners) wake()
  }

  /**
   * Whether a feed can resume from this position, which is true of `floor` and of each change that is still in memory.
   */
  has({ hash, index }: Summary): boolean {
    const found = index === this.floor.index ? this.floor : this.firstAfter(index - 1)
    return found?.index === index && found.hash === hash
  }

  firstAfter(index: LogIndex): Change | undefined {
    let [low, high] = [0, this.#changes.size]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#changes.at(middle) as Change).index <= index) low = middle + 1
      else high = middle
    }
    return this.#changes.at(low)
  }
}

export function writesOf({ bytes }: Change): readonly Pair[] {
  return (decodeEncodedBatches(bytes)[0] as Batch).writes
}
