// Looks up single records and small tables of a log in LevelDB. Ranges of entries are read by entry-page.ts.
import { decodeRecord } from '../../codec/batch-record.js'
import { decodeEntry } from '../../codec/entry-codec.js'
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { RaftError } from '../../base/errors.js'
import { damaged } from '../files/failures.js'
import { BYTES, type LevelDatabase, type LevelRange } from './database.js'
import { databaseFailure } from './failures.js'
import { endOf, indexOf, keyOf, type Table, TABLE } from './keys.js'

/** Maximum number of records per iterator call. */
const PAGE_RECORDS = 1000
/** Maximum number of concurrent lookups. Each round waits for a turn of the event loop. */
const MAX_LOOKUPS = 32

/** The record that should hold an entry, and the index in its key. */
interface FoundRecord {
  readonly lastIndex: LogIndex
  readonly record: Uint8Array
}

type KeyAndValue = readonly [key: Uint8Array, value: Uint8Array]
type Decode<T> = (key: Uint8Array, record: Uint8Array, damage: (reason: string) => Error) => T

/** Reads records from one database. Every error names the location and the record. */
export class DatabaseReader {
  readonly database: LevelDatabase
  readonly place: string
  /** The most entries that one record of this log can hold. Known once the schema version has been read. */
  recordEntries = 1

  constructor(database: LevelDatabase, place: string) {
    this.database = database
    this.place = place
  }

  async find(table: Table, index: number): Promise<Uint8Array | undefined> {
    try {
      return await this.database.get(keyOf(table, index), BYTES)
    } catch (error) {
      throw databaseFailure(this.place, `Reading ${nameOf(table, index)}`, error)
    }
  }

  async must<T>(table: Table, index: number, decode: Decode<T>): Promise<T> {
    const record = await this.find(table, index)
    if (record === undefined) throw this.wrong(table, index, 'it is missing')
    return this.decode(table, index, record, decode)
  }

  decode<T>(table: Table, index: number, record: Uint8Array, decode: Decode<T>): T {
    return decode(keyOf(table, index), record, (reason) => this.wrong(table, index, reason))
  }

  /**
   * Finds the record of an entry. It tries each possible key, because an iterator would skip a table that LevelDB can't
   * open, and might return a deleted record instead.
   */
  async recordOf(index: LogIndex): Promise<FoundRecord> {
    for (let distance = 0; distance < this.recordEntries;) {
      const length = Math.min(distance || 1, MAX_LOOKUPS)
      const lookups = Array.from({ length }, (_, at) => this.find(TABLE.entry, index + distance + at))
      await Promise.allSettled(lookups)
      for (const lookup of lookups) {
        const record = await lookup
        if (record !== undefined) return { lastIndex: index + distance, record }
        distance += 1
      }
    }
    throw this.wrong(TABLE.entry, index, 'it is missing')
  }

  /** Returns the entries of the record of `index`, up to and including that one. */
  entriesUpTo(index: LogIndex, { lastIndex, record }: FoundRecord): readonly LogEntry[] {
    const damage = (reason: string) => this.wrong(TABLE.entry, index, reason)
    const entries = decodeRecord(record, index, damage)
    if (entries.at(-1)?.index !== lastIndex) throw damage(`its record is under the wrong index, ${lastIndex}`)
    return entries.filter((entry) => entry.index <= index)
  }

  async iteratedEntry(index: LogIndex): Promise<LogEntry | undefined> {
    const [found] = await this.range({ ...BYTES, gte: keyOf(TABLE.entry, index), lt: keyOf(TABLE.entry, index + 1) })
    return found && decodeEntry(found[1], index, (reason) => this.wrong(TABLE.entry, index, reason))
  }

  /** Reads all records of a small table, in order. */
  async table<T>(
    table: Table,
    read: (index: LogIndex, key: Uint8Array, record: Uint8Array, damage: (reason: string) => Error) => T,
  ): Promise<readonly T[]> {
    const found = await this.range({ ...BYTES, gte: Uint8Array.of(table), lt: endOf(table) })
    return found.map(([key, record]) => {
      const index = indexOf(key)
      const damage = (reason: string) => this.wrong(table, index, reason)
      if (!Number.isSafeInteger(index)) throw damage('its key holds no index')
      return read(index, key, record, damage)
    })
  }

  async range(range: LevelRange): Promise<readonly KeyAndValue[]> {
    try {
      return await readRange(this.database, range)
    } catch (error) {
      throw databaseFailure(this.place, 'Reading the index of the log', error)
    }
  }

  wrong(table: Table, index: number, reason: string): RaftError {
    return damaged(this.place, nameOf(table, index), reason)
  }
}

/** Reads all records of a range. Rejects with the database's error. */
export async function readRange(database: LevelDatabase, range: LevelRange): Promise<readonly KeyAndValue[]> {
  const found: KeyAndValue[] = []
  const iterator = database.iterator(range)
  try {
    while (found.length !== range.limit) {
      const page = await iterator.nextv(PAGE_RECORDS)
      if (page.length === 0) break
      found.push(...page)
    }
    return found
  } finally {
    await iterator.close()
  }
}

const META_NAMES: readonly string[] = ['The schema record', 'The hard state', 'The identity', 'The bounds record']

function nameOf(table: Table, index: number): string {
  if (table === TABLE.meta) return META_NAMES[index] ?? `Meta record ${index}`
  if (table === TABLE.termRun) return `The term run at index ${index}`
  if (table === TABLE.configuration) return `The configuration mark of index ${index}`
  return `The entry of index ${index}`
}
