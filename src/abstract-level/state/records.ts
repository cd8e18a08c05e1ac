// The layout of a state in LevelDB. classic-level verifies no checksums on reads, so each value carries its own. A
// flipped bit can also hide a record, so that LevelDB returns nothing or an older value. Each key therefore has a
// second, small record (the witness) in another part of the key space, which repeats the value's checksum and size.
// Every read compares the value with its witness.
import { crc32 } from 'node:zlib'
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import { LevelError } from '../errors.js'
import type { Operation } from './database.js'

// Key prefixes. Blocks with prefixes below 4 are verified at every start; prefix 0 holds the write counter.
export const SUMMARY_KEY = '\x01'
export const RECEIPTS: { readonly gte: string; readonly lt: string } = { gte: '\x02', lt: '\x03' }
export const VALUES = '\x05'
export const WITNESSES = '\x06'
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

/** Format 2 has system keys (see `system-keys.ts`), which an older release would ignore. */
export type StateFormat = 1 | 2

const CHECKSUM_BYTES = 4
/**
 * Size of a witness, the second record that verifies a value. It holds the value record's checksum (4 bytes) and size
 * (4 bytes).
 */
export const WITNESS_BYTES = 8
/** Size of the encoded summary: format (1 byte), hash (4 bytes) and index (8 bytes). */
const SUMMARY_BYTES = 13

/** A stored value, preceded by the CRC-32 of its key and its content. */
export type Sealed = Buffer

/** What a witness states about the value record of a key. */
export interface Witness {
  readonly key: string
  readonly checksum: number
  readonly sizeBytes: number
}

/** The first witnesses of a range, in its direction. */
export interface Witnesses {
  readonly witnesses: readonly Witness[]
  /** Whether the range is known to have no others. */
  readonly isAll: boolean
}

/** Stands for a value that a read of keys has left out. */
export const NO_VALUE: Sealed = Buffer.alloc(0)

/** A fingerprint of the state, which is the same on every node that has applied the same entries. */
export interface Summary {
  /** A hash of all writes so far, in order. */
  readonly hash: number
  /** Index of the last entry that wrote something; 0 if none has. */
  readonly index: LogIndex
}

export function seal(key: string, value: Uint8Array): Sealed {
  const sealed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length)
  sealed.set(value, CHECKSUM_BYTES)
  sealed.writeUInt32BE(checksumOf(key, value))
  return sealed
}

/** Returns the value without its checksum. The result shares memory with `sealed`, and must not be modified. */
export function valueOf(sealed: Sealed): Buffer {
  return sealed.subarray(CHECKSUM_BYTES)
}

export function isIntact(key: string, sealed: Sealed): boolean {
  return sealed.length >= CHECKSUM_BYTES && sealed.readUInt32BE() === checksumOf(key, valueOf(sealed))
}

/**
 * Whether a key's value record and the record that verifies it (the witness) are both missing, or both intact and from
 * the same write.
 */
export function agree(key: string, sealed: Sealed | undefined, witness: Buffer | undefined): boolean {
  if (sealed === undefined || witness === undefined) return sealed === witness
  return sizeIn(witness) === sealed.length && isIntact(key, sealed) && witness.readUInt32BE() === sealed.readUInt32BE()
}

export function witnessOf(sealed: Sealed): Buffer {
  const witness = Buffer.allocUnsafe(WITNESS_BYTES)
  witness.writeUInt32BE(sealed.length, witness.writeUInt32BE(sealed.readUInt32BE()))
  return witness
}

/**
 * Returns the size of a value record, as stored in the record that verifies it (the witness); -1 if the witness is
 * damaged.
 */
export function sizeIn(witness: Buffer): number {
  return witness.length === WITNESS_BYTES ? witness.readUInt32BE(CHECKSUM_BYTES) : -1
}

/**
 * Returns the checksum that begins a value record or a witness; 0 if the record is too short. It is signed, because V8
 * stores such a number without an allocation.
 */
export function checksumIn(record: Buffer): number {
  return record.length < CHECKSUM_BYTES ? 0 : record.readInt32BE()
}

/** Appends the operations that store a key's value, or delete the key. */
export function addRecords(operations: Operation[], key: string, sealed: Sealed | null): void {
  if (sealed === null) {
    operations.push({ type: 'del', key: VALUES + key }, { type: 'del', key: WITNESSES + key })
    return
  }
  operations.push(
    { type: 'put', key: VALUES + key, value: sealed },
    { type: 'put', key: WITNESSES + key, value: witnessOf(sealed) },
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
  return Math.imul(hash ^ (sealed?.readUInt32BE() ?? ~crc32(key)), FNV_PRIME) >>> 0
}

export function encodeSummary({ hash, index }: Summary, format: StateFormat = 1): Sealed {
  const bytes = Buffer.alloc(SUMMARY_BYTES)
  bytes.writeDoubleBE(index, bytes.writeUInt32BE(hash, bytes.writeUInt8(format)))
  return seal(SUMMARY_KEY, bytes)
}

/** Verifies and decodes the summary record. @throws LevelError LEVEL_CORRUPTION; RaftError RAFT_VERSION */
export function decodeSummary(sealed: Sealed): Summary {
  if (!isIntact(SUMMARY_KEY, sealed)) throw corruptionError()
  const bytes = valueOf(sealed)
  if (bytes[0] !== 1 && bytes[0] !== 2) {
    const text = `the LevelState has format ${bytes[0]}, not 1 or 2: start the release that wrote it`
    throw new RaftError('RAFT_VERSION', text)
  }
  return { hash: bytes.readUInt32BE(1), index: bytes.readDoubleBE(5) }
}

/** Returns the error for a damaged record. The message omits the key, because keys are application data. */
export function corruptionError(): LevelError {
  return new LevelError('LEVEL_CORRUPTION', 'a record in LevelDB is missing, outdated or fails its checksum')
}

function checksumOf(key: string, value: Uint8Array): number {
  // Skip an empty value, because zlib resets the checksum when given an empty buffer.
  return value.length === 0 ? crc32(key) : crc32(value, crc32(key))
}
