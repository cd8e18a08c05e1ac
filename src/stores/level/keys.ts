// Key layout of a log in LevelDB: a table byte and an 8-byte big-endian index, so that keys sort by index (H83).
// Changing a number here changes the format: raise SCHEMA_VERSION in records.ts.
import type { LogIndex } from '../../core/types.js'

/** Key of a write's sequence number. Sorts before every key of the log. */
export const COUNT_KEY: Uint8Array<ArrayBuffer> = Uint8Array.of(0)

/** Table prefixes, stored in the first byte of a key. */
export const TABLE: {
  readonly meta: 1
  readonly termRun: 2
  readonly configuration: 3
  readonly entry: 4
} = Object.freeze({ meta: 1, termRun: 2, configuration: 3, entry: 4 })
/** A table prefix. */
export type Table = (typeof TABLE)[keyof typeof TABLE]

/** Record ids in the meta table, used instead of the index in their keys. */
export const META: {
  readonly schema: 0
  readonly hardState: 1
  readonly identity: 2
  readonly bounds: 3
  /** The commit position. A stored log may lack this record. */
  readonly committed: 4
} = Object.freeze({ schema: 0, hardState: 1, identity: 2, bounds: 3, committed: 4 })

/** Size of a key, in bytes. */
const KEY_BYTES = 9
const HALF = 0x1_0000_0000

/** Returns the key for `index` in a table. */
export function keyOf(table: Table, index: LogIndex): Uint8Array<ArrayBuffer> {
  // Native code needs the key outside V8's heap. Node's pool saves an allocation there.
  const key = Buffer.allocUnsafe(KEY_BYTES)
  key[0] = table
  key.writeUInt32BE((index / HALF) >>> 0, 1)
  key.writeUInt32BE(index >>> 0, 5)
  return key
}

/** Returns the index in a key. A result that is not a safe integer is treated as corruption by callers. */
export function indexOf(key: Uint8Array): LogIndex {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength)
  return view.byteLength === KEY_BYTES ? view.getUint32(1) * HALF + view.getUint32(5) : Number.NaN
}

/** Returns a key that sorts after every key of the table. */
export function endOf(table: Table): Uint8Array<ArrayBuffer> {
  return Uint8Array.of(table + 1)
}
