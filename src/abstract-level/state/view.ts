// A point-in-time view of the state: a LevelDB snapshot plus the uncommitted write buffers. A view holds no lock, so it
// never delays a write.
import type { AbstractSnapshot } from 'abstract-level'
import { contains, isEmpty, type Range, remainder, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Reader } from './database.js'
import type { Sealed, Summary } from './records.js'
import { type Entry, type Page, readMany, readPage, readSync, sizeOf } from './verified-reads.js'
import type { WriteBuffer } from './write-buffer.js'

/** A write buffer and the version of it to read. Without `epoch`, the newest version is read. */
export interface Layer {
  readonly buffer: WriteBuffer
  readonly epoch?: number
}

/** What a view needs from its store. */
export interface ViewOwner {
  /** Converts a read error for the caller, and reports any corruption to the node. */
  failure(error: unknown): unknown
  release(): void
}

export class View {
  readonly summary: Summary
  readonly #reader: Reader
  readonly #snapshot: AbstractSnapshot
  readonly #layers: readonly Layer[]
  readonly #owner: ViewOwner
  #users = 1
  /**
   * Entry limit for the next page. It shrinks after a page that hit the byte limit, to avoid reading unneeded witness
   * records.
   */
  #pageEntries = LEVEL_LIMITS.pageEntries

  /** @param layers - the uncommitted write buffers, newest first */
  constructor(reader: Reader, layers: readonly Layer[], summary: Summary, owner: ViewOwner) {
    this.summary = summary
    this.#reader = reader
    this.#snapshot = reader.snapshot()
    this.#layers = layers
    this.#owner = owner
  }

  getSync(key: string): Sealed | undefined {
    try {
      return lookUpSync(this.#reader, this.#layers, key, this.#snapshot)
    } catch (error) {
      throw this.#owner.failure(error)
    }
  }

  getMany(keys: readonly string[]): Promise<(Sealed | undefined)[]> {
    return this.#using(() => lookUpMany(this.#reader, this.#layers, keys, this.#snapshot))
  }

  /**
   * Reads about `count` entries from the start of a range. The page is empty if all keys that it covers are deleted.
   */
  page(range: Range, count: number): Promise<Page> {
    const { pageEntries } = LEVEL_LIMITS
    return this.#using(async () => {
      // Grow the page while it comes back empty, so that skipping many uncommitted deletions takes few LevelDB reads.
      for (let size = Math.min(count, pageEntries); ; size = Math.min(8 * size, pageEntries)) {
        const page = await this.#page(range, size)
        if (page.entries.length > 0 || size === pageEntries || isEmpty(remainder(range, page.range))) return page
      }
    })
  }

  /** Yields all entries of a range, in pages that aren't empty. Stops reading ahead at `limit` entries. */
  async *pages(range: Range, limit: number = Number.POSITIVE_INFINITY): AsyncGenerator<readonly Entry[]> {
    for (let [left, count] = [range, limit]; !isEmpty(left) && count > 0; ) {
      const page = await this.page(left, count)
      left = remainder(left, page.range)
      if (page.entries.length > 0) yield page.entries.slice(0, count)
      count -= page.entries.length
    }
  }

  /** Releases the view once the reads in progress have completed. Must be called only once. */
  close(): void {
    this.#users -= 1
    if (this.#users > 0) return
    // Releasing a snapshot does no I/O, and can't fail.
    void this.#snapshot.close()
    this.#owner.release()
  }

  async #using<T>(read: () => Promise<T>): Promise<T> {
    this.#users += 1
    try {
      return await read()
    } catch (error) {
      throw this.#owner.failure(error)
    } finally {
      this.close()
    }
  }

  async #page(wanted: Range, count: number): Promise<Page> {
    let range = wanted
    let buffered: readonly string[] = []
    for (const { buffer } of this.#layers) {
      const keys = buffer.keysIn(range, count)
      if (keys.length === count) range = through(range, keys.at(-1) as string)
      buffered = buffered.concat(keys)
    }
    const committed = await readPage(this.#reader, this.#snapshot, range, Math.min(count, this.#pageEntries))
    const isFull = sizeOf(committed.entries) >= LEVEL_LIMITS.pageBytes
    this.#pageEntries = Math.min(2 * (isFull ? committed.entries.length : this.#pageEntries), LEVEL_LIMITS.pageEntries)
    buffered = buffered.filter((key) => contains(committed.range, key))
    if (buffered.length === 0) return committed
    const merged = new Map(committed.entries)
    for (const key of buffered) {
      const sealed = inLayers(this.#layers, key)
      if (sealed === null) merged.delete(key)
      else if (sealed !== undefined) merged.set(key, sealed)
    }
    const sign = range.reverse ? -1 : 1
    return { entries: [...merged].sort(([one], [other]) => (one < other ? -sign : sign)), range: committed.range }
  }
}

export function lookUpSync(
  reader: Reader,
  layers: readonly Layer[],
  key: string,
  snapshot?: AbstractSnapshot,
): Sealed | undefined {
  const buffered = inLayers(layers, key)
  return buffered === undefined ? readSync(reader, key, snapshot) : (buffered ?? undefined)
}

/** Reads all keys at one point in time: the write buffers and LevelDB are both consulted before the first `await`. */
export async function lookUpMany(
  reader: Reader,
  layers: readonly Layer[],
  keys: readonly string[],
  snapshot?: AbstractSnapshot,
): Promise<(Sealed | undefined)[]> {
  const buffered = keys.map((key) => inLayers(layers, key))
  const missing = keys.filter((_, at) => buffered[at] === undefined)
  const committed = missing.length === 0 ? [] : await readMany(reader, missing, snapshot)
  let next = 0
  return buffered.map((sealed) => (sealed === undefined ? committed[next++] : (sealed ?? undefined)))
}

function inLayers(layers: readonly Layer[], key: string): Sealed | null | undefined {
  for (const { buffer, epoch } of layers) {
    const sealed = buffer.get(key, epoch)
    if (sealed !== undefined) return sealed
  }
  return undefined
}
