// The full contents of a map at one version, for watchers that can't catch up incrementally. It is built in slices,
// because a map may be large. Watchers that need it at about the same time share one copy, so that many slow watchers
// don't each hold a whole map in memory.
import type { Clock } from '../../interfaces/clock.js'
import { MapEntry } from '../state/maps/entry.js'
import type { MapTable } from '../state/maps/table.js'
import { decodedBytesOf, MAX_DECODED_BYTES } from '../state/stored-value.js'

/** Number of entries read per event-loop turn. */
const SLICE = 5_000

export interface MapContents {
  readonly version: number
  readonly entries: ReadonlyMap<string, unknown>
}

interface CachedContents {
  readonly table: MapTable
  readonly prefix: string
  readonly version: number
  readonly everything: Promise<MapContents>
}

/** Maximum number of cached copies of map contents, across all maps and key prefixes. */
const MAX_CACHED = 8

export class MapResets {
  readonly #clock: Clock
  /** Cached copies of map contents, newest last. */
  #cached: readonly CachedContents[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the map's contents at the current version, or at an earlier one that the history still covers. */
  of(table: MapTable, prefix: string): Promise<MapContents> {
    this.#evictStale()
    const held = this.#cached.find((each) => each.table === table && each.prefix === prefix)
    if (held !== undefined) return held.everything
    const everything = this.#read(table, prefix)
    this.#cached = [...this.#cached, { table, prefix, version: table.version, everything }].slice(-MAX_CACHED)
    return everything
  }

  /** Evicts outdated copies of map contents from the cache. Call it when a map has changed. */
  changed(): void {
    if (this.#cached.length > 0) this.#evictStale()
  }

  evictAll(): void {
    this.#cached = []
  }

  /**
   * Evicts cached map contents that predate the map's retained change history, because a watcher couldn't get the
   * changes that followed them.
   */
  #evictStale(): void {
    if (this.#cached.every(isUsable)) return
    this.#cached = this.#cached.filter(isUsable)
  }

  async #read({ entries, version }: MapTable, prefix: string): Promise<MapContents> {
    // Capture all entries synchronously. Entries are immutable, so the result stays consistent across turns.
    const captured: readonly MapEntry[] = [...entries.values()]
    const all = new Map<string, unknown>()
    let decodedBytes = 0
    for (const [at, entry] of captured.entries()) {
      if (at % SLICE === SLICE - 1) await this.#pause()
      if (!entry.key.startsWith(prefix)) continue
      const value = decodedBytes > MAX_DECODED_BYTES ? entry : entry.value
      if (value !== entry && !entry.keepsValue) decodedBytes += decodedBytesOf(value)
      all.set(entry.key, value)
    }
    return { version, entries: sealed(decodedBytes > MAX_DECODED_BYTES ? new DecodingMap(all) : all) }
  }

  /** Yields to the event loop. */
  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#clock.schedule(this.#clock.now(), resolve)
    })
  }
}

function isUsable({ table, version }: CachedContents): boolean {
  return version >= table.history.base
}

/** A map in which a `MapEntry` stands for its value, which is decoded when it is read. */
class DecodingMap extends Map<string, unknown> {
  override get(key: string): unknown {
    const held = super.get(key)
    return held instanceof MapEntry ? held.value : held
  }

  override *entries(): MapIterator<[string, unknown]> {
    for (const key of this.keys()) yield [key, this.get(key)]
  }

  override *values(): MapIterator<unknown> {
    for (const key of this.keys()) yield this.get(key)
  }

  override [Symbol.iterator](): MapIterator<[string, unknown]> {
    return this.entries()
  }

  override forEach(visit: (value: unknown, key: string, map: Map<string, unknown>) => void, self?: unknown): void {
    for (const [key, value] of this) visit.call(self, value, key, this)
  }
}

/** Makes the map read-only, because several watchers share it. */
function sealed<Value>(map: Map<string, Value>): ReadonlyMap<string, Value> {
  const value = (): never => {
    throw new TypeError('these entries are read-only: copy them with new Map(entries)')
  }
  return Object.defineProperties(map, {
    set: { value },
    getOrInsert: { value },
    getOrInsertComputed: { value },
    delete: { value },
    clear: { value },
  })
}
