// Reads and writes fixed-size big-endian fields in a byte array, and tracks the offset. The writer fills a buffer of an
// exact, precomputed size. The reader checks every length against the remaining bytes before it allocates (H91).
// Integers are encoded as two 32-bit halves, because bitwise operators would truncate them (H102).
import { RaftError } from '../base/errors.js'
import { float64At, integerAt, uint32At } from './integers.js'

const HALF = 0x1_0000_0000
const NONE = 0xffff_ffff

/** Writes into `bytes`, starting at `offset`. Writing past the end is a programming error and throws a RangeError. */
export class ByteWriter {
  readonly bytes: Uint8Array<ArrayBuffer>
  readonly #view: DataView
  offset: number

  constructor(bytes: Uint8Array<ArrayBuffer>, offset: number) {
    this.bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.offset = offset
  }

  uint8(value: number): void {
    this.#view.setUint8(this.offset, value)
    this.offset += 1
  }

  uint16(value: number): void {
    this.#view.setUint16(this.offset, value)
    this.offset += 2
  }

  uint32(value: number): void {
    this.#view.setUint32(this.offset, value)
    this.offset += 4
  }

  /** Writes eight 0xff bytes, which encode "no value" in an integer field. */
  none(): void {
    this.uint32(NONE)
    this.uint32(NONE)
  }

  /** Writes a non-negative safe integer as 8 bytes. */
  integer(value: number): void {
    // Nearly all values fit in 32 bits, and a floating-point remainder would dominate the cost of this method.
    const high = value < HALF ? 0 : Math.floor(value / HALF)
    this.uint32(high)
    this.uint32(value - high * HALF)
  }

  float64(value: number): void {
    this.#view.setFloat64(this.offset, value)
    this.offset += 8
  }

  raw(value: Uint8Array): void {
    this.bytes.set(value, this.offset)
    this.offset += value.byteLength
  }
}

/** Reads untrusted input. Throws only RAFT_CORRUPTION errors, which name the failing field. */
export class ByteReader {
  readonly #bytes: Uint8Array
  /** Description of the input, used in error messages. */
  readonly #subject: string
  readonly #isImmutable: boolean
  #offset = 0
  /** Copy of the input from the first payload onwards. `#payloadsOffset` is its offset in the input. */
  #payloads: Uint8Array<ArrayBuffer> | null = null
  #payloadsOffset = 0

  /** @param isImmutable - whether the caller never modifies `bytes` afterwards */
  constructor(bytes: Uint8Array, subject: string, isImmutable: boolean = false) {
    this.#isImmutable = isImmutable
    this.#bytes = bytes
    this.#subject = subject
  }

  get remaining(): number {
    return this.#bytes.byteLength - this.#offset
  }

  uint8(name: string): number {
    this.need(1, name)
    this.#offset += 1
    return this.#bytes[this.#offset - 1] as number
  }

  uint16(name: string): number {
    this.need(2, name)
    return (this.uint8(name) << 8) | this.uint8(name)
  }

  uint32(name: string): number {
    this.need(4, name)
    this.#offset += 4
    return uint32At(this.#bytes, this.#offset - 4)
  }

  integer(name: string): number {
    this.need(8, name)
    const value = integerAt(this.#bytes, this.#offset)
    if (value === -1) this.fail(`${name} is ${this.uint32(name) * HALF + this.uint32(name)}, not below 2^53`)
    this.#offset += 8
    return value
  }

  /** Returns whether the next eight bytes are all ones, the encoding of "none" in an integer field. */
  startsWithNone(): boolean {
    if (this.remaining < 8) return false
    return uint32At(this.#bytes, this.#offset) === NONE && uint32At(this.#bytes, this.#offset + 4) === NONE
  }

  float64(name: string): number {
    this.need(8, name)
    this.#offset += 8
    return float64At(this.#bytes, this.#offset - 8)
  }

  /** Copies the next bytes, because the caller may reuse or change its input (H96). */
  copy(length: number, name: string): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.view(length, name))
  }

  /** Like `copy`, but returns a view if the input is immutable. The view keeps the whole input in memory. */
  viewOrCopy(length: number, name: string): Uint8Array {
    if (!this.#isImmutable) return this.copy(length, name)
    const { buffer, byteOffset } = this.view(length, name)
    return new Uint8Array(buffer, byteOffset, length)
  }

  /**
   * Like `copy`, but all payloads of a message share one buffer, because an allocation per entry would dominate the
   * cost of a small entry. Entries that arrive together are also evicted from the log together.
   */
  payload(length: number, name: string): Uint8Array<ArrayBuffer> {
    this.need(length, name)
    if (this.#payloads === null) {
      this.#payloads = new Uint8Array(this.#bytes.subarray(this.#offset))
      this.#payloadsOffset = this.#offset
    }
    const start = this.#offset - this.#payloadsOffset
    this.#offset += length
    return this.#payloads.subarray(start, start + length)
  }

  /** Returns the next bytes without copying them. Safe only if the input is never modified. */
  view(length: number, name: string): Uint8Array {
    this.need(length, name)
    this.#offset += length
    return this.#bytes.subarray(this.#offset - length, this.#offset)
  }

  /** Returns a view of the remaining bytes. Use only if the input is never modified. */
  rest(): Uint8Array {
    return this.view(this.remaining, 'the rest')
  }

  /** Throws if any bytes follow the last field. */
  end(): void {
    if (this.remaining > 0) this.fail(`${this.remaining} bytes follow its last field`)
  }

  need(length: number, name: string): void {
    if (length > this.#bytes.length - this.#offset) {
      this.fail(`${name} needs ${length} bytes at offset ${this.#offset} and ${this.remaining} are left`)
    }
  }

  fail(reason: string): never {
    throw new RaftError('RAFT_CORRUPTION', `${this.#subject} is damaged or from another program: ${reason}`)
  }
}
