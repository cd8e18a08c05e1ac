// Writes a snapshot's records into chunks, each record as a length followed by MessagePack. A snapshot may hold a
// million jobs, each a list of scalars, so scalars are encoded directly into the chunk: `msgpackCodec` takes four times
// as long. The codec decodes the output of both.
import { msgpackCodec } from '../../codec/msgpack.js'
import { isBytes } from '../../base/values.js'

export const LENGTH_BYTES = 4
/** The largest MessagePack overhead of one field, in bytes. */
const HEADER_BYTES = 9
/** Strings longer than this are encoded by `msgpackCodec`, which copies them with native code. */
const MAX_INLINE_CHARACTERS = 31
const MAX_INLINE_FIELDS = 0xffff

export class RecordWriter {
  readonly #capacity: number
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)
  #at = 0

  /** @param capacity - the size of a new chunk; it grows if a record doesn't fit */
  constructor(capacity: number) {
    this.#capacity = capacity
  }

  /** The size of the records written since the last call of `take`, in bytes. */
  get length(): number {
    return this.#at
  }

  /** Appends a record to the current chunk. @throws RaftError RAFT_INVALID_OPTION if `msgpackCodec` can't encode it */
  write(record: unknown): void {
    this.#reserve(LENGTH_BYTES + HEADER_BYTES)
    const start = this.#at
    this.#at += LENGTH_BYTES
    if (Array.isArray(record) && record.length <= MAX_INLINE_FIELDS) this.#list(record)
    else this.#append(msgpackCodec.encode(record))
    this.#view.setUint32(start, this.#at - start - LENGTH_BYTES)
  }

  /** Returns the records written so far, and begins a new chunk. */
  take(): Uint8Array {
    const chunk = this.#bytes.subarray(0, this.#at)
    this.#bytes = new Uint8Array(0)
    this.#at = 0
    return chunk
  }

  #list(fields: readonly unknown[]): void {
    if (fields.length < 16) this.#byte(0x90 | fields.length)
    else this.#uint16(0xdc, fields.length)
    for (const field of fields) {
      this.#reserve(HEADER_BYTES + MAX_INLINE_CHARACTERS)
      if (!this.#scalar(field)) this.#append(msgpackCodec.encode(field))
    }
  }

  /** Writes a scalar field directly. Returns false, and writes nothing, if the field needs `msgpackCodec`. */
  #scalar(field: unknown): boolean {
    if (typeof field === 'number') return this.#number(field)
    if (typeof field === 'string') return this.#text(field)
    if (field === null) this.#byte(0xc0)
    else if (typeof field === 'boolean') this.#byte(field ? 0xc3 : 0xc2)
    else if (isBytes(field) && field.length <= 0xffff) {
      if (field.length > 0xff) this.#uint16(0xc5, field.length)
      else this.#uint8(0xc4, field.length)
      this.#append(field)
    } else return false
    return true
  }

  #number(number: number): boolean {
    if (!(number > 0 || Object.is(number, 0))) return false
    if (number >>> 0 !== number) {
      this.#byte(0xcb)
      this.#view.setFloat64(this.#at, number)
      this.#at += 8
    } else if (number > 0xffff) {
      this.#byte(0xce)
      this.#view.setUint32(this.#at, number)
      this.#at += 4
    } else if (number > 0xff) this.#uint16(0xcd, number)
    else if (number > 0x7f) this.#uint8(0xcc, number)
    else this.#byte(number)
    return true
  }

  #text(text: string): boolean {
    const { length } = text
    if (length > MAX_INLINE_CHARACTERS) return false
    const bytes = this.#bytes
    const start = this.#at + 1
    for (let at = 0; at < length; at++) {
      const code = text.charCodeAt(at)
      if (code > 0x7f) return false
      bytes[start + at] = code
    }
    this.#byte(0xa0 | length)
    this.#at += length
    return true
  }

  #byte(byte: number): void {
    this.#bytes[this.#at++] = byte
  }

  #uint8(tag: number, number: number): void {
    this.#byte(tag)
    this.#byte(number)
  }

  #uint16(tag: number, number: number): void {
    this.#byte(tag)
    this.#view.setUint16(this.#at, number)
    this.#at += 2
  }

  #append(bytes: Uint8Array): void {
    if (bytes.length === 0) return
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#at)
    this.#at += bytes.length
  }

  #reserve(bytes: number): void {
    const needed = this.#at + bytes
    if (needed <= this.#bytes.length) return
    const grown = new Uint8Array(Math.max(this.#capacity, Math.ceil(needed * 1.25)))
    grown.set(this.#bytes.subarray(0, this.#at))
    this.#bytes = grown
    this.#view = new DataView(grown.buffer)
  }
}
