// A point-in-time view as an application sees it: the overlays of a database over its ordinary records, without the keys
// that have expired, and with chunked values reassembled. A database without overlays is read directly.
import { contains, isEmpty, type Range, remainder, successor, through, withPrefix } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { type Catalog, type DatabaseInfo, type Header, type Overlay, parseRecord } from './catalog.js'
import {
  assemble,
  ExtendedValue,
  type Found,
  find,
  isChunks,
  liveRecord,
  readValue,
  type Value,
} from './extended-values.js'
import { asOneBuffer, isSealed, NO_VALUE, type Sealed, type Summary } from './records.js'
import { CATALOG, CHUNKS } from './system-keys.js'
import type { PageRequest } from './verified-pages.js'
import type { View } from './view.js'

const NO_BYTES = Buffer.alloc(0)

export type ValueEntry = readonly [key: string, value: Value]

/** One page of a range read: `range` is the part of the requested range that `entries` covers. */
export interface ValuePage {
  readonly entries: readonly ValueEntry[]
  readonly range: Range
}

export class MergedView {
  readonly #view: View
  readonly #catalog: Catalog
  #users = 1

  constructor(view: View, catalog: Catalog) {
    this.#view = view
    this.#catalog = catalog
  }

  get summary(): Summary {
    return this.#view.summary
  }

  get header(): Header | null {
    return this.#catalog.header
  }

