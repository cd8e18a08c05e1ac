// Numbers the durable writes of a LevelDB in its own journal, from 1 at each opening. A compaction removes entries
// without waiting for the disk. So a power cut may leave a hole of such removals, with durable writes after it and in
// the next journal. Only a missing number means that an acknowledged write was lost (H123).
import { BYTES, type LevelBatch } from './database.js'
import type { ReopeningLevel } from './reopening-level.js'

/** Below every key of a log. */
const COUNT_KEY: Uint8Array<ArrayBuffer> = Uint8Array.of(0)
const COUNT_BYTES = 8
/** In the journal: a put (1), the key with its length in front, and the length of the value. */
const COUNT_HEADER = Uint8Array.of(1, 1, 0, COUNT_BYTES)
const TAIL_BYTES = COUNT_HEADER.length + COUNT_BYTES

/** A batch that ends with its number. */
export class CountedBatch implements LevelBatch {
  readonly #level: ReopeningLevel
  /** Null removes the key. */
  readonly #operations: (readonly [key: Uint8Array, value: Uint8Array | null])[] = []

  constructor(level: ReopeningLevel) {
    this.#level = level
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#operations.push([key, value])
  }

  del(key: Uint8Array): void {
    this.#operations.push([key, null])
  }

  /** With `sync` it is durable when it resolves. Without, a power cut may lose it, so it gets no number. */
  async write({ sync }: { readonly sync: boolean }): Promise<void> {
    await this.#level.write(({ level, journal }) => {
      if (!sync) return journal.run(() => this.#filled(level.batch()).write({ sync }))
      return journal.commit(async (number, options) => {
        const batch = this.#filled(level.batch())
        batch.put(COUNT_KEY, countRecord(number), BYTES)
        await batch.write(options)
      })
    })
  }

  #filled(batch: LevelBatch): LevelBatch {
    for (const [key, value] of this.#operations) {
      if (value === null) batch.del(key, BYTES)
      else batch.put(key, value, BYTES)
    }
    return batch
  }

  async close(): Promise<void> {
    this.#operations.length = 0
  }
}

function countRecord(number: number): Uint8Array {
  const record = new Uint8Array(COUNT_BYTES)
  new DataView(record.buffer).setFloat64(0, number)
  return record
}

/** The number of a durable write, from its record in the journal; null for one that nobody waited for. */
export function countIn(record: readonly Uint8Array[]): number | null {
  // The last fragment alone may be shorter than the tail.
  const tail = Buffer.concat(record.slice(-2)).subarray(-TAIL_BYTES)
  if (tail.length < TAIL_BYTES || COUNT_HEADER.some((byte, at) => tail[at] !== byte)) return null
  return tail.readDoubleBE(COUNT_HEADER.length)
}
