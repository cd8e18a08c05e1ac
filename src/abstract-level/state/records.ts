// The layout of a state in LevelDB. classic-level verifies no checksums on reads, and a flipped bit can
// also hide a record, so that LevelDB returns nothing or an older value. Each key therefore has a second, small record
// (its checksum record) in another part of the key space, with the value's checksum and size. Every read compares the
// two.
//
// In a `LevelState` of format 1, the checksum record is binary, and the value record repeats the checksum. Format 2
// writes the checksum record as ASCII and the value bare, and reads both kinds. Allocating a Buffer is most of a read's
// cost, and the new layout needs one, not three. An older key gets the new layout when it is written again, or received
// in a Raft snapshot.
import { CRC_TABLE, crc32 } from '../../codec/crc32.js'
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { buildWide } from '../../base/process-wide.js'
import { LevelError } from '../errors.js'
import type { Operation } from './database.js'

// Key prefixes. Blocks with prefixes below 4 are verified at every start; prefix 0 holds the write counter.
export const SUMMARY_KEY = '\x01'
export const RECEIPTS: { readonly gte: string; readonly lt: string } = { gte: '\x02', lt: '\x03' }
export const VALUES = '\x05'
export const CHECKSUMS = '\x06'
/**
 * The prefix of overwritten values that are saved for open views. Used only in the scratch database of an `UndoStore`.
 */
export const REPLACED_VALUES = '\x07'
/**
 * The key that marks a database as safe from the bug google/leveldb#320. Each commit by a release that avoids the bug
 * stores here the key of its commit record (receipt). No live key may follow it: a `PinnedScan` seeks to it for each
 * page, and would otherwise have to step over all deleted keys at the end of the database.
 */
export const FENCED_KEY = '\x08'
/** Sorts after every key. Compacting it only flushes the memtable, and deletes the files that no iterator needs. */
export const NO_KEY = '\x09'

/**
 * The storage format of a `LevelState`. Format 2 also has system keys (see `system-keys.ts`). In format 3, `ttlMs` takes
 * effect in `execute`.
 */
export type StateFormat = 1 | 2 | 3

const CHECKSUM_BYTES = 4
/** Size of a binary checksum record: the checksum (4 bytes), and the size of the value with it (4 bytes). */
export const CHECKSUM_RECORD_BYTES = 8
/** An ASCII checksum record has each of the two numbers as this many digits of 7 bits. */
const DIGITS = 5
export const ASCII_CHECKSUM_RECORD_BYTES: number = 2 * DIGITS
const MAX_SHORT_KEY = 64
/** Size of the encoded summary: format (1 byte), hash (4 bytes) and index (8 bytes). */
const SUMMARY_BYTES = 13

/**
 * A value that was read from a record without a checksum of its own (bare), and verified. Nothing else refers to its
 * memory.
 */
class OwnBareValue {
  readonly bytes: Buffer
  readonly checksum: number

  constructor(bytes: Buffer, checksum: number) {
    this.bytes = bytes
    this.checksum = checksum
  }

  /** The size with the checksum. */
  get length(): number {
    return CHECKSUM_BYTES + this.bytes.length
  }
}

export type BareValue = OwnBareValue
/** All copies of the library use one class, so that `instanceof` works on the values of another copy's state. */
export const BareValue: typeof OwnBareValue = buildWide('bare-value', () => OwnBareValue)

/** A value with the CRC-32 of its key and its content. In a Buffer, the checksum comes first. */
export type Sealed = Buffer | BareValue

/** What a checksum record states about the value record of a key. */
export interface ChecksumRecord {
  readonly key: string
  /** Signed, because V8 stores such a number without an allocation. */
  readonly checksum: number
  /** The size of the value with its checksum; -1 if the checksum record is damaged. */
  readonly sizeBytes: number
  readonly isBare: boolean
}

/** Stands for a value that a read of keys has left out. */
export const NO_VALUE: Buffer = Buffer.alloc(0)