  /** Resolves with the position of a database's newest change in this view; undefined if it had no history. */
  async headOf(database: string): Promise<Summary | undefined> {
    if (this.#catalog.infoOf(database).history === null) return undefined
    const [sealed] = await this.#view.getMany([CATALOG + database])
    return sealed && parseRecord<DatabaseInfo>(sealed).history?.head
  }

  getSync(key: string): Value | undefined {
    return readValue(key, this.#catalog, (each) => this.#view.getSync(each))
  }

  /** @param keysOnly - returns the values of overlays empty, so that no chunks are read */
  getMany(keys: readonly string[], keysOnly: boolean = false): Promise<(Value | undefined)[]> {
    if (!hasOverlays(this.#catalog, keys)) return this.#view.getMany(keys)
    return this.#using(() => this.#getMany(keys, keysOnly))
  }

  /** As `View.page`, for a range within one database. */
  page(range: Range, count: number, keysOnly: boolean = false): Promise<ValuePage> {
    const overlays = this.#catalog.overlaysOf(range.gte)
    if (overlays.length === 0) return this.#view.page(range, count, keysOnly)
    return this.#using(() => this.#page(overlays, { range, count, keysOnly }))
  }

  /** As `View.pages`, for a range within one database. */
  async *pages(
    range: Range,
    limit: number = Number.POSITIVE_INFINITY,
    keysOnly: boolean = false,
  ): AsyncGenerator<readonly ValueEntry[]> {
    const overlays = this.#catalog.overlaysOf(range.gte)
    if (overlays.length === 0) return yield* this.#view.pages(range, limit, keysOnly)
    for (let left = range, count = limit, size = limit; !isEmpty(left) && count > 0; size *= 2) {
      // Use only the overlays that existed at the start. A newer overlay is outside the narrowed ranges, so the view
      // would show later writes to that overlay. Pages grow, because their keys may have expired.
      const page = await this.#using(() => this.#page(overlays, { range: left, count: size, keysOnly }))
      left = remainder(left, page.range)
      // Values may need chunks, which are outside these ranges.
      if (keysOnly) this.#view.narrow([left, ...overlays.map(({ prefix }) => within(prefix, left))])
      if (page.entries.length > 0) yield page.entries.slice(0, count)
      count -= page.entries.length
    }
  }

  /** Adds an owner, which must call `close` as well. Returns false, and does nothing, if the view has been released. */
  retain(): boolean {
    if (this.#users === 0) return false
    this.#users += 1
    return true
  }

  /** Releases the view once the reads in progress have completed. Each owner must call it only once. */
  close(): void {
    this.#users -= 1
    if (this.#users === 0) this.#view.close()
  }

  async #using<T>(read: () => Promise<T>): Promise<T> {
    this.#users += 1
    try {
      return await read()
    } finally {
      this.close()
    }
  }

  async #getMany(keys: readonly string[], keysOnly: boolean): Promise<(Value | undefined)[]> {
    const wanted = keys.flatMap((key) => [key, ...this.#catalog.overlaysOf(key).map(({ prefix }) => prefix + key)])
    // A key may be wanted twice, so its record must not count as owned by one caller.
    const read = await this.#view.getMany(wanted)
    const records = new Map(read.map((sealed, at) => [wanted[at], sealed && asOneBuffer(sealed)]))
    const readChunk = async (key: string): Promise<Sealed | undefined> => (await this.#view.getMany([key]))[0]
    const values: (Value | undefined)[] = []
    for (const key of keys) {
      const found = find(key, this.#catalog, (each) => records.get(each))
      if (keysOnly && found !== undefined && !isSealed(found)) values.push(new ExtendedValue(found, NO_BYTES))
      else values.push(await assembled(key, found, readChunk))
    }
    return values
  }

  async #page(overlays: readonly Overlay[], { range: wanted, count, keysOnly }: PageRequest): Promise<ValuePage> {
    const { reverse } = wanted
    const merged = new Map<string, Found>()
    let range = wanted
    // Each table may shorten the range that the page covers.
    for (const overlay of [...overlays, null]) {
      const prefix = overlay?.prefix ?? ''
      const page = await this.#view.page(within(prefix, range), count, keysOnly === true && overlay === null)
      range = { gte: page.range.gte.slice(prefix.length), lt: page.range.lt.slice(prefix.length), reverse }
      for (const [stored, sealed] of page.entries) {
        const key = stored.slice(prefix.length)
        if (!merged.has(key)) merged.set(key, overlay === null ? sealed : liveRecord(sealed, overlay, this.#catalog))
      }
    }
    const keys = [...merged.keys()].filter((key) => contains(range, key)).sort()
    const aheadCount = Math.min(count, keys.filter((key) => hasOneChunk(merged.get(key))).length)
    let chunks = new Map<string, Sealed>()
    // A view that was opened for a scan can read only pages. One page serves many values that have a single chunk.
    const readChunk = async (key: string, found: Found): Promise<Sealed | undefined> => {
      if (chunks.has(key)) return chunks.get(key)
      const ahead = { ...withPrefix(CHUNKS), ...(reverse ? { lt: successor(key) } : { gte: key }), reverse }
      chunks = new Map((await this.#view.page(ahead, hasOneChunk(found) ? aheadCount : 1)).entries)
      return chunks.get(key)
    }
    const entries: ValueEntry[] = []
    let sizeBytes = 0
    for (const key of reverse ? keys.reverse() : keys) {
      const found = merged.get(key)
      const value = keysOnly === true ? found && NO_VALUE : await assembled(key, found, (at) => readChunk(at, found))
      if (value === undefined) continue
      entries.push([key, value])
      sizeBytes += value.length
      if (sizeBytes >= LEVEL_LIMITS.pageBytes) return { entries, range: through(range, key) }
    }
    return { entries, range }
  }
}

export function hasOverlays(catalog: Catalog, keys: readonly string[]): boolean {
  return !catalog.isPlain && keys.some((key) => catalog.overlaysOf(key).length > 0)
}

function hasOneChunk(found: Found): boolean {
  if (found === undefined || isSealed(found)) return false
  return isChunks(found.content) && found.content.sizeBytes === found.content.chunkBytes
}

function within(prefix: string, { gte, lt, reverse }: Range): Range {
  return { gte: prefix + gte, lt: prefix + lt, reverse }
}

async function assembled(
  key: string,
  found: Found,
  readChunk: (key: string) => Promise<Sealed | undefined>,
): Promise<Value | undefined> {
  const assembly = assemble(key, found)
  for (let step = assembly.next(); ; step = assembly.next(await readChunk(step.value))) {
    if (step.done === true) return step.value
  }
}
