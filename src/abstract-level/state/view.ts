// A point-in-time view of the state: a version of the database plus the uncommitted write buffers. A view holds no
// lock, so applies and commits continue while it is open.
import { isEmpty, type Range, remainder, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { NO_VALUE, type Sealed, type Summary } from './records.js'
import { withChanges } from './verified-pages.js'
import { type Entry, type Page, sizeOf } from './verified-reads.js'
import type { Lookups, Version } from './versioned-database.js'
import type { WriteBuffer } from './write-buffer.js'

/** A write buffer, and the version (`epoch`) of its content to read. Without `epoch`, the newest version is read. */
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
  readonly #version: Version
  readonly #layers: readonly Layer[]
  readonly #owner: ViewOwner
  #users = 1
  /**
   * Maximum number of entries in the next page. It shrinks after a page that hit the byte limit, to avoid reading the
   * checksum records of values that won't fit.
   */
  #pageEntries = LEVEL_LIMITS.pageEntries

  /** @param layers - the uncommitted write buffers, newest first */
  constructor(version: Version, layers: readonly Layer[], summary: Summary, owner: ViewOwner) {
    this.summary = summary
    this.#version = version
    this.#layers = layers
    this.#owner = owner
  }

  getSync(key: string): Sealed | undefined {
    try {
      return lookUpSync(this.#version, this.#layers, key)
    } catch (error) {
      throw this.#owner.failure(error)
    }
  }

  getMany(keys: readonly string[]): Promise<(Sealed | undefined)[]> {
    return this.#using(() => lookUpMany(this.#version, this.#layers, keys))
  }

  /**
   * Reads about `count` entries from the start of a range. The page is empty if all keys that it covers are deleted.
   * @param keysOnly - returns an empty buffer for each value, and doesn't read the large ones
   */
  page(range: Range, count: number, keysOnly: boolean = false): Promise<Page> {
    const { pageEntries } = LEVEL_LIMITS
    return this.#using(async () => {
      // Grow the page while it comes back empty, so that skipping many uncommitted deletions takes few LevelDB reads.
      for (let left = range, size = Math.min(count, pageEntries); ; size = Math.min(8 * size, pageEntries)) {
        const { entries, range: read } = await this.#page(left, size, keysOnly)
        left = remainder(left, read)
        if (entries.length === 0 && size < pageEntries && !isEmpty(left)) continue
        return {
          entries: keysOnly ? entries.map(([key]) => [key, NO_VALUE]) : entries,
          range: range.reverse ? { ...range, gte: read.gte } : { ...range, lt: read.lt },
        }
      }
    })
  }

  /**
   * Yields all entries of a range, in non-empty pages. Stops after `limit` entries. A view that was opened for a scan
   * can't be read again afterwards.
   */
  async *pages(
    range: Range,
    limit: number = Number.POSITIVE_INFINITY,
    keysOnly: boolean = false,
  ): AsyncGenerator<readonly Entry[]> {
    this.narrow([range])
    for (let left = range, count = limit; !isEmpty(left) && count > 0;) {
      const page = await this.page(left, count, keysOnly)
      left = remainder(left, page.range)
      this.narrow([left])
      if (page.entries.length > 0) yield page.entries.slice(0, count)
      count -= page.entries.length
    }
  }

  /** See `Version.narrow`. */
  narrow(ranges: readonly Range[]): void {
    this.#version.narrow(ranges)
  }

  /** Releases the view once the reads in progress have completed. Must be called only once. */
  close(): void {
    this.#users -= 1
    if (this.#users > 0) return
    this.#version.close()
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

  async #page(wanted: Range, count: number, keysOnly: boolean): Promise<Page> {
    let range = wanted
    const buffered = this.#layers.map((layer) => {
      const keys = layer.buffer.keysIn(range, count)
      if (keys.length === count) range = through(range, keys.at(-1) as string)
      return { layer, keys }
    })
    const committed = await this.#version.page({ range, count: Math.min(count, this.#pageEntries), keysOnly })
    const isFull = sizeOf(committed.entries) >= LEVEL_LIMITS.pageBytes
    this.#pageEntries = Math.min(2 * (isFull ? committed.entries.length : this.#pageEntries), LEVEL_LIMITS.pageEntries)
    return buffered.reduceRight(
      (page, { layer, keys }) => withChanges(page, keys, (key) => layer.buffer.get(key, layer.epoch)),
      committed,
    )
  }
}

export function lookUpSync(database: Lookups, layers: readonly Layer[], key: string): Sealed | undefined {
  const buffered = inLayers(layers, key)
  return buffered === undefined ? database.getSync(key) : (buffered ?? undefined)
}

/** Reads all keys at one point in time: the write buffers and LevelDB are both consulted before the first `await`. */
export async function lookUpMany(
  database: Lookups,
  layers: readonly Layer[],
  keys: readonly string[],
): Promise<(Sealed | undefined)[]> {
  const buffered = keys.map((key) => inLayers(layers, key))
  const missing = keys.filter((_, at) => buffered[at] === undefined)
  const committed = missing.length === 0 ? [] : await database.getMany(missing)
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