/** A fingerprint of the state, which is the same on every node that has applied the same entries. */
export interface Summary {
  /** A hash of all writes so far, in order. */
  readonly hash: number
  /** Index of the last entry that wrote something; 0 if none has. */
  readonly index: LogIndex
}

export function seal(key: string, value: Uint8Array): Buffer {
  return withChecksum(value, checksumOf(key, value))
}

export function isSealed(value: unknown): value is Sealed {
  return value instanceof BareValue || Buffer.isBuffer(value)
}

/** Returns the checksum and the value in one Buffer. */
export function asOneBuffer(sealed: Sealed): Buffer {
  return sealed instanceof BareValue ? withChecksum(sealed.bytes, sealed.checksum) : sealed
}

/** Returns the value without its checksum. The result shares memory with `sealed`, and must not be modified. */
export function valueOf(sealed: Sealed): Buffer {
  return sealed instanceof BareValue ? sealed.bytes : sealed.subarray(CHECKSUM_BYTES)
}

/** Returns the checksum as a signed number. */
export function checksumIn(sealed: Sealed): number {
  return sealed instanceof BareValue ? sealed.checksum : sealed.readInt32BE()
}

export function isIntact(key: string, sealed: Buffer): boolean {
  return sealed.length >= CHECKSUM_BYTES && checksumIn(sealed) === checksumOf(key, valueOf(sealed))
}

/** Returns a key's value if its record is intact and from the same write as its checksum record; otherwise null. */
export function matching(record: Buffer, { key, checksum, sizeBytes, isBare }: ChecksumRecord): Sealed | null {
  if (!isBare) {
    return record.length === sizeBytes && isIntact(key, record) && checksumIn(record) === checksum ? record : null
  }
  const isRight = CHECKSUM_BYTES + record.length === sizeBytes && checksumOf(key, record) === checksum
  return isRight ? new BareValue(record, checksum) : null
}

/**
 * Returns a key's value, given its value record and its checksum record; undefined if both are missing.
 * @throws LevelError LEVEL_CORRUPTION
 */
export function verified(key: string, record: Buffer | undefined, checksum: Buffer | undefined): Sealed | undefined {
  if (record === undefined && checksum === undefined) return undefined
  const sealed = record === undefined || checksum === undefined ? null : matching(record, parseChecksum(key, checksum))
  if (sealed === null) throw corruptionError()
  return sealed
}

export function checksumRecordOf(sealed: Sealed, format: StateFormat = 1): Buffer {
  const checksumRecord = Buffer.allocUnsafe(format === 1 ? CHECKSUM_RECORD_BYTES : ASCII_CHECKSUM_RECORD_BYTES)
  const checksum = checksumIn(sealed)
  const { length } = sealed
  if (format === 1) checksumRecord.writeUInt32BE(length, checksumRecord.writeInt32BE(checksum))
  else {
    for (let at = 0; at < DIGITS; at++) {
      checksumRecord[at] = (checksum >>> (7 * at)) & 0x7f
      checksumRecord[DIGITS + at] = (length >>> (7 * at)) & 0x7f
    }
  }
  return checksumRecord
}

/** @param record - only an ASCII checksum record may be given as a string */
export function parseChecksum(key: string, record: Buffer | string): ChecksumRecord {
  if (typeof record !== 'string' && record.length === CHECKSUM_RECORD_BYTES) {
    return { key, checksum: record.readInt32BE(), sizeBytes: record.readUInt32BE(CHECKSUM_BYTES), isBare: false }
  }
  let checksum = 0
  let sizeBytes = 0
  let allBits = 0
  for (let at = 0; at < DIGITS; at++) {
    const low = digitAt(record, at)
    const high = digitAt(record, DIGITS + at)
    checksum |= low << (7 * at)
    sizeBytes |= high << (7 * at)
    allBits |= low | high
  }
  const isValid = record.length === ASCII_CHECKSUM_RECORD_BYTES && allBits <= 0x7f
  return { key, checksum, sizeBytes: isValid ? sizeBytes : -1, isBare: true }
}

