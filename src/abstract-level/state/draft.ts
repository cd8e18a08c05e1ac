// A draft holds the writes of one log entry before they take effect. It turns an application's writes into records:
// ordinary ones, or those of the extended table with their chunks and expiry.
import type { LogIndex } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { databaseOf, type Range } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Pair } from '../write-command.js'
import {
  type Catalog,
  type DatabaseInfo,
  EXTENDED_OVERLAY,
  FIRST_HEADER,
  type Header,
  type Overlay,
  type Upload,
} from './catalog.js'
import {
  absoluteExpiry,
  chunkKeysOf,
  decodeRecord,
  encodeRecord,
  type ExtendedRecord,
  isChunks,
} from './extended-values.js'
import { seal, type Sealed } from './records.js'
import { CATALOG, chunkKey, expiryKey, EXTENDED, resumePoint } from './system-keys.js'
import type { Entry } from './verified-reads.js'
import type { View } from './view.js'
import { WriteBuffer } from './write-buffer.js'

/** An expiring value above this size gets a chunk, so that replacing it or listing its key doesn't read it. */
const MAX_INLINE_BYTES = 16 * 1024

/** The state before the entry. */
export interface DraftBase {
  readonly catalog: Catalog
  readRecord(key: string): Sealed | undefined
  view(scan: Range, pending: WriteBuffer): View
}

export class Draft {
  readonly index: LogIndex
  readonly timestamp: number
  readonly catalog: Catalog
  /** For each of the application's keys, the last value written; null if it was deleted. Feeds report these. */
  readonly changes: Map<string, Buffer | null> = new Map()
  /** The records to store. The same map as `changes`, for as long as the two have the same content. */
  records: Map<string, Buffer | null> = this.changes
  /** Whether `changes` only repeats values, to mark their keys for an expiry. */
  isMarking = false
  /** The upload that the entry has committed. */
  upload: Upload | null = null
  /** The log time at which each key should expire that was last written with `ttlMs` before format 3; null for none. */
  lateDeadlines: Map<string, number> | null = null
  readonly #base: DraftBase
  /** `records` in sorted form; null until the first range read needs them. */
  #buffer: WriteBuffer | null = null

  constructor(base: DraftBase, { index, timestamp }: Pick<ApplyContext, 'index' | 'timestamp'>) {
    this.index = index
    this.timestamp = timestamp
    this.catalog = base.catalog.draft()
    this.#base = base
    if (this.catalog.nextDue <= timestamp && this.header.now < timestamp) this.updateHeader({ now: timestamp })
  }

  get header(): Header {
    return this.catalog.header ?? FIRST_HEADER
  }

  /** The first call upgrades the `LevelState` to format 2. */
  updateHeader(fields: Partial<Header>): void {
    this.catalog.header = { ...this.header, ...fields }
  }

  updateDatabase(database: string, fields: Partial<DatabaseInfo>): void {
    this.catalog.edits.set(database, { ...this.catalog.infoOf(database), ...fields })
  }

  /** Reads one record, including this draft's. @throws LevelError */
  readonly read = (key: string): Sealed | undefined => {
    const sealed = this.records.get(key)
    return sealed === undefined ? this.#base.readRecord(key) : (sealed ?? undefined)
  }

  /** Opens a view of all records, including this draft's, for reading `range`. @throws LevelError */
  view(range: Range): View {
    if (this.#buffer === null) {
      this.#buffer = new WriteBuffer()
      for (const [key, sealed] of this.records) this.#buffer.set(key, sealed)
    }
    return this.#base.view(range, this.#buffer)
  }

  /**
   * Reads the records for one step of work. Unlike a page of a range read, the result is the same on every node.
   * @throws LevelError
   */
  async readStep(range: Range): Promise<{ readonly entries: readonly Entry[]; readonly isAll: boolean }> {
    const { stepKeys, pageBytes } = LEVEL_LIMITS
    const view = this.view(range)
    const entries: Entry[] = []
    let sizeBytes = 0
    try {
      for await (const page of view.pages(range, stepKeys)) {
        for (const entry of page) {
          entries.push(entry)
          sizeBytes += entry[0].length + entry[1].length
          if (sizeBytes >= pageBytes) return { entries, isAll: false }
        }
      }
      return { entries, isAll: entries.length < stepKeys }
    } finally {
      view.close()
    }
  }

