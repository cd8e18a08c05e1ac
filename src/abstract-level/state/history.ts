// Keeps the changes of a watched database in the state, so that every member has them, also after a restart or a
// restore from a Raft snapshot. Each change is stored under the index of the previous one, so the oldest can be found
// without a range read.
//   record: previous hash (4), index (binary64), hash (4), then 0 and a batch, or 1 and an upload as JSON
//
// A local file would be missing after such a restore. A history begins on first use, because recording every database
// would double all writes.
import type { LogIndex } from '../../core/types.js'
import { databaseOf } from '../keys.js'
import { type Batch, encodeBatch, type Pair } from '../write-command.js'
import type { History, Upload } from './catalog.js'
import type { Draft } from './draft.js'
import { corruptionError, type Sealed, type Summary, valueOf } from './records.js'
import { historyKey, partKey } from './system-keys.js'

const HEADER_BYTES = 17
/** Approximate size of a history record's key and checksum record. */
const OVERHEAD_BYTES = 64
/** A write evicts at most this many changes. Ticks evict the rest. */
const EVICTIONS_PER_WRITE = 8

export type RecordedUpload = Pick<Upload, 'id' | 'partCount' | 'sizeBytes'>

export interface HistoryRecord extends Summary {
  readonly previousHash: number
  /** A batch with checksummed (`Sealed`) values, or the upload whose parts hold the writes. */
  readonly content: Buffer | RecordedUpload
  /** What the change counts toward the retention. */
  readonly sizeBytes: number
}

export function decodeHistoryRecord(sealed: Sealed): HistoryRecord {
  const bytes = valueOf(sealed)
  const body = bytes.subarray(HEADER_BYTES)
  const upload = bytes[HEADER_BYTES - 1] === 1 ? (JSON.parse(body.toString()) as RecordedUpload) : undefined
  return {
    previousHash: bytes.readUInt32BE(0),
    index: bytes.readDoubleBE(4),
    hash: bytes.readUInt32BE(12),
    content: upload ?? body,
    sizeBytes: OVERHEAD_BYTES + bytes.length + (upload?.sizeBytes ?? 0),
  }
}

/** Starts a database's history at `position`, or changes its size. */
export function retain(draft: Draft, database: string, retentionBytes: number, position: Summary): void {
  const { history } = draft.catalog.infoOf(database)
  const empty = { sizeBytes: 0, oldestBytes: 0, floor: position.index, head: position }
  if (history !== null || retentionBytes > 0) trim(draft, database, { ...(history ?? empty), retentionBytes })
}

/** Appends the draft's changes, which lead to `position`, to the histories of their databases. */
export function recordChanges(draft: Draft, databases: readonly string[], position: Summary): void {
  for (const database of databases) {
    const { history } = draft.catalog.infoOf(database)
    if (history === null) continue
    const content = draft.upload ?? changesOf(draft, database, databases.length === 1)
    const sizeBytes = history.sizeBytes + storeChange(draft, database, [history.head, position], content)
    trim(draft, database, { ...history, sizeBytes, head: position })
  }
}

/** Applies the action `backfill`. */
export function backfill(
  draft: Draft,
  database: string,
  positions: readonly Summary[],
  batches: readonly Batch[],
): void {
  const { history } = draft.catalog.infoOf(database)
  const [first] = positions
  if (history === null || first === undefined || positions[batches.length]?.index !== history.floor) return
  let { sizeBytes } = history
  for (const [at, { writes }] of batches.entries()) {
    sizeBytes += storeChange(draft, database, positions.slice(at, at + 2) as [Summary, Summary], writes)
  }
  trim(draft, database, { ...history, sizeBytes, oldestBytes: 0, floor: first.index })
}

/**
 * Stores a database's history, after evicting changes that have `retentionBytes` of newer ones. A history of size 0
 * ends once it is empty.
 */
export function trim(draft: Draft, database: string, history: History, maxCount: number = EVICTIONS_PER_WRITE): void {
  const { retentionBytes, head } = history
  let { sizeBytes, oldestBytes, floor } = history
  const isTooLong = (): boolean => floor < head.index && sizeBytes - oldestBytes >= retentionBytes
  for (let count = 0, readBytes = 0; isTooLong() && count < maxCount && readBytes < 2 ** 20; count += 1) {
    const sealed = draft.read(historyKey(database, floor)) ?? failMissing()
    const oldest = decodeHistoryRecord(sealed)
    readBytes += sealed.length
    oldestBytes = oldest.sizeBytes
    if (!isTooLong()) break
    evict(draft, { database, previous: floor }, oldest)
    sizeBytes -= oldestBytes
    oldestBytes = 0
    floor = oldest.index
  }
  const hasEnded = retentionBytes === 0 && floor === head.index
  draft.updateDatabase(database, { history: hasEnded ? null : { retentionBytes, sizeBytes, oldestBytes, floor, head } })
  const { trimming } = draft.header
  if (trimming.includes(database) === isTooLong()) return
  draft.updateHeader({ trimming: isTooLong() ? [...trimming, database] : trimming.filter((each) => each !== database) })
}

export function removeParts(draft: Draft, { id, partCount }: RecordedUpload): void {
  for (let part = 0; part < partCount; part += 1) draft.set(partKey(id, part), null)
}

/** Returns what the change counts toward the retention. */
function storeChange(
  draft: Draft,
  database: string,
  [previous, position]: readonly [Summary, Summary],
  content: RecordedUpload | readonly Pair[],
): number {
  const header = Buffer.allocUnsafe(HEADER_BYTES)
  header.writeUInt32BE(position.hash, header.writeDoubleBE(position.index, header.writeUInt32BE(previous.hash)))
  header[HEADER_BYTES - 1] = 'id' in content ? 1 : 0
  const body =
    'id' in content
      ? Buffer.from(JSON.stringify(content, ['id', 'partCount', 'sizeBytes']))
      : encodeBatch({ conditions: [], writes: content })
  draft.set(historyKey(database, previous.index), Buffer.concat([header, body]))
  return OVERHEAD_BYTES + HEADER_BYTES + body.length + ('id' in content ? content.sizeBytes : 0)
}

function evict(draft: Draft, at: { database: string; previous: LogIndex }, { content }: HistoryRecord): void {
  draft.set(historyKey(at.database, at.previous), null)
  if (!Buffer.isBuffer(content)) removeParts(draft, content)
}

function changesOf({ changes }: Draft, database: string, isOnly: boolean): readonly Pair[] {
  return isOnly ? [...changes] : [...changes].filter(([key]) => databaseOf(key) === database)
}

function failMissing(): never {
  throw corruptionError()
}