/** Returns `ChecksumRecord.sizeBytes`. */
export function sizeIn(checksumRecord: Buffer): number {
  return parseChecksum('', checksumRecord).sizeBytes
}

/** Returns the content of a key's value record. */
export function recordOf(sealed: Sealed, format: StateFormat): Buffer {
  return format === 1 ? asOneBuffer(sealed) : valueOf(sealed)
}

/** Appends the operations that store a key's value, or delete the key. */
export function addRecords(operations: Operation[], key: string, sealed: Sealed | null, format: StateFormat = 1): void {
  if (sealed === null) {
    operations.push({ type: 'del', key: VALUES + key }, { type: 'del', key: CHECKSUMS + key })
    return
  }
  operations.push(
    { type: 'put', key: VALUES + key, value: recordOf(sealed, format) },
    { type: 'put', key: CHECKSUMS + key, value: checksumRecordOf(sealed, format) },
  )
}

export function receiptKey(index: LogIndex): string {
  return RECEIPTS.gte + String(index).padStart(16, '0')
}

/**
 * Returns the operation that marks the database as safe from google/leveldb#320, up to the commit whose record has the
 * key `lastReceipt`.
 */
export function fencedOperation(lastReceipt: string): Operation {
  return { type: 'put', key: FENCED_KEY, value: Buffer.from(lastReceipt) }
}

/** Extends the running hash of all writes by one write. */
export function nextHash(hash: number, key: string, sealed: Sealed | null): number {
  const FNV_PRIME = 0x01000193
  return Math.imul(hash ^ (sealed === null ? ~crc32(key) : checksumIn(sealed)), FNV_PRIME) >>> 0
}

export function encodeSummary({ hash, index }: Summary, format: StateFormat = 1): Buffer {
  const bytes = Buffer.alloc(SUMMARY_BYTES)
  bytes.writeDoubleBE(index, bytes.writeUInt32BE(hash, bytes.writeUInt8(format)))
  return seal(SUMMARY_KEY, bytes)
}

/** Verifies and decodes the summary record. @throws LevelError LEVEL_CORRUPTION; RaftError RAFT_VERSION */
export function decodeSummary(sealed: Buffer): Summary {
  if (!isIntact(SUMMARY_KEY, sealed)) throw corruptionError()
  const bytes = valueOf(sealed)
  if (bytes[0] !== 1 && bytes[0] !== 2 && bytes[0] !== 3) {
    const text = `the LevelState has format ${bytes[0]}, not 1 to 3: start the release that wrote it`
    throw new RaftError('RAFT_VERSION', text)
  }
  return { hash: bytes.readUInt32BE(1), index: bytes.readDoubleBE(5) }
}

/** Returns the error for a damaged record. The message omits the key, because keys are application data. */
export function corruptionError(): LevelError {
  return new LevelError('LEVEL_CORRUPTION', 'a record in LevelDB is missing, outdated or fails its checksum')
}

function checksumOf(key: string, value: Uint8Array): number {
  return crc32(value, checksumOfKey(key)) | 0
}

/** Equals `crc32(key)`. For a short ASCII key, a loop is several times faster than the native call. */
function checksumOfKey(key: string): number {
  if (key.length > MAX_SHORT_KEY) return crc32(key)
  let crc = -1
  for (let at = 0; at < key.length; at++) {
    const code = key.charCodeAt(at)
    if (code > 0x7f) return crc32(key)
    crc = (CRC_TABLE[(crc ^ code) & 0xff] as number) ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

function withChecksum(value: Uint8Array, checksum: number): Buffer {
  const sealed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length)
  sealed.set(value, sealed.writeInt32BE(checksum))
  return sealed
}

function digitAt(record: Buffer | string, at: number): number {
  return typeof record === 'string' ? record.charCodeAt(at) : (record[at] as number)
}
