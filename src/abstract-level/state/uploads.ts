// Applies a write that is too large for one log entry. The parts of such an upload are staged under a key prefix
// (table) of their own, which no read sees. One entry commits it by making that table an overlay of the database. Later
// entries merge the overlay into the database, or delete an aborted one. So the write is atomic, and yet every entry
// does a bounded amount of work.
//
// Applying the write in one entry would hold all of it in memory and block the event loop. BullMQ's uploads are map
// keys in memory, so they share no code with these uploads.
import { crc32 } from 'node:zlib'
import { databaseOf, withPrefix } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { encodeBatch, hasPuts, type Pair } from '../write-command.js'
import type { Upload } from './catalog.js'
import type { Draft } from './draft.js'
import { decodeRecord, encodeRecord, isChunks } from './extended-values.js'
import { removeParts } from './history.js'
import { chunkKey, partKey, resumePoint, stagedTable } from './system-keys.js'

/** Returns the open upload with this id, if it has exactly `offset` parts. */
export function openUpload(draft: Draft, { id, offset }: { id: number; offset?: number }): Upload | undefined {
  const upload = draft.header.uploads.find((each) => each.id === id && each.stage === 'open')
  return offset === undefined || upload?.partCount === offset ? upload : undefined
}

/** Returns an empty upload for the database of `key`. */
export function newUpload(draft: Draft, key: string): Upload {
  const database = databaseOf(key)
  const isRecorded = draft.catalog.infoOf(database).history !== null
  const counts = { partCount: 0, sizeBytes: 0, hash: 0, hasPuts: false, hasChunks: false }
  return { id: draft.index, database, stage: 'open', at: draft.timestamp, ...counts, isRecorded, firstKey: '' }
}

export function stagePart(draft: Draft, upload: Upload, writes: readonly Pair[]): void {
  const { id, partCount } = upload
  const overlay = { prefix: stagedTable(id), at: 0 }
  let { hasChunks } = upload
  for (const pair of writes) {
    const [key, value, details] = pair
    if (details !== undefined && details.offset > 0) {
      draft.set(chunkKey(key, id, details.offset), value)
      continue
    }
    // A batch may write a key twice, and the chunks of the first value must not stay.
    if (hasChunks) draft.remove(overlay, key)
    const record = draft.recordOf(pair, id)
    hasChunks ||= isChunks(record.content)
    draft.set(overlay.prefix + key, encodeRecord(record))
  }
  const batch = { conditions: [], writes }
  const part = encodeBatch(batch)
  if (upload.isRecorded) draft.set(partKey(id, partCount), part)
  const counts = { partCount: partCount + 1, sizeBytes: upload.sizeBytes + part.length, hash: crc32(part, upload.hash) }
  moveToEnd(draft, { ...upload, ...counts, hasPuts: upload.hasPuts || hasPuts(batch), hasChunks, at: draft.timestamp })
}

export function commitUpload(draft: Draft, upload: Upload): void {
  draft.upload = { ...upload, stage: 'committed', at: draft.timestamp }
  moveToEnd(draft, draft.upload)
  draft.updateHeader({ now: Math.max(draft.header.now, draft.timestamp) })
}

export function abortUpload(draft: Draft, upload: Upload): void {
  if (upload.isRecorded) removeParts(draft, upload)
  moveToEnd(draft, { ...upload, stage: 'aborted', at: draft.timestamp })
}

/** Aborts the open uploads of a database whose history has begun or ended, because their `isRecorded` is then wrong. */
export function abortMismatched(draft: Draft, database: string): void {
  const isRecorded = draft.catalog.infoOf(database).history !== null
  for (const upload of draft.header.uploads) {
    if (upload.stage === 'open' && upload.database === database && upload.isRecorded !== isRecorded) {
      abortUpload(draft, upload)
    }
  }
}

/**
 * Returns the upload that a tick works on. Committed uploads are merged in order.
 * @param merges - whether the tick may merge puts, which take disk space. Any tick merges an upload that only deletes
 */
export function nextUpload({ header: { uploads } }: Draft, merges: boolean): Upload | undefined {
  const committed = uploads.find(({ stage }) => stage === 'committed')
  return (
    uploads.find(({ stage }) => stage === 'aborted') ?? (merges || committed?.hasPuts === false ? committed : undefined)
  )
}

/** Aborts the uploads that have been idle for `uploadIdleMs`, then does one step for an upload that has ended. */
export async function advanceUploads(draft: Draft, merges: boolean): Promise<void> {
  for (const upload of draft.header.uploads) {
    if (upload.stage === 'open' && upload.at + LEVEL_LIMITS.uploadIdleMs <= draft.timestamp) abortUpload(draft, upload)
  }
  const upload = nextUpload(draft, merges)
  if (upload === undefined) return
  const prefix = stagedTable(upload.id)
  const { entries, isAll } = await draft.readStep({ ...withPrefix(prefix), gte: prefix + upload.firstKey })
  let { firstKey } = upload
  for (const [stored, sealed] of entries) {
    const record = decodeRecord(sealed, upload.at)
    firstKey = stored.slice(prefix.length)
    draft.set(stored, null)
    if (upload.stage === 'committed') draft.replace(firstKey, () => record)
    else draft.removeChunks(firstKey, record)
  }
  const rest = isAll ? [] : [{ ...upload, firstKey: resumePoint(firstKey) }]
  draft.updateHeader({ uploads: draft.header.uploads.flatMap((each) => (each === upload ? rest : each)) })
}

function moveToEnd(draft: Draft, upload: Upload): void {
  draft.updateHeader({ uploads: [...draft.header.uploads.filter(({ id }) => id !== upload.id), upload] })
}
