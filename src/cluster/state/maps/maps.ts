// The state of the replicated maps: keys with byte values, and a version counter per map. The last write to a key also
// determines when the key expires: after a TTL, when the writing process ends, or never. `map.ts` implements the reads.
import { DueQueue } from '../../../state-machines/due-queue.js'
import { isBytes } from '../../../values.js'
import type { StateEmitter } from '../events.js'
import { Fingerprint } from '../fingerprint.js'
import { type EntryFields, MapEntry } from './entry.js'
import { HISTORY_BYTES, type MapChange } from './history.js'
import { MAP_LIMITS, MAX_EXPIRIES_PER_ENTRY } from './limits.js'
import { MapTable } from './table.js'
import type { PartContext, Incarnation, StatePart } from '../part.js'

export type MapCommand = SetCommand | DeleteCommand

interface SetCommand {
  readonly type: 'set'
  readonly map: string
  readonly key: string
  readonly value: Uint8Array
  /** Writes only if the key has this version; 0 means only if the key doesn't exist. */
  readonly ifVersion?: number
  /** The key's time to live, in whole ms, measured on the replicated clock. */
  readonly ttlMs?: number
  /** The key is deleted when the process that set it ends. */
  readonly whileAlive?: true
  /** If set, the write leaves the key's existing expiry unchanged. */
  readonly keepsEnd?: true
}

interface DeleteCommand {
  readonly type: 'delete'
  readonly map: string
  readonly key: string
  readonly ifVersion?: number
}

export type MapAnswer =
  | { readonly type: 'changed'; readonly version: number }
  /** The key doesn't exist, or its version doesn't match. */
  | { readonly type: 'other' }
  | { readonly type: 'full'; readonly limit: MapLimit }

export type MapLimit = 'maps' | 'keys' | 'bytes' | 'keysOfProcess'

/** How a key was removed. */
type Ending = 'delete' | 'expire'

/**
 * When a cluster is re-created from a backup, map versions jump ahead to the current timestamp in µs. This avoids
 * reusing version numbers that another cluster with the same data may have issued since the backup.
 */
const COUNTS_PER_MS = 1_000

export class Maps implements StatePart<MapCommand, MapAnswer> {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #tables = new Map<string, MapTable>()
  readonly #ends = new DueQueue<MapEntry>(({ endsAt }) => endsAt)
  readonly #owned = new Map<Incarnation, Set<MapEntry>>()
  readonly #fingerprint = new Fingerprint()
  #keys = 0
  #bytes = 0
  /** Sum of the versions of all maps, modulo 2^32. */
  #versions = 0
  /** The map that is currently being restored from a snapshot. */
  #loading: MapTable | null = null

  constructor(queueEvent: StateEmitter['queueEvent']) {
    this.#queueEvent = queueEvent
  }

  /** Returns the map's table, or undefined if the map has never been written to. */
  table(name: string): MapTable | undefined {
    return this.#tables.get(name)
  }

  get digest(): string {
    return `${this.#tables.size}/${this.#keys}/${this.#versions}/${this.#fingerprint.text}`
  }

  apply(command: MapCommand, process: Incarnation, { timestamp }: PartContext): MapAnswer {
    const refusal = command.type === 'set' && !isValidSet(command) ? 'other' : this.refusalOf([command], process)
    if (refusal !== null) return refusal === 'other' ? { type: 'other' } : { type: 'full', limit: refusal }
    const table = this.#tables.get(command.map)
    const before = table?.entries.get(command.key)
    if (command.type === 'set') return this.#set(command, { process, timestamp, before })
    if (table === undefined || before === undefined) return { type: 'other' }
    this.#end(before, 'delete')
    return { type: 'changed', version: table.version }
  }

