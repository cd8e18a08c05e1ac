// On-disk record of several consecutive log entries, because LevelDB's work for a small entry is mostly per key. Each
// entry has the header fields of entry-codec.ts, with version 2, followed by its payload. One CRC-32 of all that ends the
// record. A lone entry keeps the record of entry-codec.ts.
//
// A record's key is its last index, so deleting the keys up to an index never affects a later entry. A log's format is
// fixed when it is created, so an upgrade never rewrites it. An application's own database keeps one record per entry,
// because its code may read them.
import type { LogEntry, LogIndex } from '../core/types.js'
import { crc32 } from './crc32.js'
import {
  type CorruptionErrorFactory,
  decodeEntry,
  encodeEntry,
  entryOf,
  FIELDS_BYTES,
  indexInRecord,
  LENGTH_OFFSET,
  putFields,
} from './entry-codec.js'
import { putUint32, uint32At } from './integers.js'

/** Format version, stored in byte 0 of each entry of a batch record. */
export const BATCH_VERSION = 2
/** Limits what one damaged byte makes unreadable, and what a read of one entry fetches. */
export const MAX_BATCH_BYTES: number = 64 * 1024
const CRC_BYTES = 4

/**
 * Encodes consecutive entries in records of up to `maxEntries`, and passes each to `put` with its last index. Throws like
 * `encodeEntry`.
 */
export function encodeRecords(
  entries: readonly LogEntry[],
  maxEntries: number,
  put: (lastIndex: LogIndex, record: Uint8Array) => void,
): void {
  for (let from = 0; from < entries.length;) {
    const first = entries[from] as LogEntry
    let sizeBytes = FIELDS_BYTES + first.data.length + CRC_BYTES
    let count = 1
    for (; count < maxEntries && from + count < entries.length; count++) {
      const grownBytes = sizeBytes + FIELDS_BYTES + (entries[from + count] as LogEntry).data.length
      if (grownBytes > MAX_BATCH_BYTES) break
      sizeBytes = grownBytes
    }
    const record = count === 1 ? encodeEntry(first) : encodeBatch(entries.slice(from, from + count), sizeBytes)
    put(first.index + count - 1, record)
    from += count
  }
}

function encodeBatch(entries: readonly LogEntry[], sizeBytes: number): Uint8Array {
  const record = Buffer.allocUnsafe(sizeBytes)
  let at = 0
  for (const entry of entries) {
    record[at] = BATCH_VERSION
    putFields(record, at, entry)
    record.set(entry.data, at + FIELDS_BYTES)
    at += FIELDS_BYTES + entry.data.length
  }
  putUint32(record, at, crc32(record.subarray(0, at)))
  return record
}

/**
 * Decodes all entries of a record of either kind, which must include `index`. As with `decodeEntry`, each payload gets a
 * buffer of its own.
 */
export function decodeRecord(record: Uint8Array, index: LogIndex, damage: CorruptionErrorFactory): readonly LogEntry[] {
  if (record[0] !== BATCH_VERSION) return [decodeEntry(record, index, damage)]
  const content = record.subarray(0, -CRC_BYTES)
  if (uint32At(record, content.length) !== crc32(content)) throw damage('its batch record has a wrong CRC', index)
  const firstIndex = indexInRecord(record)
  const entries: LogEntry[] = []
  for (let at = 0; at < content.length;) {
    const start = at + FIELDS_BYTES
    const end = start + uint32At(content, at + LENGTH_OFFSET)
    if (content[at] !== BATCH_VERSION || end > content.length) throw damage('its batch record is malformed', index)
    entries.push(
      entryOf(content, { at, index: firstIndex + entries.length, payload: content.subarray(start, end) }, damage),
    )
    at = end
  }
  if (entries[index - firstIndex] === undefined) throw damage('it is missing', index)
  return entries
}
