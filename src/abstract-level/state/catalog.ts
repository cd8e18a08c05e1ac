// The catalog: the metadata of a `LevelState`'s uploads, expiring keys and histories, which need format 2. The catalog
// is stored under system keys, and cached in memory so that a database that uses none of them costs no extra read.
import type { LogIndex } from '../../core/types.js'
import { databaseOf, isEmpty, type Range, remainder, withPrefix } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { type Sealed, type StateFormat, type Summary, valueOf } from './records.js'
import { CATALOG, EXTENDED, parseExpiryKey, stagedTable } from './system-keys.js'
import type { Page } from './verified-reads.js'

/** A write that is staged over several log entries. */
export interface Upload {
  /** The log index of the upload's first part. */
  readonly id: LogIndex
  readonly database: string
  /** A committed upload is visible while it is being merged. An aborted one is being deleted. */
  readonly stage: 'open' | 'committed' | 'aborted'
  /** The log time of the upload's last part, or of its commit once it is committed. */
  readonly at: number
  readonly partCount: number
  readonly sizeBytes: number
  readonly hash: number
  readonly hasPuts: boolean
  readonly hasChunks: boolean
  /** Whether the upload's parts are kept for the database's history. */
  readonly isRecorded: boolean
  /** No staged key is below this one. */
  readonly firstKey: string
}

export interface Header {
  /** Absent in format 2. */
  readonly format?: 3
  /** The log time up to which keys have expired, whether or not they are deleted yet. */
  readonly now: number
  /** The log time of the last tick. */
  readonly tickedAt: number
  /** No key of the expiry table is below this one; null if that table is empty. */
  readonly firstExpiry: string | null
  /** The committed uploads are in the order of their commits. */
  readonly uploads: readonly Upload[]
  /** The databases whose history is too long. */
  readonly trimming: readonly string[]
}

/** The changes of a database that are kept for feeds. */
export interface History {
  readonly retentionBytes: number
  readonly sizeBytes: number
  /** The size of the oldest change, or 0 if that is unknown. */
  readonly oldestBytes: number
  /** The index after which every change is kept. */
  readonly floor: LogIndex
  /** The position of the newest change, or else of the history's start. */
  readonly head: Summary
}

export interface DatabaseInfo {
  /** Whether the database has ever had a key in the extended table. */
  readonly isExtended: boolean
  readonly history: History | null
}

/** A range of system keys whose records take precedence over a database's ordinary ones. */
export interface Overlay {
  readonly prefix: string
  /** The log time at which the records' times to live began. */
  readonly at: number
}

export const FIRST_HEADER: Header = { now: 0, tickedAt: 0, firstExpiry: null, uploads: [], trimming: [] }
export const EXTENDED_OVERLAY: Overlay = { prefix: EXTENDED, at: 0 }
const UNUSED: DatabaseInfo = { isExtended: false, history: null }
const NO_OVERLAYS: readonly Overlay[] = []

export class Catalog {
  /** Null while the `LevelState` is in format 1. */
  header: Header | null
  /** The `DatabaseInfo`s that a draft has changed. */
  readonly edits: Map<string, DatabaseInfo> = new Map()
  /**
   * Shared with later catalogs. Their changes don't affect an older view, because it reads only `isExtended`, which
   * never reverts.
   */
  readonly #databases: Map<string, DatabaseInfo>

  constructor(header: Header | null = null, databases: Map<string, DatabaseInfo> = new Map()) {
    this.header = header
    this.#databases = databases
  }

  /** Reads the catalog of a database that is not being written. */
  static async load(database: {
    getMany(keys: readonly string[]): Promise<(Sealed | undefined)[]>
    page(range: Range, count: number): Promise<Page>
  }): Promise<Catalog> {
    const [header] = await database.getMany([CATALOG])
    if (header === undefined) return new Catalog()
    const databases = new Map<string, DatabaseInfo>()
    for (let left = { ...withPrefix(CATALOG), gte: `${CATALOG}\0` }; !isEmpty(left);) {
      const { entries, range } = await database.page(left, LEVEL_LIMITS.pageEntries)
      for (const [key, sealed] of entries) databases.set(key.slice(CATALOG.length), parseRecord(sealed))
      left = remainder(left, range)
    }
    return new Catalog(parseRecord<Header>(header), databases)
  }

  get format(): StateFormat {
    return this.header === null ? 1 : (this.header.format ?? 2)
  }

  /** Whether no database has an overlay or a history. */
  get isPlain(): boolean {
    return this.#databases.size === 0 && this.edits.size === 0 && (this.header?.uploads.length ?? 0) === 0
  }

  /** The log time at which the next key expires, or an earlier one; Infinity if none will. */
  get nextExpiry(): number {
    const first = this.header?.firstExpiry ?? null
    return first === null ? Number.POSITIVE_INFINITY : parseExpiryKey(first).expiresAt
  }

  /** The log time from which a tick has work to do; Infinity if it has none. */
  get nextDue(): number {
    if (this.header === null) return Number.POSITIVE_INFINITY
    let due = this.header.trimming.length > 0 ? 0 : this.nextExpiry
    for (const { stage, at } of this.header.uploads) {
      due = Math.min(due, stage === 'open' ? at + LEVEL_LIMITS.uploadIdleMs : at)
    }
    return due
  }

  /** Whether an upload waits to be merged. */
  get isMerging(): boolean {
    return this.header?.uploads.some(({ stage }) => stage === 'committed') === true
  }

  get historyBytes(): number {
    return [...this.#databases.values()].reduce((sum, { history }) => sum + (history?.sizeBytes ?? 0), 0)
  }

  infoOf(database: string): DatabaseInfo {
    return this.edits.get(database) ?? this.#databases.get(database) ?? UNUSED
  }

  /** Returns the overlays of a key's database, in the order of their precedence. */
  overlaysOf(key: string): readonly Overlay[] {
    if (this.isPlain) return NO_OVERLAYS
    const database = databaseOf(key)
    const overlays = this.infoOf(database).isExtended ? [EXTENDED_OVERLAY] : []
    for (const { id, stage, at, database: written } of this.header?.uploads ?? []) {
      if (stage === 'committed' && written === database) overlays.unshift({ prefix: stagedTable(id), at })
    }
    return overlays
  }

  /** Returns a copy for one log entry to change. */
  draft(): Catalog {
    return new Catalog(this.header, this.#databases)
  }

  /** Makes a draft the current catalog, which is never changed again. */
  publish(): this {
    for (const [database, info] of this.edits) this.#databases.set(database, info)
    this.edits.clear()
    return this
  }
}

export function parseRecord<Record extends Header | DatabaseInfo>(sealed: Sealed): Record {
  return JSON.parse(valueOf(sealed).toString()) as Record
}
