// Writes MessagePack item by item, with the same bytes as `msgpackCodec`. The codec needs the whole value as nested
// arrays, which for a large state are slow to build, validate and collect. Only the most common items are written
// here, and the codec encodes the others.
import { ByteWriter } from '../codec/binary.js'
import { encodeTemporarily } from '../codec/msgpack.js'
import {
  ARRAY_16,
  BIN_16,
  BIN_8,
  FALSE,
  FIXARRAY,
  FIXSTR,
  FLOAT_64,
  INT_16,
  INT_8,
  NIL,
  STR_8,
  TRUE,
  UINT_16,
  UINT_8,
} from './msgpack-types.js'

const PIECE_BYTES = 64 * 1024
/** The codec's native UTF-8 encoder is faster for longer strings. */
const MAX_STRING_LENGTH = 62
const MAX_HEADER_BYTES = 5
/** Enough for any item but bytes and those of the codec. */
const MAX_ITEM_BYTES = 2 + 3 * MAX_STRING_LENGTH

export class MsgpackWriter {
  readonly #full: Uint8Array[] = []
  #piece = new ByteWriter(new Uint8Array(MAX_ITEM_BYTES), 0)
  #hasFilledPiece = false

  /** Starts an array. Its `length` items must follow. */
  array(length: number): void {
    if (length < 16) this.#reserve().uint8(FIXARRAY + length)
    else writeWide(this.#reserve(), ARRAY_16, length)
  }

  /** Writes a signed or unsigned 32-bit integer. */
  int(value: number): void {
    const piece = this.#reserve()
    if (value >= 0x100 || value < -0x80) return writeWide(piece, value < 0 ? INT_16 : UINT_16, value)
    if (value >= 0x80 || value < -0x20) piece.uint8(value < 0 ? INT_8 : UINT_8)
    piece.uint8(value)
  }

  /** Writes null, a boolean, a number or most short strings. False for anything else. */
  tryValue(value: unknown): boolean {
    if (typeof value === 'string') return tryShortString(this.#reserve(), value)
    if (value === null) this.#reserve().uint8(NIL)
    else if (typeof value === 'boolean') this.#reserve().uint8(value ? TRUE : FALSE)
    else if (typeof value !== 'number') return false
    // Only a 32-bit integer survives the conversion. `Object.is` makes -0 a float, which keeps its sign.
    else if (Object.is(value, value < 0 ? value | 0 : value >>> 0)) this.int(value)
    else {
      const piece = this.#reserve()
      piece.uint8(FLOAT_64)
      piece.float64(value)
    }
    return true
  }

  binary(bytes: Uint8Array): void {
    const piece = this.#reserve(MAX_HEADER_BYTES + bytes.length)
    if (bytes.length >= 0x100) writeWide(piece, BIN_16, bytes.length)
    else {
      piece.uint8(BIN_8)
      piece.uint8(bytes.length)
    }
    piece.raw(bytes)
  }

  /** Writes any value that `msgpackCodec` supports. */
  value(value: unknown): void {
    const bytes = encodeTemporarily(value)
    this.#reserve(bytes.length).raw(bytes)
  }

  /** Whether a piece has been filled since the last call. */
  hasFilledPiece(): boolean {
    const hasFilled = this.#hasFilledPiece
    this.#hasFilledPiece = false
    return hasFilled
  }

  /** Returns everything that was written, in pieces. */
  pieces(): readonly Uint8Array[] {
    return [...this.#full, writtenOf(this.#piece)]
  }

  /** Returns a piece with space for `sizeBytes`. */
  #reserve(sizeBytes = MAX_ITEM_BYTES): ByteWriter {
    if (this.#piece.offset + sizeBytes > this.#piece.bytes.length) {
      this.#full.push(writtenOf(this.#piece))
      this.#hasFilledPiece = true
      this.#piece = new ByteWriter(new Uint8Array(Math.max(sizeBytes, PIECE_BYTES)), 0)
    }
    return this.#piece
  }
}

/** @param type - the type byte for a number of 16 bits; that for 32 bits follows it */
function writeWide(piece: ByteWriter, type: number, value: number): void {
  const isShort = value >= -0x8000 && value < 0x1_0000
  piece.uint8(isShort ? type : type + 1)
  if (isShort) piece.uint16(value)
  else piece.uint32(value)
}

/** Writes a string as UTF-8. Returns false, and leaves the offset unchanged, if the codec must write it instead. */
function tryShortString(piece: ByteWriter, text: string): boolean {
  if (text.length > MAX_STRING_LENGTH) return false
  const { bytes, offset } = piece
  // The size isn't known yet, so leave space for a header of one byte, and move the text if it needs two.
  let end = offset + 1
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code < 0x80) {
      bytes[end++] = code
      continue
    }
    // Surrogates and U+FEFF need further checks.
    if (code >= 0xd800) return false
    // UTF-8 is 110xxxxx 10xxxxxx below U+0800, and otherwise 1110xxxx 10xxxxxx 10xxxxxx.
    if (code >= 0x800) bytes[end++] = 0xe0 | (code >> 12)
    bytes[end++] = (code < 0x800 ? 0xc0 : 0x80) | ((code >> 6) & 0x3f)
    bytes[end++] = 0x80 | (code & 0x3f)
  }
  const size = end - offset - 1
  if (size < 32) piece.uint8(FIXSTR + size)
  else {
    bytes.copyWithin(offset + 2, offset + 1, end)
    piece.uint8(STR_8)
    piece.uint8(size)
  }
  piece.offset += size
  return true
}

function writtenOf({ bytes, offset }: ByteWriter): Uint8Array {
  return bytes.subarray(0, offset)
}
