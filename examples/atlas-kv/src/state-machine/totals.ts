// Totals for a group of keys, so that the whole group can be dropped at once.
import type { ByteString } from './byte-string.js'
import { markOf } from './entry-mark.js'
import type { KvEntry, StoredValue } from './stored-value.js'

// All nodes refuse a script's writes by these numbers alike: changing one needs a new version of the state machine.
/** The heap overhead of a key in addition to its bytes: map slots and the entry itself. Measured for keys that expire. */
const KEY_BYTES = 180
/** The heap overhead of a long value, whose bytes are outside the heap. */
const LONG_VALUE_BYTES = 170

export class Totals {
  keys = 0
  /** Sum of the marks of the entries, modulo 2^32. */
  marks = 0
  /** Approximate memory that they use. */
  bytes = 0
  /** The part of that memory that is on the heap. */
  heapBytes = 0

  static of(key: ByteString, entry: KvEntry, mark: number = markOf(key, entry)): Totals {
    const totals = new Totals()
    totals.count(1, key, entry.value, mark)
    return totals
  }

  /** Counts one key. @param sign - -1 takes it away */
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
