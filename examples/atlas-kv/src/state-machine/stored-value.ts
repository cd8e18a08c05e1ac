// The in-memory representation of values. A short value is a byte string, because the overhead of an array would exceed
// its contents, in both memory and time. A long value is an array, whose bytes are outside the heap and don't count
// towards the heap limit.
import { byteString, bytesOf, copyBytes } from './bytes.js'
import type { ByteString } from './byte-string.js'

export type StoredValue = ByteString | Uint8Array

/** `expireAt` of a key that never expires. */
export const NEVER: number = Number.POSITIVE_INFINITY

/** A value with its expiry and its modification index. */
export interface KvEntry {
  readonly value: StoredValue
  /** Expiry in log time, as ms since the Unix epoch, or NEVER. */
  readonly expireAt: number
  /** Modification index: the index of the log entry that wrote the value. Used as the HTTP ETag. */
  readonly index: number
}

/** An entry with its checksum cached, so that the old value needn't be read again when it is replaced. */
export interface ChecksummedEntry extends KvEntry {
  /** Checksum of the key and this entry. */
  readonly mark: number
}

/** Maximum length of a value that is stored as a byte string, in bytes. */
export const SHORT_VALUE_BYTES = 256

/** Converts bytes to a stored value. Always copies, so the value shares no memory with `bytes` (H96). */
export function storedValue(bytes: Uint8Array): StoredValue {
  return bytes.length <= SHORT_VALUE_BYTES ? byteString(bytes) : copyBytes(bytes)
}

/** Returns a newly allocated value with `bytes` appended. */
export function appended(value: StoredValue, bytes: Uint8Array): StoredValue {
  if (typeof value === 'string' && value.length + bytes.length <= SHORT_VALUE_BYTES) return value + byteString(bytes)
  const before = valueBytes(value)
  const all = new Uint8Array(before.length + bytes.length)
  all.set(before)
  all.set(bytes, before.length)
  return all
}

/** Returns a value's bytes, which the caller must not modify. */
export function valueBytes(value: StoredValue): Uint8Array {
  return typeof value === 'string' ? bytesOf(value) : value
}
