// The records of overlays (see `catalog.ts`). Unlike an ordinary record, an overlay's record can be a deletion, expire,
// or keep its value in chunks.
//   kind (1 byte), expiry (binary64), then the value, or else id (binary64), size (4) and the size of a chunk (4)
import { createHash } from 'node:crypto'
import { buildWide } from '../../base/process-wide.js'
import { type Coder, copyFor } from '../encodings.js'
import { fingerprint } from '../write-command.js'
import type { Catalog, Overlay } from './catalog.js'
import { BareValue, corruptionError, isSealed, type Sealed, valueOf } from './records.js'
import { chunkKey } from './system-keys.js'

const DELETED = 0
const INLINE = 1
const CHUNKED = 2
const HEADER_BYTES = 9

/** Where the chunks of a value are. */
export interface Chunks {
  /** The index of the entry or upload that wrote the chunks. */
  readonly id: number
  readonly sizeBytes: number
  readonly chunkBytes: number
}

export interface ExtendedRecord {
  /** As in `Details`. */
  readonly expiry: number
  /** Null for a deletion. */
  readonly content: Buffer | Chunks | null
}

/** A value that was read from an overlay. */
class OwnExtendedValue {
  readonly record: ExtendedRecord
  /** The value. If it has chunks, nothing else refers to this memory. */
  readonly bytes: Buffer

  constructor(record: ExtendedRecord, bytes: Buffer) {
    this.record = record
    this.bytes = bytes
  }

  get length(): number {
    return this.bytes.length
  }
}

export type ExtendedValue = OwnExtendedValue
/** All copies of the library use one class, so that `instanceof` works on the values of another copy's state. */
export const ExtendedValue: typeof OwnExtendedValue = buildWide('extended-value', () => OwnExtendedValue)

/** A key's value, as a read returns it. */
export type Value = Sealed | ExtendedValue
/** A key's value before its chunks are read; undefined if the key has none. */
export type Found = Sealed | ExtendedRecord | undefined

/** Returns a value's bytes, which must not be modified. */
export function bytesOf(value: Value): Buffer {
  return value instanceof ExtendedValue ? value.bytes : valueOf(value)
}

/** Returns a value's bytes for the application to keep, as `copyFor` does. Call it once for each read. */
export function ownedBytesOf(encoding: Coder<unknown> | null, value: Value): Buffer {
  const isOwned = value instanceof BareValue || (value instanceof ExtendedValue && isChunks(value.record.content))
  return isOwned ? bytesOf(value) : copyFor(encoding, bytesOf(value))
}

export function isChunks(content: ExtendedRecord['content']): content is Chunks {
  return content !== null && !Buffer.isBuffer(content)
}

export function encodeRecord({ expiry, content }: ExtendedRecord): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES + (isChunks(content) ? 16 : 0))
  const at = header.writeDoubleBE(expiry, 1)
  header[0] = content === null ? DELETED : isChunks(content) ? CHUNKED : INLINE
  if (!isChunks(content)) return content === null ? header : Buffer.concat([header, content])
  header.writeUInt32BE(
    content.chunkBytes,
    header.writeUInt32BE(content.sizeBytes, header.writeDoubleBE(content.id, at)),
  )
  return header
}

/** Decodes a record, and turns its time to live into a log time. @param at - when that time to live began */
export function decodeRecord(sealed: Sealed, at: number): ExtendedRecord {
  const bytes = valueOf(sealed)
  const expiry = absoluteExpiry(bytes.readDoubleBE(1), at)
  const body = bytes.subarray(HEADER_BYTES)
  if (bytes[0] !== CHUNKED) return { expiry, content: bytes[0] === INLINE ? body : null }
  const content = { id: body.readDoubleBE(0), sizeBytes: body.readUInt32BE(8), chunkBytes: body.readUInt32BE(12) }
  return { expiry, content }
}

export function absoluteExpiry(expiry: number, at: number): number {
  return expiry > 0 ? -Math.ceil(at + expiry) : expiry
}

/** Decodes the record that an overlay has for a key; undefined if it is a deletion or has expired. */
export function liveRecord(sealed: Sealed, { at }: Overlay, { header }: Catalog): ExtendedRecord | undefined {
  const record = decodeRecord(sealed, at)
  const hasExpired = record.expiry !== 0 && -record.expiry <= (header?.now ?? 0)
  return record.content === null || hasExpired ? undefined : record
}

/** Looks a key up in its overlays, and then among the ordinary records. */
export function find(key: string, catalog: Catalog, read: (key: string) => Sealed | undefined): Found {
  for (const overlay of catalog.overlaysOf(key)) {
    const sealed = read(overlay.prefix + key)
    if (sealed !== undefined) return liveRecord(sealed, overlay, catalog)
  }
  return read(key)
}

export function chunkKeysOf(key: string, { content }: ExtendedRecord): readonly string[] {
  if (!isChunks(content)) return []
  const { id, sizeBytes, chunkBytes } = content
  return Array.from({ length: Math.ceil(sizeBytes / chunkBytes) }, (_, at) => chunkKey(key, id, at * chunkBytes))
}

/**
 * Reassembles a value from its chunks. The generator yields the key of each chunk, and must be given that chunk.
 * @throws LevelError
 */
export function* assemble(key: string, found: Found): Generator<string, Value | undefined, Sealed | undefined> {
  if (found === undefined || isSealed(found)) return found
  const { content } = found
  if (!isChunks(content)) return new ExtendedValue(found, content as Buffer)
  const bytes = Buffer.allocUnsafeSlow(content.sizeBytes)
  let at = 0
  for (const each of chunkKeysOf(key, found)) {
    const chunk = yield each
    if (chunk === undefined) throw corruptionError()
    at += valueOf(chunk).copy(bytes, at)
  }
  if (at !== bytes.length) throw corruptionError()
  return new ExtendedValue(found, bytes)
}

/** Reads a key's value synchronously, through a function that reads single records. */
export function readValue(key: string, catalog: Catalog, read: (key: string) => Sealed | undefined): Value | undefined {
  if (catalog.isPlain) return read(key)
  const assembly = assemble(key, find(key, catalog, read))
  for (let step = assembly.next(); ; step = assembly.next(read(step.value))) if (step.done === true) return step.value
}

/**
 * Returns what a conditional write compares. For a key that expires or has chunks, that is its record: renewing the
 * expiry then counts as a change, and a large value needn't be read.
 */
export function fingerprintOf(given: Found | Value): Buffer | null {
  const found = given instanceof ExtendedValue ? given.record : given
  if (found === undefined || isSealed(found)) return fingerprint(found && valueOf(found))
  if (found.expiry === 0 && Buffer.isBuffer(found.content)) return fingerprint(found.content)
  // One byte longer than any other fingerprint.
  return Buffer.concat([createHash('sha256').update(encodeRecord(found)).digest(), Buffer.of(0)])
}
