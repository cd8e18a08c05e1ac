// Keeps the values that commits have replaced, for as long as an open view (iterator or read snapshot) needs them. They
// are in a scratch database, so memory stays bounded. Each replaced key has a list of undo entries, which is stored and
// verified like an ordinary value. An undo entry holds a commit's version, and the checksum record (checksum and size)
// of the key's value before that commit. The old value itself is a separate record.
import { ignore } from '../../base/promises.js'
import { Serial } from '../../stores/serial.js'
import { ALL_KEYS, isEmpty, lowerBound, type Range, remainder, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { Compactor } from './compactor.js'
import type { Database, Operation } from './database.js'
import { FencedDatabase } from './fenced-database.js'
import {
  addRecords,
  asOneBuffer,
  CHECKSUM_RECORD_BYTES,
  checksumRecordOf,
  NO_VALUE,
  REPLACED_VALUES,
  seal,
  type Sealed,
  sizeIn,
  valueOf,
  VALUES,
  verified,
} from './records.js'
import { type PageRequest, readPage } from './verified-pages.js'
import { type Lookup, readBounded, readMany, readSync } from './verified-reads.js'

/** A key's value in a version: null if the key didn't exist, and undefined if no later commit has replaced it. */
type Replaced = Sealed | null | undefined

/** A commit whose replaced values are to be saved. */
export interface UndoCommit {
  /** The version that the commit has produced. */
  readonly version: number
  readonly keys: readonly string[]
  /** Reads the values that these keys had before the commit, in pages of bounded size like `readBounded`. */
  readonly readReplaced: (keys: readonly string[]) => AsyncIterable<readonly Lookup[]>
}

interface UndoEntry {
  /** The version in which the value was replaced. */
  readonly version: number
  /** The replaced value's checksum record, in binary form. */
  readonly checksum: Buffer
}

const VERSION_BYTES = 8
const ENTRY_BYTES = VERSION_BYTES + CHECKSUM_RECORD_BYTES
/**
 * The checksum record (checksum and size) for a key that didn't exist. No stored value has size 0, because each
 * includes its checksum.
 */
const ABSENT = Buffer.alloc(CHECKSUM_RECORD_BYTES)

export class UndoStore {
  readonly #scratch: Database
  readonly #database: FencedDatabase
  readonly #writes = new Serial()
  readonly #compactor: Compactor | undefined
  /** The keys that the next write deletes, with the sizes of their values. */
  readonly #deletions: [key: string, sizeBytes: number][] = []
  /** The versions that open views read, in ascending order, as of the last `save`. */
  #views: readonly number[] = []
  #unswept: Range = { ...ALL_KEYS, lt: ALL_KEYS.gte }
  /** Whether a view has closed since the last sweep began. */
  #hasGarbage = false

  constructor(database: Database) {
    this.#scratch = database
    this.#database = new FencedDatabase(database)
    const host = {
      asWrite: (work: () => Promise<void>) => this.#asWrite(work),
      pinsTables: () => false,
      releaseTables: () => Promise.resolve(),
      log: ignore,
    }
    this.#compactor = database.tables && new Compactor(database, database.tables, host)
  }

  /** Deletes the scratch database. */
  async destroy(): Promise<void> {
    await this.#compactor?.stop()
    await this.#scratch.destroy()
  }

  getSync(key: string, version: number): Replaced {
    return this.#database.readSync('latest', (reader) => {
      // Use a LevelDB snapshot, because a concurrent `save` could change the undo list between the reads of the list
      // and its checksum.
      const snapshot = reader.snapshot()
      try {
        const entry = entryFor(readSync(reader, key, snapshot), version)
        if (entry === undefined) return undefined
        if (!hasValue(entry)) return null
        const options = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
        return savedValue(key, entry, reader.getSync<Buffer, Buffer>(Buffer.from(recordKey(key, entry)), options))
      } finally {
        void snapshot.close()
      }
    })
  }

  async getMany(keys: readonly string[], version: number): Promise<Replaced[]> {
    const lists = await this.#database.read('latest', (reader) => readMany(reader, keys))
    return await this.#valuesOf(keys.map((key, at) => [key, entryFor(lists[at], version)]))
  }

  /**
   * Reads the replaced values of up to `count` keys from the start of a range, in its direction. Also returns the
   * subrange that was covered.
   */
  async page(
    { range: wanted, count, keysOnly = false }: PageRequest,
    version: number,
  ): Promise<{ values: Map<string, Replaced>; range: Range }> {
    const lists = await this.#database.read('latest', (reader) => readPage(reader, undefined, { range: wanted, count }))
    let { range } = lists
    const found: [string, UndoEntry][] = []
    let bytes = 0
    for (const [key, list] of lists.entries) {
      const entry = entryFor(list, version)
      if (entry === undefined) continue
      found.push([key, entry])
      bytes += key.length + (keysOnly ? 0 : sizeIn(entry.checksum))
      if (bytes < LEVEL_LIMITS.pageBytes) continue
      range = through(range, key)
      break
    }
    const values = keysOnly
      ? found.map(([, entry]) => (hasValue(entry) ? NO_VALUE : null))
      : await this.#valuesOf(found)
    return { values: new Map(found.map(([key], at) => [key, values[at]])), range }
  }

  /**
   * Saves the values that a commit has replaced, unless no open view needs them. Calls never overlap.
   * @param views - the versions that open views read, in ascending order
   */
  async save({ version, keys, readReplaced }: UndoCommit, views: readonly number[]): Promise<void> {
    this.#hasGarbage ||= this.#views.some((view) => !hasViewIn(views, { gte: view, lt: view + 1 }))
    this.#views = views
    for await (const lists of readBounded((read) => this.#database.read('latest', read), keys)) {
      const needed = new Map<string, UndoEntry[]>()
      for (const [key, list] of lists) {
        const entries = decodeList(list)
        if (hasViewIn(views, { gte: entries.at(-1)?.version ?? 0, lt: version })) needed.set(key, entries)
      }
      for await (const replaced of readReplaced([...needed.keys()])) {
        const operations: Operation[] = []
        for (const [key, sealed] of replaced) {
          const entry = { version, checksum: sealed === undefined ? ABSENT : checksumRecordOf(sealed) }
          if (sealed !== undefined) {
            operations.push({ type: 'put', key: recordKey(key, entry), value: asOneBuffer(sealed) })
          }
          addList(operations, key, [...this.#prune(operations, key, needed.get(key) as UndoEntry[]), entry])
        }
        await this.#write(operations)
      }
    }
    // Sweep more keys than a commit can add, so that the store stays bounded even if views are open at all times.
    await this.#sweep(2 * keys.length)
  }

  #write(operations: readonly Operation[]): Promise<void> {
    const deletions = this.#deletions.splice(0)
    return this.#asWrite(() => {
      if (deletions.length > 0) this.#compactor?.recordDeletions(deletions)
      return this.#scratch.write(operations)
    })
  }

  #asWrite(work: () => Promise<void>): Promise<void> {
    return this.#writes.run(() => this.#database.asWrite(work))
  }

  async #valuesOf(found: readonly (readonly [string, UndoEntry | undefined])[]): Promise<Replaced[]> {
    const keys = found.flatMap(([key, entry]) => (entry !== undefined && hasValue(entry) ? recordKey(key, entry) : []))
    const values = keys.length === 0 ? [] : await this.#database.read('latest', (reader) => reader.getMany(keys))
    let next = 0
    return found.map(([key, entry]) => {
      if (entry === undefined) return undefined
      return hasValue(entry) ? savedValue(key, entry, values[next++]) : null
    })
  }

  /** Removes the undo entries that no view needs from the next `count` keys. */
  async #sweep(count: number): Promise<void> {
    if (isEmpty(this.#unswept) && this.#hasGarbage) {
      this.#unswept = ALL_KEYS
      this.#hasGarbage = false
    }
    for (let left = count; left > 0 && !isEmpty(this.#unswept);) {
      const request = { range: this.#unswept, count: Math.min(left, LEVEL_LIMITS.pageEntries) }
      const page = await this.#database.read('latest', (reader) => readPage(reader, undefined, request))
      const operations: Operation[] = []
      for (const [key, list] of page.entries) {
        const entries = decodeList(list)
        const kept = this.#prune(operations, key, entries)
        if (kept.length < entries.length) addList(operations, key, kept)
        if (kept.length === 0) this.#deletions.push([VALUES + key, list.length])
      }
      if (operations.length > 0) await this.#write(operations)
      this.#unswept = remainder(this.#unswept, page.range)
      left -= page.entries.length
    }
  }

  /**
   * Returns the undo entries that an open view needs. Appends deletions of the other entries' values to `operations`.
   */
  #prune(operations: Operation[], key: string, entries: readonly UndoEntry[]): UndoEntry[] {
    return entries.filter((entry, at) => {
      if (hasViewIn(this.#views, { gte: entries[at - 1]?.version ?? 0, lt: entry.version })) return true
      if (!hasValue(entry)) return false
      operations.push({ type: 'del', key: recordKey(key, entry) })
      this.#deletions.push([recordKey(key, entry), sizeIn(entry.checksum)])
      return false
    })
  }
}

/** Returns the undo entry that holds the key's value as of `version`: the entry of the first later commit. */
function entryFor(list: Sealed | undefined, version: number): UndoEntry | undefined {
  return decodeList(list).find((entry) => entry.version > version)
}

function hasValue({ checksum }: UndoEntry): boolean {
  return sizeIn(checksum) > 0
}

/**
 * Returns the LevelDB key of a replaced value. Newer versions sort first, so that a new table file doesn't overlap the
 * older values, and compaction needn't rewrite those.
 */
function recordKey(key: string, { version }: UndoEntry): string {
  return `${REPLACED_VALUES}${Number.MAX_SAFE_INTEGER - version}${key}`
}

function savedValue(key: string, { checksum }: UndoEntry, record: Buffer | undefined): Sealed {
  return verified(key, record, checksum) as Sealed
}

function hasViewIn(views: readonly number[], { gte, lt }: { readonly gte: number; readonly lt: number }): boolean {
  return (views[lowerBound(views, gte)] ?? lt) < lt
}

function decodeList(list: Sealed | undefined): UndoEntry[] {
  const entries: UndoEntry[] = []
  if (list === undefined) return entries
  const bytes = valueOf(list)
  for (let at = 0; at < bytes.length; at += ENTRY_BYTES) {
    entries.push({ version: bytes.readDoubleBE(at), checksum: bytes.subarray(at + VERSION_BYTES, at + ENTRY_BYTES) })
  }
  return entries
}

/** Appends the operations that store a key's undo list, or that delete the list if it is empty. */
function addList(operations: Operation[], key: string, entries: readonly UndoEntry[]): void {
  const bytes = Buffer.allocUnsafe(entries.length * ENTRY_BYTES)
  entries.forEach(({ version, checksum }, at) => bytes.set(checksum, bytes.writeDoubleBE(version, at * ENTRY_BYTES)))
  addRecords(operations, key, entries.length === 0 ? null : seal(key, bytes))
}
