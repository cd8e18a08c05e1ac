// Walks through MessagePack without decoding it, so that `msgpackCodec` can decode a large array a few items at a time.
import { msgpackCodec } from '../codec/msgpack.js'
import { joined, viewOf } from '../base/values.js'
import {
  ARRAY_16,
  BIN_32,
  BIN_8,
  FIXARRAY,
  FIXMAP,
  FIXSTR,
  FLOAT_64,
  INT_64,
  NEGATIVE_FIXINT,
  NIL,
  STR_8,
  UINT_8,
} from './msgpack-types.js'

/** Consecutive items, at most 65,535. */
export interface Items {
  /** Where their bytes begin. */
  readonly offset: number
  /** Where the bytes after them begin. */
  readonly endOffset: number
  readonly itemCount: number
}

/** Reads the types that `MsgpackWriter` writes. Every method throws if it finds another, or the bytes end early. */
export class MsgpackReader {
  offset = 0
  readonly bytes: Uint8Array
  readonly #view: DataView

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.#view = viewOf(bytes)
  }

  /** Enters an array, and returns its length. */
  array(): number {
    return this.#arrayLength(this.uint(1))
  }

  /** Reads 1, 2 or 4 raw bytes as a number. */
  uint(sizeBytes: number): number {
    const at = this.offset
    this.offset += sizeBytes
    if (sizeBytes === 1) return this.#view.getUint8(at)
    return sizeBytes === 2 ? this.#view.getUint16(at) : this.#view.getUint32(at)
  }

  /** Reads a binary value, as a view of `bytes`. */
  binaryView(): Uint8Array {
    const start = this.#skipBinary()
    return this.bytes.subarray(start, this.offset)
  }

  /** Reads a binary value into a buffer of its own, which is faster than copying a view. */
  binaryCopy(): Uint8Array {
    const start = this.#skipBinary()
    return this.bytes.slice(start, this.offset)
  }

  /** Moves past the next `count` items. */
  skip(count: number): void {
    for (let left = count; left > 0; left--) {
      const type = this.uint(1)
      // Within each family of types, the size doubles from one type byte to the next.
      let sizeBytes = 0
      if (type < FIXMAP || type >= NEGATIVE_FIXINT || (type >= NIL && type < BIN_8)) continue
      if (type >= FIXSTR && type < NIL) sizeBytes = type - FIXSTR
      else if (type >= UINT_8 && type <= INT_64) sizeBytes = 1 << (type % 4)
      else if (type === FLOAT_64) sizeBytes = 8
      else if (type >= BIN_8 && type <= BIN_32) sizeBytes = this.uint(1 << (type - BIN_8))
      else if (type >= STR_8 && type < ARRAY_16) sizeBytes = this.uint(1 << (type - STR_8))
      else left += this.#arrayLength(type)
      this.offset += sizeBytes
    }
  }

  /** Decodes the next `count` items, at most 65,535. */
  values(count: number): unknown[] {
    const { offset } = this
    this.skip(count)
    return this.valuesOf({ offset, endOffset: this.offset, itemCount: count })
  }

  /** Decodes items that were skipped earlier, without moving. */
  valuesOf({ offset, endOffset, itemCount }: Items): unknown[] {
    const header = Uint8Array.of(ARRAY_16, itemCount >>> 8, itemCount)
    const { bytes } = this
    const start = offset - header.length
    if (start < 0) return msgpackCodec.decode(joined([header, bytes.subarray(offset, endOffset)])) as unknown[]
    // The header borrows the bytes before the items, because copying them would slow the restore of long strings.
    const borrowed = bytes.slice(start, offset)
    bytes.set(header, start)
    try {
      return msgpackCodec.decode(bytes.subarray(start, endOffset)) as unknown[]
    } finally {
      bytes.set(borrowed, start)
    }
  }

  /** Moves past a binary value, and returns where its bytes begin. */
  #skipBinary(): number {
    const type = this.uint(1)
    if (type < BIN_8 || type > BIN_32) throw new TypeError('not a binary value')
    const sizeBytes = this.uint(1 << (type - BIN_8))
    this.offset += sizeBytes
    return this.offset - sizeBytes
  }

  #arrayLength(type: number): number {
    if (type >= FIXARRAY && type < FIXSTR) return type - FIXARRAY
    if (type === ARRAY_16 || type === ARRAY_16 + 1) return this.uint(2 << (type - ARRAY_16))
    throw new TypeError('not an array')
  }
}
