// On-disk record of a log entry: a fixed header and the payload. The store decides where to put it. One CRC covers the
// whole header and the payload, so a record with another index, term or type is never mistaken for this one (H82).
// Numbers are big-endian. Indexes and terms never exceed 2^53 - 1 and are written as two 32-bit halves, because bitwise
// operators would truncate them (H102).
import type { LogEntry, LogIndex } from '../core/types.js'
import { RaftError } from '../base/errors.js'
import { crc32, crc32OfPrefix } from './crc32.js'
import { float64At, integerAt, putFloat64, putInteger, putUint32, uint32At } from './integers.js'

/** Format version, stored in byte 0 of each record. */
const ENTRY_VERSION = 1
/**
 * Header size: version (1 byte), type (1), reserved (2), index (8), term (8), timestamp (8, binary64), length (4),
 * CRC-32 (4).
 */
export const ENTRY_HEADER_BYTES = 36
/** Size of the header without its CRC. */
export const FIELDS_BYTES = 32
export const LENGTH_OFFSET = 28
/** Maximum payload size of one entry, in bytes. Far above any limit that a node accepts. */
const MAX_ENTRY_BYTES = 0x3fff_ffff

// A type is stored as its position here, counted from 1, so never reorder this list.
const TYPES: readonly LogEntry['type'][] = ['command', 'noop', 'configuration', 'session']

/**
 * Encodes an entry into a new buffer. Index, term and timestamp must already be validated (`log-shape.ts`). Throws
 * RAFT_INVARIANT for an unknown entry type and RAFT_TOO_LARGE for a payload above MAX_ENTRY_BYTES.
 */
export function encodeEntry(entry: LogEntry): Uint8Array<ArrayBuffer> {
  const { data } = entry
  if (data.byteLength > MAX_ENTRY_BYTES) {
    const sizes = `${data.byteLength} bytes, the most that can be stored is ${MAX_ENTRY_BYTES}`
    throw new RaftError('RAFT_TOO_LARGE', `Entry ${entry.index} has ${sizes}.`)
  }
  const record = Buffer.allocUnsafe(ENTRY_HEADER_BYTES + data.byteLength)
  record[0] = ENTRY_VERSION
  putFields(record, 0, entry)
  record.set(data, ENTRY_HEADER_BYTES)
  putUint32(record, FIELDS_BYTES, recordCrc(record, data))
  return record
}

/** Writes the fields of an entry's header that follow the version. Throws RAFT_INVARIANT for an unknown entry type. */
export function putFields(record: Uint8Array, at: number, entry: LogEntry): void {
  const type = TYPES.indexOf(entry.type) + 1
  if (type === 0) {
    throw new RaftError('RAFT_INVARIANT', `Entry ${entry.index} has the type '${entry.type}', which can't be stored.`)
  }
  record[at + 1] = type
  record[at + 2] = 0
  record[at + 3] = 0
  putInteger(record, at + 4, entry.index)
  putInteger(record, at + 12, entry.term)
  putFloat64(record, at + 20, entry.timestamp)
  putUint32(record, at + LENGTH_OFFSET, entry.data.length)
}

/** Builds the error for a record that fails validation. Supplied by the store, which knows the record's location. */
export type CorruptionErrorFactory = (reason: string, index: LogIndex) => Error

/**
 * Decodes the record stored under `index`, and keeps no view of `record` (H96). The payload gets a buffer of its own,
 * because a wrapper of the store may read `data.buffer` from its start.
 */
export function decodeEntry(record: Uint8Array, index: LogIndex, damage: CorruptionErrorFactory): LogEntry {
  const { byteLength } = record
  if (byteLength < ENTRY_HEADER_BYTES) {
    throw damage(`the record has ${byteLength} bytes, less than its header of ${ENTRY_HEADER_BYTES}`, index)
  }
  const payload = record.subarray(ENTRY_HEADER_BYTES)
  const expected = recordCrc(record, payload)
  const stored = uint32At(record, FIELDS_BYTES)
  if (stored !== expected) throw damage(`its CRC is ${hex(stored)}, its content gives ${hex(expected)}`, index)
  if (record[0] !== ENTRY_VERSION) throw damage(`its record version is ${record[0]}, not ${ENTRY_VERSION}`, index)
  const length = uint32At(record, LENGTH_OFFSET)
  if (length !== byteLength - ENTRY_HEADER_BYTES) {
    throw damage(`it claims ${length} bytes of payload and has ${byteLength - ENTRY_HEADER_BYTES}`, index)
  }
  return entryOf(record, { at: 0, index, payload }, damage)
}

/** Returns the entry whose header begins at `at` in a record with a valid CRC. Copies the payload. */
export function entryOf(
  record: Uint8Array,
  { at, index, payload }: { readonly at: number; readonly index: LogIndex; readonly payload: Uint8Array },
  damage: CorruptionErrorFactory,
): LogEntry {
  const type = TYPES[(record[at + 1] ?? 0) - 1]
  if (type === undefined) throw damage(`its type number ${record[at + 1]} is unknown`, index)
  const storedIndex = integerAt(record, at + 4)
  if (storedIndex !== index) throw damage(`it is the record of index ${storedIndex}`, index)
  const term = integerAt(record, at + 12)
  if (term < 0) throw damage('its term is not below 2^53', index)
  const data = new Uint8Array(payload)
  return { index, term, type, timestamp: float64At(record, at + 20), data }
}

/** Returns the first index that a record claims to hold. Only decoding verifies it. */
export function indexInRecord(record: Uint8Array): LogIndex {
  return integerAt(record, 4)
}

function recordCrc(record: Uint8Array, payload: Uint8Array): number {
  return crc32(payload, crc32OfPrefix(record, FIELDS_BYTES))
}

function hex(value: number): string {
  return `0x${value.toString(16).padStart(8, '0')}`
}
