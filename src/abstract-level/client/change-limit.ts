// Counts changes toward the heap that feeds may take for them. The count follows from the stored sizes and a feed's
// encodings alone, so that a change can be refused before it is decoded.
import { hasSpareHeap, heapAllowanceBytes } from '../../base/heap-limit.js'
import { buildWide } from '../../base/process-wide.js'
import type { Coder } from '../encodings.js'
import type { Pair } from '../write-command.js'
import { Gap, type StoredChange } from './change-reader.js'

const MIB = 1024 * 1024
/** What each write counts. It covers the largest form of a write, which has a `Buffer` each for its key and its value. */
const WRITE_BYTES = 512
/** What a stored byte of text counts. It takes up to two bytes in a string. */
const TEXT_WEIGHT = 2
/** What a byte of a key counts at least. It is a string as it is stored, and often again when decoded. */
const MIN_KEY_WEIGHT = 2 * TEXT_WEIGHT
/**
 * What a stored byte of JSON counts, or of a custom encoding, which may build objects too. Typical JSON takes 1 to 5
 * times its size when parsed. Empty objects take up to 24 times, but counting that would refuse more ordinary JSON.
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

const REMEDIES =
  "raise --max-old-space-size, narrow the feed, use fewer feeds, or, if its values are large, use valueEncoding: 'buffer'"

/** What the changes that all feeds hold count together. */
const allFeeds = buildWide('feed-heap', () => ({ heldBytes: 0 }))

/** One feed's part of the limit on the changes that all feeds hold. */
export class ChangeLimit {
  readonly #maxBytes = heapAllowanceBytes()
  readonly #keyWeight: number
  readonly #valueWeight: number
  #heldBytes = 0

  /** @param encodings - null if the writes are only collected, not decoded */
  constructor(encodings: Record<'keys' | 'values', Coder<unknown>> | null) {
    this.#keyWeight = Math.max(MIN_KEY_WEIGHT, weightOf(encodings?.keys))
    this.#valueWeight = weightOf(encodings?.values)
  }

  /** Returns what one write counts, in bytes. */
  bytesOf([key, value]: Pair): number {
    return WRITE_BYTES + key.length * this.#keyWeight + (value?.length ?? 0) * this.#valueWeight
  }

  /** Returns what these writes count, in bytes. */
  sumOf(writes: readonly Pair[]): number {
    return writes.reduce((sum, pair) => sum + this.bytesOf(pair), 0)
  }

  /** Counts writes as held by this feed, until it releases them. */
  hold(countedBytes: number): void {
    this.#heldBytes += countedBytes
    allFeeds.heldBytes += countedBytes
  }

  /** By default, releases all that this feed holds. */
  release(countedBytes: number = this.#heldBytes): void {
    this.hold(-Math.min(countedBytes, this.#heldBytes))
  }

  /**
   * Checks that the feeds may take `addedBytes` more of the heap. Typical changes count several times their size, and an
   * application may have dropped those that it was given, so the count alone refuses nothing.
   * @throws LevelError LEVEL_FEED_GAP
   */
  check({ index }: StoredChange, addedBytes: number): void {
    if (allFeeds.heldBytes <= this.#maxBytes || hasSpareHeap(addedBytes)) return
    // The feed takes a few microtasks to end, and others would be refused meanwhile for what it holds.
    this.release()
    const allowance = `the ${Math.floor(this.#maxBytes / MIB)} MiB of heap that are allowed for feeds`
    const problem = `the change at index ${index}, with those that feeds still hold, may need more than ${allowance}, and more than is free`
    throw new Gap(`${problem}. To get it, ${REMEDIES}. To skip it`)
  }
}

function weightOf(encoding: Coder<unknown> | undefined): number {
  return encoding === undefined ? 0 : (WEIGHT_OF_ENCODING.get(encoding.name) ?? OBJECT_WEIGHT)
}
