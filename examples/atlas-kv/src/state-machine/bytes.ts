// Reads and writes this package's binary formats: varints, byte strings and fixed-width integers. The reader treats its
// input as untrusted: it checks each length against the remaining bytes before allocating (H91), and accepts only the
// canonical encoding of a number. Methods return copies of the input, unless their name contains "view" (H96).
import { RaftError } from 'helios-raft'

/**
 * The internal method behind Buffer's `toString('latin1')`. It accepts any Uint8Array, whereas `toString` would need a
 * Buffer to be created for each call.
 */
interface Latin1Reader {
  latin1Slice(this: Uint8Array, start: number, end: number): string
}
const { latin1Slice } = Buffer.prototype as Buffer & Latin1Reader

/** Converts bytes to a string with one character per byte. */
export function byteString(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  return latin1Slice.call(bytes, start, end)
}

/** Encodes text as UTF-8, with one character per byte. */
export function utf8ByteString(text: string): string {
  return byteString(Buffer.from(text))
}

/** Converts a byte string to a newly allocated array. */
export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
  return bytes
}

/** Returns a copy that shares no memory with `bytes` or its underlying buffer. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes.length)
  copy.set(bytes)
  return copy
}

/** Returns the size of `value` as a varint, in bytes. */
export function varintSize(value: number): number {
  let size = 1
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size += 1
  return size
}

/**
 * Writes into a single array of precomputed size. Small arrays come from Node's shared buffer pool, because they are
 * soon copied and discarded.
 */
export class ByteWriter {
  readonly bytes: Buffer
  #at = 0

  constructor(size: number) {
    this.bytes = Buffer.allocUnsafe(size)
  }

  get isFull(): boolean {
    return this.#at === this.bytes.length
  }

  /** Number of bytes written. */
  get length(): number {
    return this.#at
  }

  get left(): number {
    return this.bytes.length - this.#at
  }

  get written(): Buffer {
    return this.bytes.subarray(0, this.#at)
  }

  byte(value: number): void {
    this.bytes[this.#at++] = value
  }

  /**
   * Writes a varint: seven bits per byte, least significant first. Avoids bitwise operators, which would truncate the
   * value to 32 bits (H102).
   */
  varint(value: number): void {
    let rest = value
    while (rest >= 128) {
      this.byte((rest % 128) + 128)
      rest = Math.floor(rest / 128)
    }
    this.byte(rest)
  }

  uint32(value: number): void {
    this.#at = this.bytes.writeUInt32BE(value, this.#at)
  }

  int64(value: bigint): void {
    this.#at = this.bytes.writeBigInt64BE(value, this.#at)
  }

  raw(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.#at)
    this.#at += bytes.length
  }

  sized(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  text(value: string): void {
    this.varint(value.length)
    this.#at += this.bytes.write(value, this.#at, value.length, 'latin1')
  }
}

/** Reads what a ByteWriter wrote; throws RAFT_CORRUPTION for anything else. */
export class ByteReader {
  readonly #bytes: Uint8Array
  readonly #what: string
  #at = 0

  constructor(bytes: Uint8Array, what: string) {
    this.#bytes = bytes
    this.#what = what
  }

  byte(): number {
    const value = this.#bytes[this.#at]
    if (value === undefined) throw this.corrupt('it ends too early')
    this.#at += 1
    return value
  }

  varint(): number {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.byte()
      value += (byte % 128) * scale
      if (!Number.isSafeInteger(value)) throw this.corrupt('a number is above 2^53')
      if (byte >= 128) continue
      if (byte === 0 && scale > 1) throw this.corrupt('a number is not in its shortest form')
      return value
    }
  }

  int64(): bigint {
    const at = this.#take(8)
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength).getBigInt64(at)
  }

  /** Reads length-prefixed bytes as a view of the input. Callers must copy whatever they keep. */
  sizedView(): Uint8Array {
    const length = this.varint()
    const at = this.#take(length)
    return this.#bytes.subarray(at, at + length)
  }

  raw(length: number): Uint8Array {
    const at = this.#take(length)
    return copyBytes(this.#bytes.subarray(at, at + length))
  }

  text(): string {
    const length = this.varint()
    const at = this.#take(length)
    return byteString(this.#bytes, at, at + length)
  }

  /**
   * Reads an item count, and checks that the remaining input can hold that many items of at least `itemBytes` each.
   * This bounds the array allocated for them.
   */
  count(itemBytes: number): number {
    const count = this.varint()
    if (count * itemBytes > this.#bytes.length - this.#at) throw this.corrupt(`it can't hold ${count} items`)
    return count
  }

  end(): void {
    if (this.#at !== this.#bytes.length) throw this.corrupt(`${this.#bytes.length - this.#at} bytes are left over`)
  }

  corrupt(why: string): RaftError {
    return new RaftError(
      'RAFT_CORRUPTION',
      `${this.#what} of ${this.#bytes.length} bytes can't be decoded: ${why} (at byte ${this.#at}). It was written by ` +
        'another version or is damaged: use the version that wrote it, or restore this node from its peers.',
    )
  }

  #take(length: number): number {
    const at = this.#at
    if (length > this.#bytes.length - at) throw this.corrupt(`${length} bytes are announced, but fewer are left`)
    this.#at += length
    return at
  }
}
