// Finds the next keys in byte order among a database's captured maps, which are unordered. A captured map never
// changes, because a write replaces it with a copy. So its sorted keys can be cached without ever being out of date.
import type { ByteString } from '../state-machine/byte-string.js'
import type { KeyPart } from '../state-machine/key-table.js'
import type { KvEntry } from '../state-machine/stored-value.js'

/** Number of keys examined before offering to yield to other work. */
const CHUNK_KEYS = 1_000

export type Item = readonly [key: ByteString, entry: KvEntry]

/** A database at one point in time. */
export interface CapturedKeys {
  readonly parts: readonly KeyPart[]
  /** Log time, ms. */
  readonly now: number
}

export interface KeyRange {
  readonly prefix: ByteString
  /** Only keys after this one; null for all. */
  readonly after: ByteString | null
  readonly limit: number
}

export class OrderedKeys {
  /**
   * The sorted keys of each map, or null for a map that was searched only once. Bounded by the data: it takes one
   * reference per key, and is freed with the map.
   */
  readonly #sortedKeys = new WeakMap<KeyPart, SortedKeys | null>()

  /**
   * Returns the first unexpired keys of the range in order, with more than `limit` if further keys exist.
   * @param pause - awaited between chunks of work
   */
  async first({ parts, now }: CapturedKeys, range: KeyRange, pause: () => Promise<void>): Promise<readonly Item[]> {
    const selection = new Selection(range, now)
    let examinedCount = 0
    for (const part of parts) {
      examinedCount += this.#search(part, selection)
      if (examinedCount < CHUNK_KEYS) continue
      examinedCount = 0
      await pause()
    }
    return selection.sorted()
  }

  /** Adds a map's matching keys to the selection. Returns about how many keys that examined. */
  #search(part: KeyPart, selection: Selection): number {
    const cached = this.#sortedKeys.get(part)
    // A scan is cheaper than a sort, which is wasted on a single request, or on a map that is written between any two pages.
    if (cached === undefined) {
      this.#sortedKeys.set(part, null)
      for (const [key, entry] of part) if (selection.includes(key)) selection.add(key, entry)
      return part.size
    }
    const sortedKeys = cached ?? new SortedKeys(part)
    if (cached === null) this.#sortedKeys.set(part, sortedKeys)
    const { keys } = sortedKeys
    const start = sortedKeys.seek(selection.lowestKey)
    let at = start
    for (let key = keys[at]; key !== undefined && selection.includes(key); key = keys[++at]) {
      selection.add(key, part.get(key) as KvEntry)
    }
    return cached === null ? part.size : at - start + 1
  }
}

/** The lowest keys of a range that were found so far: at most twice the limit. */
class Selection {
  /** The lowest key that the range may have. */
  readonly lowestKey: ByteString
  readonly #range: KeyRange
  readonly #now: number
  #items: Item[] = []
  /** Keys from this one on are on a later page; null until a page is full. */
  #endKey: ByteString | null = null

  constructor(range: KeyRange, now: number) {
    const { prefix, after } = range
    this.lowestKey = after === null || after < prefix ? prefix : `${after}\0`
    this.#range = range
    this.#now = now
  }

  includes(key: ByteString): boolean {
    return (this.#endKey === null || key < this.#endKey) && key >= this.lowestKey && key.startsWith(this.#range.prefix)
  }

  add(key: ByteString, entry: KvEntry): void {
    const { limit } = this.#range
    if (entry.expireAt <= this.#now) return
    this.#items.push([key, entry])
    if (this.#items.length <= 2 * limit) return
    this.#items = this.sorted().slice(0, limit + 1)
    this.#endKey = this.#items.at(-1)?.[0] ?? null
  }

  sorted(): readonly Item[] {
    return this.#items.sort((one, other) => (one[0] < other[0] ? -1 : 1))
  }
}

class SortedKeys {
  readonly keys: readonly ByteString[]
  /** The result of the last `seek`. */
  #position = 0

  constructor(part: KeyPart) {
    this.keys = [...part.keys()].sort()
  }

  /** Returns the position of the first key that is not below `lowestKey`, or the length if there is none. */
  seek(lowestKey: ByteString): number {
    const { keys } = this
    const isBelow = (at: number): boolean => (keys[at] as ByteString) < lowestKey
    let low = 0
    let high = keys.length
    // A page takes keys from few of the maps, so the last position is usually still right, and needs no search.
    const last = this.#position
    if (last > 0 && isBelow(last - 1)) low = last
    if (last < high && !isBelow(last)) high = last
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isBelow(middle)) low = middle + 1
      else high = middle
    }
    this.#position = low
    return low
  }
}
