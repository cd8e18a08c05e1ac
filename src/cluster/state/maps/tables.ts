// The tables of the replicated maps, by name, and their version counters. From state version 5, only maps that have
// keys count toward the limit on names. An empty table stays until a new map needs its slot, so that a map that is
// emptied and filled again keeps its versions and the history for its watchers.
import { Fingerprint } from '../fingerprint.js'
import { isLibraryMap } from '../reserved.js'
import { HISTORY_BYTES, type MapChange } from './history.js'
import { MAP_LIMITS } from './limits.js'
import { MapTable } from './table.js'

export class MapTables {
  /** The memory that the histories of all maps may take together, in bytes. */
  historyLimit: number = HISTORY_BYTES
  /**
   * The highest version of any dropped table; null before state version 5, which is the first to drop tables. A new
   * table continues from it, so that no version of a name is ever used twice.
   */
  floor: number | null = null
  readonly #byName = new Map<string, MapTable>()
  /** The tables by their number, which a snapshot stores only through this order. */
  readonly #slots: MapTable[] = []
  readonly #names = new Fingerprint()
  /** How many tables the application's maps have, and how many of those have keys. */
  readonly #ofApplication = { all: 0, used: 0 }
  /** Sum of the versions of all maps, modulo 2^32. */
  #versions = 0

  get(name: string): MapTable | undefined {
    return this.#byName.get(name)
  }

  get all(): readonly MapTable[] {
    return this.#slots
  }

  /** The number of names that count toward `MAP_LIMITS.maps`. */
  get takenNames(): number {
    return this.floor === null ? this.#slots.length : this.#ofApplication.used
  }

  get digest(): string {
    return this.floor === null ? `${this.#versions}` : `${this.#versions}/${this.floor}/${this.#names.text}`
  }

  /** Returns whether setting a key in this map would take one more name. */
  needsName(name: string): boolean {
    const table = this.#byName.get(name)
    return this.floor === null ? table === undefined : (table?.entries.size ?? 0) === 0 && !isLibraryMap(name)
  }

  /** Creates the table of a new map. At the limit on names, it replaces an empty one. */
  create(name: string): MapTable {
    const isFull = this.floor !== null && this.#ofApplication.all >= MAP_LIMITS.maps && !isLibraryMap(name)
    const victim = isFull ? this.#victim() : undefined
    if (victim !== undefined) this.#drop(victim)
    return this.#add(new MapTable(name, victim?.number ?? this.#slots.length), this.floor ?? 0)
  }

  /** Adds a table from a snapshot. */
  load(name: string, version: number): MapTable {
    return this.#add(new MapTable(name, this.#slots.length), version)
  }

  /** Records that a table got its first key (`by` is 1), or lost its last (-1). */
  countUsed({ name }: MapTable, by: 1 | -1): void {
    if (!isLibraryMap(name)) this.#ofApplication.used += by
  }

  /** Gives a change the table's next version. */
  record(table: MapTable, change: MapChange): void {
    this.#setVersion(table, table.version + 1)
    table.history.add(change, this.#historyBytes)
  }

  /** Moves a table to a later version, from which its history starts again. */
  restart(table: MapTable, version: number): void {
    this.#setVersion(table, version)
    table.history.restart(version)
  }

  /**
   * Returns the empty table with the lowest version. That spares busy maps, and raises `floor` rarely, which matters
   * because a watcher of a map without a table may get a reset whenever it rises.
   */
  #victim(): MapTable | undefined {
    let victim: MapTable | undefined
    for (const table of this.#slots) {
      const isLower = table.entries.size === 0 && table.version < (victim?.version ?? Number.POSITIVE_INFINITY)
      if (isLower && !isLibraryMap(table.name)) victim = table
    }
    return victim
  }

  #drop({ name, number, version }: MapTable): void {
    this.floor = Math.max(this.floor ?? 0, version)
    this.#versions = (this.#versions - (version % 2 ** 32)) >>> 0
    this.#names.remove(name, number)
    this.#byName.delete(name)
    this.#ofApplication.all -= 1
  }

  #add(table: MapTable, version: number): MapTable {
    const isAdditional = table.number === this.#slots.length
    this.#byName.set(table.name, table)
    this.#slots[table.number] = table
    this.#names.add(table.name, table.number)
    if (!isLibraryMap(table.name)) this.#ofApplication.all += 1
    this.restart(table, version)
    if (isAdditional) for (const { history } of this.#slots) history.trim(this.#historyBytes)
    return table
  }

  #setVersion(table: MapTable, version: number): void {
    this.#versions = (this.#versions + ((version - table.version) % 2 ** 32)) >>> 0
    table.version = version
  }

  get #historyBytes(): number {
    return this.historyLimit / this.#slots.length
  }
}