  /** Applies one of the application's writes. @throws LevelError */
  write(pair: Pair): void {
    const [key, value, details] = pair
    const sealed = value === null ? null : seal(key, value)
    const overlays = this.catalog.overlaysOf(key)
    if (details === undefined && overlays.length === 0) this.#store(key, sealed)
    else {
      for (const overlay of overlays) if (overlay !== EXTENDED_OVERLAY) this.remove(overlay, key)
      this.replace(key, () => this.recordOf(pair, this.index))
    }
    this.changes.set(key, sealed)
    this.lateDeadlines?.delete(key)
  }

  /** Applies a put of `execute` that expires. Before format 3, the key is stored without the expiry. @throws LevelError */
  writeExpiring(key: string, value: Buffer, ttlMs: number): void {
    if (this.catalog.format === 3) {
      return this.write([key, value, { expiry: ttlMs, sizeBytes: value.length, offset: 0 }])
    }
    this.write([key, value])
    this.lateDeadlines ??= new Map()
    this.lateDeadlines.set(key, -absoluteExpiry(ttlMs, this.timestamp))
  }

  /** Stores or deletes a record that feeds don't report. */
  set(key: string, bytes: Uint8Array | null): void {
    if (this.records === this.changes) this.records = new Map(this.changes)
    this.#store(key, bytes === null ? null : seal(key, bytes))
  }

  /** Returns the record for a write, or for the first fragment of one, and stores its chunk if it needs one. */
  recordOf([key, value, details]: Pair, id: number): ExtendedRecord {
    if (value === null || details === undefined) return { expiry: 0, content: value }
    const { expiry, sizeBytes } = details
    if (value.length === sizeBytes && sizeBytes <= MAX_INLINE_BYTES) return { expiry, content: value }
    this.set(chunkKey(key, id, 0), value)
    return { expiry, content: { id, sizeBytes, chunkBytes: value.length } }
  }

  /**
   * Replaces a key's record in the extended table or among the ordinary ones.
   * @param create - called once the old chunks are deleted, because the new ones may have the same keys
   */
  replace(key: string, create: () => ExtendedRecord): void {
    const database = databaseOf(key)
    const { isExtended } = this.catalog.infoOf(database)
    const wasExtended = isExtended && this.remove(EXTENDED_OVERLAY, key)
    const created = create()
    const record = { ...created, expiry: absoluteExpiry(created.expiry, this.timestamp) }
    if (record.expiry === 0 && !isChunks(record.content)) {
      if (record.content !== null || !wasExtended) this.set(key, record.content)
      return
    }
    // Check that the key exists before deleting it, because range reads would have to skip a tombstone for every
    // expiring key.
    if (!wasExtended && this.read(key) !== undefined) this.set(key, null)
    if (!isExtended) this.updateDatabase(database, { isExtended: true })
    this.set(EXTENDED + key, encodeRecord(record))
    if (record.expiry === 0) return
    const due = expiryKey(-record.expiry, key)
    // Repeat the chunks' location in the expiry table, so that deleting the expired key needs no further read.
    this.set(due, encodeRecord({ expiry: 0, content: isChunks(record.content) ? record.content : null }))
    const { firstExpiry } = this.header
    if (firstExpiry === null || due < firstExpiry) this.updateHeader({ firstExpiry: resumePoint(due) })
  }

  /** Deletes a key's record from an overlay, with what belongs to it. Returns whether there was one. */
  remove(overlay: Overlay, key: string): boolean {
    const sealed = this.read(overlay.prefix + key)
    if (sealed === undefined) return false
    const record = decodeRecord(sealed, overlay.at)
    this.set(overlay.prefix + key, null)
    this.removeChunks(key, record)
    if (overlay === EXTENDED_OVERLAY && record.expiry !== 0) this.set(expiryKey(-record.expiry, key), null)
    return true
  }

  removeChunks(key: string, record: ExtendedRecord): void {
    for (const chunk of chunkKeysOf(key, record)) this.set(chunk, null)
  }

  /** Adds the catalog's changes to the records. */
  finish(): void {
    const { header, edits } = this.catalog
    if (header !== this.#base.catalog.header) this.set(CATALOG, Buffer.from(JSON.stringify(header)))
    for (const [database, info] of edits) this.set(CATALOG + database, Buffer.from(JSON.stringify(info)))
  }

  #store(key: string, sealed: Buffer | null): void {
    this.records.set(key, sealed)
    this.#buffer?.set(key, sealed)
  }
}
