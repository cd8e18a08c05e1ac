// Format of a store's small records: a version byte, fields in a fixed order, and a CRC-32 over the key and the
// content, so that a record under the wrong key counts as corrupt (H82). Also encodes the two records that every store
// has, hard state and identity. The store decides where records go. Sources: H88, H89, H104.
import { crc32 } from '../../codec/crc32.js'
import type { HardState } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'

const RECORD_VERSION = 1
const CRC_BYTES = 4
const HALF = 0x1_0000_0000
/** Maximum length of a string in a record, in bytes of UTF-8. */
const MAX_TEXT_BYTES = 0xffff
const ENCODER = new TextEncoder()
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

/** Builds the error for a record that fails validation. Supplied by the store, which knows the record's location. */
export type RecordErrorFactory = (reason: string) => Error

export function writeHardState(writer: RecordWriter, { currentTerm, votedFor }: HardState): RecordWriter {
  return writer.count(currentTerm).optionalText(votedFor)
}

export function readHardState(reader: RecordReader): HardState {
  return { currentTerm: reader.count(), votedFor: reader.optionalText() }
}

/** Writes the identity. A record is written even for a null identity, so that a lost record can be detected (H88). */
export function writeIdentity(writer: RecordWriter, identity: StoreIdentity | null): RecordWriter {
  writer.flag(identity !== null)
  if (identity === null) return writer
  return writer
    .text(identity.clusterId)
    .text(identity.nonce)
    .text(identity.storeId)
    .count(identity.bootCount)
    .real(identity.leasePromiseMs)
    .optionalText(identity.bootstrapDigest ?? null)
    .optionalText(identity.nodeId ?? null)
}

export function readIdentity(reader: RecordReader): StoreIdentity | null {
  if (!reader.flag()) return null
  const identity = { clusterId: reader.text(), nonce: reader.text(), storeId: reader.text() }
  const counters = { bootCount: reader.count(), leasePromiseMs: reader.real() }
  const bootstrapDigest = reader.optionalText()
  const nodeId = reader.optionalText()
  return {
    ...identity,
    ...counters,
    ...(bootstrapDigest === null ? {} : { bootstrapDigest }),
    ...(nodeId === null ? {} : { nodeId }),
  }
}

/** Collects the fields of one record. Throws RAFT_INVARIANT for a value that can't be stored. */
export class RecordWriter {
  readonly #parts: Uint8Array[] = [Uint8Array.of(RECORD_VERSION)]

  count(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0) throw unstorable(`${value} is not a whole number from 0 to 2^53 - 1`)
    this.#add(4).writeUInt32BE(Math.floor(value / HALF))
    this.#add(4).writeUInt32BE(value % HALF)
    return this
  }

  real(value: number): this {
    if (!Number.isFinite(value)) throw unstorable(`${value} is not a finite number`)
    this.#add(8).writeDoubleBE(value)
    return this
  }

  flag(value: boolean): this {
    this.#parts.push(Uint8Array.of(value ? 1 : 0))
    return this
  }

  text(value: string): this {
    const bytes = ENCODER.encode(value)
    if (bytes.byteLength > MAX_TEXT_BYTES) throw unstorable(`a string has ${bytes.byteLength} bytes`)
    // A lone surrogate would not survive the round trip (H104).
    if (DECODER.decode(bytes) !== value) throw unstorable('a string is not well-formed Unicode')
    this.#add(2).writeUInt16BE(bytes.byteLength)
    this.#parts.push(bytes)
    return this
  }

  optionalText(value: string | null): this {
    this.flag(value !== null)
    return value === null ? this : this.text(value)
  }

  bytes(value: Uint8Array): this {
    this.#add(4).writeUInt32BE(value.byteLength)
    this.#parts.push(value)
    return this
  }

  /** Appends the CRC and returns the finished record, which is valid only under `key`. */
  seal(key: Uint8Array): Uint8Array {
    const record = Buffer.concat([...this.#parts, Buffer.alloc(CRC_BYTES)])
    record.writeUInt32BE(crc32(record.subarray(0, -CRC_BYTES), crc32(key)), record.length - CRC_BYTES)
    return record
  }

  #add(sizeBytes: number): Buffer {
    const part = Buffer.alloc(sizeBytes)
    this.#parts.push(part)
    return part
  }
}

/** Reads the fields of one record in the order in which they were written. */
export class RecordReader {
  readonly #body: Uint8Array
  readonly #view: DataView
  readonly #damage: RecordErrorFactory
  #offset = 1

  constructor(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory) {
    this.#damage = damage
    if (record.byteLength < 1 + CRC_BYTES) throw damage(`it has only ${record.byteLength} bytes`)
    this.#body = record.subarray(0, record.byteLength - CRC_BYTES)
    this.#view = new DataView(record.buffer, record.byteOffset, this.#body.byteLength)
    const stored = new DataView(record.buffer, record.byteOffset + this.#body.byteLength, CRC_BYTES).getUint32(0)
    if (stored !== crc32(this.#body, crc32(key))) throw damage('its CRC does not match its key and content')
    if (this.#body[0] !== RECORD_VERSION) throw damage(`its record version is ${this.#body[0]}, not ${RECORD_VERSION}`)
  }

  /** Reads the body with `read` and checks that no bytes remain. */
  finish<T>(read: (reader: this) => T): T {
    const value = read(this)
    const rest = this.#body.byteLength - this.#offset
    if (rest > 0) throw this.#damage(`${rest} bytes follow its content`)
    return value
  }

  count(): number {
    const at = this.#take(8)
    const value = this.#view.getUint32(at) * HALF + this.#view.getUint32(at + 4)
    if (!Number.isSafeInteger(value)) throw this.#damage(`its number ${value} is not below 2^53`)
    return value
  }

  /**
   * Reads an item count and checks that this many items of at least `itemBytes` fit, so that a corrupt count can't
   * cause a large allocation (H91).
   */
  items(itemBytes: number): number {
    const count = this.count()
    if (count * itemBytes > this.#body.byteLength - this.#offset) throw this.#damage(`it claims ${count} items`)
    return count
  }

  real(): number {
    const value = this.#view.getFloat64(this.#take(8))
    if (!Number.isFinite(value)) throw this.#damage(`its number ${value} is not finite`)
    return value
  }

  flag(): boolean {
    return this.#view.getUint8(this.#take(1)) === 1
  }

  text(): string {
    const length = this.#view.getUint16(this.#take(2))
    const at = this.#take(length)
    return DECODER.decode(this.#body.subarray(at, at + length))
  }

  optionalText(): string | null {
    return this.flag() ? this.text() : null
  }

  /** Reads a length-prefixed byte array, as a view into the record. */
  bytes(): Uint8Array {
    const length = this.#view.getUint32(this.#take(4))
    const at = this.#take(length)
    return this.#body.subarray(at, at + length)
  }

  #take(bytes: number): number {
    const at = this.#offset
    if (at + bytes > this.#body.byteLength) throw this.#damage('it ends too early')
    this.#offset += bytes
    return at
  }
}

function unstorable(what: string): RaftError {
  return new RaftError('RAFT_INVARIANT', `The log write was refused and nothing was stored: ${what}.`)
}
