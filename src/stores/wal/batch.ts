// The format of one write in a segment: a header, metadata and entries. The CRC covers all of it and is seeded with the
// CRC of the segment header, so that stale bytes in a recycled file are never mistaken for a batch. A batch is valid as
// a whole or not at all. Entries use the wire format (codec/entries-field.ts).
//
// One checksum is enough, because a batch is always read whole. Padding it to sectors would protect against disks
// without powersafe overwrite, but the smallest write would take 4,096 bytes.
import { ByteReader } from '../../codec/binary.js'
import { crc32 } from '../../codec/crc32.js'
import { entryOverheadBytes, readEntry, writeEntry } from '../../codec/entries-field.js'
import { putInteger, putUint32 } from '../../codec/integers.js'
import type { LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'

/**
 * Size of a batch header: segment mark (4 bytes), content length (4), batch number (8), metadata length (4), CRC-32
 * (4).
 */
export const BATCH_HEADER_BYTES = 24
const METADATA_SIZE_OFFSET = 16
const CRC_OFFSET = 20
const HALF = 0x1_0000_0000
/** Maximum size of the metadata and entries in one batch. Node can read or write less than 2 GiB per call. */
const MAX_CONTENT_BYTES = 1024 * 1024 * 1024
/**
 * Maximum size of the encode buffer that is reused. It holds the largest batch that a node on TCP writes, because the
 * page faults of a new buffer take longer than the copy.
 */
const KEPT_BUFFER_BYTES = 18 * 1024 * 1024

/** A validated batch and its position in the segment. */
export interface Batch {
  readonly number: number
  /** The encoded metadata, as a view into the read buffer. */
  readonly metadata: Uint8Array
  /** The encoded entries, as a view into the read buffer. */
  readonly entries: Uint8Array
  /** Offset of the batch in the segment. */
  readonly offset: number
  readonly endOffset: number
}

/** A batch before it is encoded. */
export interface Draft {
  readonly metadata: Uint8Array
  readonly entries: readonly LogEntry[]
  /** Exact size of the encoded batch. */
  readonly sizeBytes: number
}

/** Creates a draft batch. Throws RAFT_TOO_LARGE if it would be too large to read back at startup. */
export function draftOf(metadata: Uint8Array, entries: readonly LogEntry[]): Draft {
  let contentBytes = metadata.byteLength
  for (const { data } of entries) contentBytes += entryOverheadBytes + data.length
  if (contentBytes <= MAX_CONTENT_BYTES) return { metadata, entries, sizeBytes: BATCH_HEADER_BYTES + contentBytes }
  const text = `A write of ${contentBytes} bytes was refused and nothing was stored`
  throw new RaftError('RAFT_TOO_LARGE', `${text}: write at most ${MAX_CONTENT_BYTES} at once.`)
}

/** Encodes batches into a reused buffer. Each batch must be written before the next is encoded. */
export class BatchEncoder {
  #buffer = new Uint8Array(1024)

  /**
   * Encodes a batch, except for the fields that `stampBatch` fills in. The result is valid until the next call. Throws
   * RAFT_INVARIANT for an invalid value.
   */
  encode({ metadata, entries, sizeBytes }: Draft): Uint8Array<ArrayBuffer> {
    const writer = { bytes: this.#bufferFor(sizeBytes), offset: BATCH_HEADER_BYTES + metadata.length }
    putUint32(writer.bytes, 4, sizeBytes - BATCH_HEADER_BYTES)
    putUint32(writer.bytes, METADATA_SIZE_OFFSET, metadata.length)
    if (metadata.length > 0) writer.bytes.set(metadata, BATCH_HEADER_BYTES)
    for (const entry of entries) writeEntry(writer, entry)
    return writer.bytes.subarray(0, writer.offset)
  }

  #bufferFor(sizeBytes: number): Uint8Array<ArrayBuffer> {
    if (sizeBytes <= this.#buffer.byteLength) return this.#buffer
    const buffer = new Uint8Array(Math.max(sizeBytes, Math.min(2 * this.#buffer.byteLength, KEPT_BUFFER_BYTES)))
    if (buffer.byteLength <= KEPT_BUFFER_BYTES) this.#buffer = buffer
    return buffer
  }
}

/** Fills in the segment mark, batch number and CRC of an encoded batch. */
export function stampBatch(batch: Uint8Array<ArrayBuffer>, { mark, number }: { mark: number; number: number }): void {
  putUint32(batch, 0, mark)
  putInteger(batch, 8, number)
  putUint32(batch, CRC_OFFSET, batchCrc(batch, mark))
}

/**
 * Returns the size of the batch at the start of `bytes`, or 0 if they don't start with a batch header of this segment.
 */
export function sizeOfBatch(bytes: Uint8Array, mark: number): number {
  if (bytes.byteLength < BATCH_HEADER_BYTES) return 0
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return view.getUint32(0) === mark ? BATCH_HEADER_BYTES + view.getUint32(4) : 0
}

/**
 * Parses the batch at position `at` of `bytes`, which start at `offset` in the segment. Returns null if it is
 * incomplete or invalid.
 */
export function readBatch(
  bytes: Uint8Array,
  at: number,
  { mark, offset }: { mark: number; offset: number },
): Batch | null {
  const rest = bytes.subarray(at)
  const sizeBytes = sizeOfBatch(rest, mark)
  if (sizeBytes === 0 || sizeBytes > rest.byteLength) return null
  const batch = rest.subarray(0, sizeBytes)
  const view = new DataView(batch.buffer, batch.byteOffset, sizeBytes)
  if (view.getUint32(CRC_OFFSET) !== batchCrc(batch, mark)) return null
  const number = view.getUint32(8) * HALF + view.getUint32(12)
  if (!Number.isSafeInteger(number)) return null
  const entriesAt = BATCH_HEADER_BYTES + view.getUint32(METADATA_SIZE_OFFSET)
  return {
    number,
    metadata: batch.subarray(BATCH_HEADER_BYTES, entriesAt),
    entries: batch.subarray(entriesAt),
    offset: offset + at,
    endOffset: offset + at + sizeBytes,
  }
}

/** The range of entries to decode from a batch. */
interface Wanted {
  readonly first: LogIndex
  readonly last: LogIndex
  /**
   * Limit on the total payload, in bytes. Decoding stops one or two entries past the limit, so that the caller can tell
   * that the limit was reached.
   */
  readonly maxBytes: number
}

/** Decodes all entries of a batch, or only the wanted ones, into new memory. Throws RAFT_CORRUPTION. */
export function entriesOf({ entries }: Batch, wanted?: Wanted): LogEntry[] {
  const reader = new ByteReader(wanted === undefined ? entries : partOf(entries, wanted), 'A batch of entries')
  const found: LogEntry[] = []
  while (reader.remaining > 0) found.push(readEntry(reader))
  return found
}

/**
 * Returns the bytes of the wanted entries. Skips the others, so that reading a large batch in several parts doesn't
 * decode all of it each time.
 */
function partOf(entries: Uint8Array, { first, last, maxBytes }: Wanted): Uint8Array {
  if (entries.byteLength < entryOverheadBytes) return entries
  const view = new DataView(entries.buffer, entries.byteOffset, entries.byteLength)
  let index = firstIndexIn(view)
  let from = 0
  let to = 0
  let bytes = 0
  const hasEnough = () => bytes > maxBytes && index > first + 1
  for (; index <= last && !hasEnough() && to + entryOverheadBytes <= entries.byteLength; index++) {
    const entryBytes = entryBytesAt(view, to)
    to += entryBytes
    if (index < first) from = to
    else bytes += entryBytes - entryOverheadBytes
  }
  return entries.subarray(from, to)
}

/** Returns the first and last index in a batch without decoding its entries, or null if it has none. */
export function indexesOf({ entries }: Batch): { readonly first: LogIndex; readonly last: LogIndex } | null {
  if (entries.byteLength < entryOverheadBytes) return null
  const view = new DataView(entries.buffer, entries.byteOffset, entries.byteLength)
  const first = firstIndexIn(view)
  let count = 0
  for (let at = 0; at + entryOverheadBytes <= entries.byteLength; count++) at += entryBytesAt(view, at)
  return { first, last: first + count - 1 }
}

function firstIndexIn(entries: DataView): LogIndex {
  return entries.getUint32(0) * HALF + entries.getUint32(4)
}

/** Returns the size of the entry at offset `at`, including its payload. */
function entryBytesAt(entries: DataView, at: number): number {
  return entryOverheadBytes + entries.getUint32(at + entryOverheadBytes - 4)
}

function batchCrc(batch: Uint8Array, mark: number): number {
  return crc32(batch.subarray(BATCH_HEADER_BYTES), crc32(batch.subarray(0, CRC_OFFSET), mark))
}
