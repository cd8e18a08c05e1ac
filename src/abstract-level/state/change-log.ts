// The most recent changes, in memory, for change feeds. It never waits for a reader: one that falls behind finds a gap.
import type { LogIndex } from '../../core/types.js'
import { Queue } from '../../node/platform/queue.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import { type Batch, decodeEncodedBatches, encodeBatch, type Pair } from '../write-command.js'
import type { Sealed, Summary } from './records.js'

/** The last write of each key in one log entry; null for a deletion. */
export type Writes = ReadonlyMap<string, Sealed | null>

interface Change extends Summary {
  /** A batch of sealed values, from `encodeBatch`. */
  readonly bytes: Buffer
}

export class ChangeLog {
  /** Called after each change, and when the log is reset. They run inside `apply`, so they only wake a reader. */
  readonly listeners: Set<() => void> = new Set()
  /** The log holds every change after this one. */
  floor: Summary = { hash: 0, index: 0 }
  readonly #maxBytes: number
  #changes = new Queue<Change>()
  #sizeBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add({ hash, index }: Summary, writes: Writes): void {
    // One copy outside Node's pool. A small value would keep a whole slab of others' garbage alive (H96).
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

  /** Whether this is the floor or one of the changes that are held. */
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
