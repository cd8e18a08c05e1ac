// Counts a change toward the heap that a feed may take for it. The count follows from the stored sizes and the feed's
// encodings alone, so that a change is refused before it is decoded, and regardless of what else is on the heap.
import { heapAllowanceBytes } from '../../base/heap-limit.js'
import type { Coder } from '../encodings.js'
import type { Pair } from '../write-command.js'
import { Gap, type StoredChange } from './change-reader.js'

const MIB = 1024 * 1024
/** What each write counts. It covers the largest form of a write, which has a `Buffer` each for its key and its value. */
const WRITE_BYTES = 512
/**
 * What a stored byte of text counts. It takes up to two bytes in a string, and a `for await` loop still holds the
 * previous change while the next one is decoded.
 */
const TEXT_WEIGHT = 4
/**
 * What a stored byte of JSON counts, or of a custom encoding, which may build objects too. Typical JSON takes 1 to 5
 * times its size when parsed. Empty objects take up to 24 times, which exceeds the allowance but fits into the heap.
 */
const OBJECT_WEIGHT = 16
/** The built-in encodings that build no objects, as a database of buffers names them. Bytes stay outside the heap. */
const WEIGHT_OF_ENCODING: ReadonlyMap<string, number> = new Map([
  ['buffer', 0],
  ['view+buffer', 0],
  ['utf8+buffer', TEXT_WEIGHT],
  ['hex', TEXT_WEIGHT],
  ['base64', TEXT_WEIGHT],
])

/** The limit on the writes that a feed collects from one change. */
export class ChangeLimit {
  readonly #maxBytes = heapAllowanceBytes()
  readonly #keyWeight: number
  readonly #valueWeight: number

  /** @param encodings - null if the writes are only collected, not decoded */
  constructor(encodings: Record<'keys' | 'values', Coder<unknown>> | null) {
    // A stored key is a string, whatever it is decoded to.
    this.#keyWeight = Math.max(TEXT_WEIGHT, weightOf(encodings?.keys))
    this.#valueWeight = weightOf(encodings?.values)
  }

  /** Returns what one write counts, in bytes. */
  bytesOf([key, value]: Pair): number {
    return WRITE_BYTES + key.length * this.#keyWeight + (value?.length ?? 0) * this.#valueWeight
  }

  /** Checks what the writes of a change count together. @throws LevelError LEVEL_FEED_GAP */
  check({ index }: StoredChange, countedBytes: number): void {
    if (countedBytes <= this.#maxBytes) return
    const limit = `the ${Math.floor(this.#maxBytes / MIB)} MiB of heap that a feed allows for one change`
    const remedies =
      "raise --max-old-space-size, narrow the feed, or, if its values are large, use valueEncoding: 'buffer'"
    throw new Gap(`the change at index ${index} may need more than ${limit}. To get it, ${remedies}. To skip it`)
  }
}

function weightOf(encoding: Coder<unknown> | undefined): number {
  return encoding === undefined ? 0 : (WEIGHT_OF_ENCODING.get(encoding.name) ?? OBJECT_WEIGHT)
}
