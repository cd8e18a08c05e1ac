// Patches msgpackr's output where it would decode to a different value. MessagePack arrays and maps store an item
// count, not a byte length, so a single pass over the tokens can resize a string without tracking the nesting.
import { MAX_SHORT_STRING_BYTES } from './byte-order-mark.js'
import { joined } from '../base/values.js'

/**
 * Stands in for -0, which msgpackr would write as 0. The placeholder and the one for bytes are the only values that are
 * encoded as an int 64, so they can be found in the output and replaced.
 */
export const NEGATIVE_ZERO_PLACEHOLDER = 0n
export const BYTES_PLACEHOLDER = 1n

const INT_64 = 0xd3
const NEGATIVE_ZERO = Uint8Array.of(0xcb, 0x80, 0, 0, 0, 0, 0, 0, 0)
const MARK: readonly number[] = [0xef, 0xbb, 0xbf]
const BIN_8 = 0xc4
const STR_8 = 0xd9
const STR_32 = 0xdb

/** Width of the length field of bin and str tokens, in bytes. */
const LENGTH_BYTES: Readonly<Record<number, number>> = { 0xc4: 1, 0xc5: 2, 0xc6: 4, 0xd9: 1, 0xda: 2, 0xdb: 4 }
/** For each MessagePack type byte of a number, array or map, the number of header bytes that follow it. */
const FIXED_BYTES: Readonly<Record<number, number>> = {
  0xcb: 8,
  0xcc: 1,
  0xcd: 2,
  0xce: 4,
  0xd0: 1,
  0xd1: 2,
  0xd2: 4,
  0xd3: 8,
  0xdc: 2,
  0xdd: 4,
  0xde: 2,
  0xdf: 4,
}

/**
 * Replaces each placeholder, and doubles the leading U+FEFF of each long string. Returns `packed` itself if nothing
 * needs to change.
 * @param packed - a plain value as msgpackr encodes it
 * @param binaries - the values that the `BYTES_PLACEHOLDER`s stand for, in order
 * @param doublesMarks - false leaves strings as they are
 */
export function correctTokens(
  packed: Uint8Array,
  binaries: readonly Uint8Array[] = [],
  doublesMarks: boolean = true,
): Uint8Array {
  const pieces: Uint8Array[] = []
  let copied = 0
  let binaryCount = 0
  for (let at = 0; at < packed.length;) {
    const type = packed[at] ?? 0
    const lengthBytes = LENGTH_BYTES[type] ?? 0
    const start = at + 1 + lengthBytes
    let length = type >= 0xa0 && type < 0xc0 ? type - 0xa0 : (FIXED_BYTES[type] ?? 0)
    for (let digit = at + 1; digit < start; digit++) length = length * 256 + (packed[digit] ?? 0)
    if (type === INT_64) {
      const bytes = packed[at + length] === 0 ? undefined : binaries[binaryCount++]
      const token = bytes === undefined ? [NEGATIVE_ZERO] : [Uint8Array.from(header(BIN_8, bytes.length)), bytes]
      pieces.push(packed.subarray(copied, at), ...token)
      copied = start + length
    } else if (
      doublesMarks &&
      type >= STR_8 &&
      type <= STR_32 &&
      length > MAX_SHORT_STRING_BYTES &&
      hasMarkAt(packed, start)
    ) {
      pieces.push(packed.subarray(copied, at), Uint8Array.of(...header(STR_8, length + MARK.length), ...MARK))
      copied = start
    }
    at = start + length
  }
  return pieces.length === 0 ? packed : joined([...pieces, packed.subarray(copied)])
}

/** Returns false if no string in `packed` can contain U+FEFF. Much faster than reading the tokens. */
export function mayContainMark(packed: Uint8Array): boolean {
  for (let at = packed.indexOf(0xef); at !== -1; at = packed.indexOf(0xef, at + 1)) {
    if (hasMarkAt(packed, at)) return true
  }
  return false
}

function hasMarkAt(packed: Uint8Array, at: number): boolean {
  return MARK.every((byte, offset) => packed[at + offset] === byte)
}

/** @param type - the type byte for a length of one byte; those for two and four bytes follow it */
function header(type: number, length: number): readonly number[] {
  if (length < 0x100) return [type, length]
  if (length < 0x1_0000) return [type + 1, length >>> 8, length & 0xff]
  return [type + 2, length >>> 24, (length >>> 16) & 0xff, (length >>> 8) & 0xff, length & 0xff]
}