  /**
   * Returns why one of these commands would be rejected, or null if none would. Each must be for a different key. Space
   * that some of them free isn't credited.
   */
  refusalOf(commands: readonly MapCommand[], process: Incarnation): MapLimit | 'other' | null {
    const more = { keys: 0, bytes: 0, keysOfProcess: 0, maps: new Set<string>() }
    for (const command of commands) {
      const before = this.#tables.get(command.map)?.entries.get(command.key)
      if (command.ifVersion !== undefined && command.ifVersion !== (before?.version ?? 0)) return 'other'
      if (command.type !== 'set') continue
      more.bytes += Math.max(0, command.key.length + command.value.length - (before?.size ?? 0))
      if (before === undefined) more.keys += 1
      if (command.whileAlive && !command.keepsEnd && before?.owner !== process) more.keysOfProcess += 1
      if (!this.#tables.has(command.map)) more.maps.add(command.map)
    }
    if (more.keysOfProcess + (this.#owned.get(process)?.size ?? 0) > MAP_LIMITS.keysOfProcess) return 'keysOfProcess'
    if (more.bytes + this.#bytes > MAP_LIMITS.bytes) return 'bytes'
    if (more.keys + this.#keys > MAP_LIMITS.keys) return 'keys'
    return more.maps.size + this.#tables.size > MAP_LIMITS.maps ? 'maps' : null
  }

  processEnded(process: Incarnation): void {
    // Sort by version, because insertion order differs on a node that restored a snapshot.
    const owned = [...(this.#owned.get(process) ?? [])]
    owned.sort((one, other) => one.map.number - other.map.number || one.version - other.version)
    for (const entry of owned) this.#end(entry, 'expire')
  }

  nextDue(): number | null {
    return this.#ends.next()
  }

  takeDue({ timestamp }: PartContext): void {
    for (const [, entry] of this.#ends.takeFirst(timestamp, MAX_EXPIRIES_PER_ENTRY)) this.#end(entry, 'expire')
  }

  /**
   * Advances all map versions and clears their change histories. A watcher that resumes from a version issued by
   * another cluster with the same initial data then gets the map's full contents, instead of silently missing changes.
   */
  onClusterRecreated({ timestamp }: PartContext): void {
    for (const table of this.#tables.values()) {
      const version = Math.max(table.version + 1, Math.floor(timestamp) * COUNTS_PER_MS)
      this.#count(table, version)
      table.history.restart(version)
      this.#queueEvent('changed', table.name, null, version)
    }
  }

  save(): Iterable<object> {
    const captured = [...this.#tables.values()].map(({ name, version, entries }) => {
      return { name, version, entries: [...entries.values()] }
    })
    return recordsOf(captured)
  }

  load(record: object): void {
    if (!Array.isArray(record)) {
      const { map, version } = record as MapRecord
      this.#loading = this.#addTable(map, version)
    } else if (this.#loading !== null) {
      const [key, bytes, version, endsAt, owner] = record as unknown as EntryRecord
      this.#put(this.#loading, { key, version, endsAt, owner }, bytes)
    }
  }

  #set(command: SetCommand, { process, timestamp, before }: SetContext): MapAnswer {
    const { key, value, ttlMs, whileAlive, keepsEnd } = command
    const owner = keepsEnd ? (before?.owner ?? 0) : whileAlive ? process : 0
    const endsAt = keepsEnd ? (before?.endsAt ?? 0) : ttlMs === undefined ? 0 : Math.floor(timestamp) + ttlMs
    const table = this.#tables.get(command.map) ?? this.#addTable(command.map)
    if (before !== undefined) this.#unindex(before)
    const entry = this.#put(table, { key, version: table.version + 1, endsAt, owner }, value)
    this.#changed(table, { type: 'set', key, entry, previous: before ?? null })
    return { type: 'changed', version: entry.version }
  }

  #end(entry: MapEntry, type: Ending): void {
    const { map, key } = entry
    const table = this.#tables.get(map.name)
    if (table === undefined) return
    this.#unindex(entry)
    table.entries.delete(key)
    this.#changed(table, { type, key, entry: null, previous: entry })
  }

  #changed(table: MapTable, change: MapChange): void {
    this.#count(table, table.version + 1)
    table.history.add(change, this.#historyBytes)
    this.#queueEvent('changed', table.name, change.key, table.version)
  }

  #count(table: MapTable, version: number): void {
    this.#versions = (this.#versions + ((version - table.version) % 2 ** 32)) >>> 0
    table.version = version
  }

  get #historyBytes(): number {
    return HISTORY_BYTES / this.#tables.size
  }

  #addTable(name: string, version = 0): MapTable {
    const table = new MapTable(name, this.#tables.size)
    this.#tables.set(name, table)
    this.#count(table, version)
    table.history.restart(version)
    for (const { history } of this.#tables.values()) history.trim(this.#historyBytes)
    return table
  }

  #put(table: MapTable, fields: EntryFields, bytes: Uint8Array): MapEntry {
    const entry = new MapEntry(table, fields, bytes)
    const { key, endsAt, owner } = entry
    table.entries.set(key, entry)
    this.#keys += 1
    this.#bytes += entry.size
    this.#fingerprint.add(...fingerprintFieldsOf(entry))
    if (endsAt !== 0) this.#ends.add(entry.name, entry)
    if (owner === 0) return entry
    const owned = this.#owned.get(owner) ?? new Set()
    this.#owned.set(owner, owned.add(entry))
    return entry
  }

  /**
   * Removes an entry from the totals and indexes. It stays in its table, so that a key keeps its position when it is
   * set again.
   */
  #unindex(entry: MapEntry): void {
    const { endsAt, owner } = entry
    this.#keys -= 1
    this.#bytes -= entry.size
    this.#fingerprint.remove(...fingerprintFieldsOf(entry))
    if (endsAt !== 0) this.#ends.remove(entry.name, entry)
    const owned = this.#owned.get(owner)
    owned?.delete(entry)
    if (owned?.size === 0) this.#owned.delete(owner)
  }
}

interface SetContext {
  readonly process: Incarnation
  readonly timestamp: number
  readonly before: MapEntry | undefined
}

/** Begins a map in a snapshot; its entries follow. */
interface MapRecord {
  readonly map: string
  readonly version: number
}

type EntryRecord = readonly [key: string, bytes: Uint8Array, version: number, endsAt: number, owner: Incarnation]

interface CapturedMap {
  readonly name: string
  readonly version: number
  readonly entries: readonly MapEntry[]
}

function* recordsOf(captured: readonly CapturedMap[]): Generator<MapRecord | EntryRecord> {
  for (const { name, version, entries } of captured) {
    yield { map: name, version }
    for (const entry of entries) yield [entry.key, entry.bytes, entry.version, entry.endsAt, entry.owner]
  }
}

/**
 * Validates a command's fields. Code that proposes directly through the node can send anything, and an exception here
 * would stop all nodes permanently.
 */
function isValidSet({ map, key, value, ttlMs = 0 }: SetCommand): boolean {
  return typeof map === 'string' && typeof key === 'string' && isBytes(value) && Number.isSafeInteger(ttlMs)
}

function fingerprintFieldsOf({ map, key, version, endsAt, owner, checksum }: MapEntry): readonly (string | number)[] {
  return [map.name, key, version, endsAt, owner, checksum]
}
