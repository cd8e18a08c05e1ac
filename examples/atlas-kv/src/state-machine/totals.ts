// Totals for a group of keys, so that the whole group can be dropped at once.
import type { ByteString } from './byte-string.js'
import { checksumOf } from './entry-checksum.js'
import type { KvEntry, StoredValue } from './stored-value.js'

// These constants determine when a script's writes are rejected, which must be the same on all nodes. Changing one
// requires a new state machine version.
/** The heap overhead of a key in addition to its bytes: map slots and the entry itself. Measured for keys that expire. */
const KEY_BYTES = 180
/** The heap overhead of a long value, whose bytes are outside the heap. */
const LONG_VALUE_BYTES = 170

export class Totals {
  keys = 0
  /** Sum of the entries' checksums, modulo 2^32. */
  marks = 0
  /** Approximate memory used by the keys. */
  bytes = 0
  /** The part of `bytes` that is on the JavaScript heap. */
  heapBytes = 0

  static of(key: ByteString, entry: KvEntry, mark: number = checksumOf(key, entry)): Totals {
    const totals = new Totals()
    totals.count(1, key, entry.value, mark)
    return totals
  }

  /**
   * Adds one key to the totals, or removes it.
   * @param sign - 1 to add, -1 to remove
   */
  count(sign: 1 | -1, key: ByteString, value: StoredValue, mark: number): void {
    const isLong = typeof value !== 'string'
    const heapBytes = KEY_BYTES + key.length + (isLong ? LONG_VALUE_BYTES : value.length)
    this.keys += sign
    this.marks = (this.marks + sign * mark) >>> 0
    this.heapBytes += sign * heapBytes
    this.bytes += sign * (isLong ? heapBytes + value.length : heapBytes)
  }

  add({ keys, marks, bytes, heapBytes }: Totals): void {
    this.keys += keys
    this.marks = (this.marks + marks) >>> 0
    this.bytes += bytes
    this.heapBytes += heapBytes
  }

  subtract({ keys, marks, bytes, heapBytes }: Totals): void {
    this.keys -= keys
    this.marks = (this.marks - marks) >>> 0
    this.bytes -= bytes
    this.heapBytes -= heapBytes
  }
}
