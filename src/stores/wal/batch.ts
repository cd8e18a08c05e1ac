// One write in a segment: a header, a note and entries. The CRC covers all of it and is seeded with that of the
// segment's header, so that bytes from an earlier use of the file never pass for a batch. A batch is valid as a whole
// or not at all. Entries are as in messages (codec/entries-field.ts).
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { crc32 } from '../../codec/crc32.js'
import { entryOverheadBytes, readEntry, writeEntry } from '../../codec/entries-field.js'
import type { LogEntry, LogIndex } from '../../core/types.js'
import { RaftError } from '../../errors.js'

/** mark of the segment 4, bytes after the header 4, number 8, bytes of the note 4, CRC-32 4. */
export const BATCH_HEADER_BYTES = 24
const NOTE_SIZE_OFFSET = 16
const CRC_OFFSET = 20
const HALF = 0x1_0000_0000
/** Maximum bytes of note and entries in one batch. Node reads and writes less than 2 GiB at once. */
const MAX_CONTENT_BYTES = 1024 * 1024 * 1024
/** A buffer that one large batch needed isn't kept for the small ones that follow. */
const KEPT_BUFFER_BYTES = 4 * 1024 * 1024

/** A valid batch and its place. */
export interface Batch {
  readonly number: number
  /** A view. */
  readonly note: Uint8Array
  /** A view of all entries. */
  readonly entries: Uint8Array
  /** Where it begins in the segment. */
  readonly offset: number
  readonly endOffset: number
}

/** A batch before it is encoded. */
export interface Draft {
  readonly note: Uint8Array
  readonly entries: readonly LogEntry[]
  /** Exactly what it takes in a segment. */
  readonly sizeBytes: number
}

/** Throws RAFT_TOO_LARGE for more than a start could read. */
export function draftOf(note: Uint8Array, entries: readonly LogEntry[]): Draft {
  let contentBytes = note.byteLength
  for (const { data } of entries) contentBytes += entryOverheadBytes + data.length
  if (contentBytes <= MAX_CONTENT_BYTES) return { note, entries, sizeBytes: BATCH_HEADER_BYTES + contentBytes }
  const text = `A write of ${contentBytes} bytes was refused and nothing was stored`
  throw new RaftError('RAFT_TOO_LARGE', `${text}: write at most ${MAX_CONTENT_BYTES} at once.`)
}

/** Encodes one batch after the other into the same memory: each is written before the next one is encoded. */
export class BatchEncoder {
  #buffer = new Uint8Array(1024)

  /**
   * Encodes everything but what `placeBatch` fills in. Valid until the next call. Throws RAFT_INVARIANT for a value
   * that can't be stored.
   */
  encode({ note, entries, sizeBytes }: Draft): Uint8Array<ArrayBuffer> {
    const writer = new ByteWriter(this.#room(sizeBytes), 4)
    writer.uint32(sizeBytes - BATCH_HEADER_BYTES)
    writer.offset = NOTE_SIZE_OFFSET
    writer.uint32(note.byteLength)
    writer.offset = BATCH_HEADER_BYTES
    writer.raw(note)
    for (const entry of entries) writeEntry(writer, entry)
    return writer.bytes.subarray(0, writer.offset)
  }

  #room(sizeBytes: number): Uint8Array<ArrayBuffer> {
    if (sizeBytes <= this.#buffer.byteLength) return this.#buffer
    const buffer = new Uint8Array(Math.max(sizeBytes, Math.min(2 * this.#buffer.byteLength, KEPT_BUFFER_BYTES)))
    if (buffer.byteLength <= KEPT_BUFFER_BYTES) this.#buffer = buffer
    return buffer
  }
}

/** Gives an encoded batch its segment and its number. */
export function placeBatch(batch: Uint8Array<ArrayBuffer>, { mark, number }: { mark: number; number: number }): void {
  const writer = new ByteWriter(batch, 0)
  writer.uint32(mark)
  writer.offset = 8
  writer.integer(number)
  writer.offset = CRC_OFFSET
  writer.uint32(batchCrc(batch, mark))
}

/** The size of the batch whose header `bytes` begin with; 0 when they don't begin with one of this segment. */
export function sizeOfBatch(bytes: Uint8Array, mark: number): number {
  if (bytes.byteLength < BATCH_HEADER_BYTES) return 0
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return view.getUint32(0) === mark ? BATCH_HEADER_BYTES + view.getUint32(4) : 0
}

/** The batch at `at` of `bytes`, which begin at `offset` of the segment; null when it is incomplete or invalid. */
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
  const entriesAt = BATCH_HEADER_BYTES + view.getUint32(NOTE_SIZE_OFFSET)
  return {
    number,
    note: batch.subarray(BATCH_HEADER_BYTES, entriesAt),
    entries: batch.subarray(entriesAt),
    offset: offset + at,
    endOffset: offset + at + sizeBytes,
  }
}

/** Which entries of a batch are asked for. */
interface Wanted {
  readonly first: LogIndex
  readonly last: LogIndex
  /** Payload. One entry more is given, or two, so that a reader sees that it has enough. */
  readonly maxBytes: number
}

/** The entries of a batch, all or those that are asked for, in their own memory. Throws RAFT_CORRUPTION. */
export function entriesOf({ entries }: Batch, wanted?: Wanted): LogEntry[] {
  const reader = new ByteReader(wanted === undefined ? entries : partOf(entries, wanted), 'A batch of entries')
  const found: LogEntry[] = []
  while (reader.remaining > 0) found.push(readEntry(reader))
  return found
}

/**
 * Where those entries are. Skips the others, so that a reader that takes a large batch piece by piece doesn't decode
 * all of it for each.
 */
function partOf(entries: Uint8Array, { first, last, maxBytes }: Wanted): Uint8Array {
  if (entries.byteLength < entryOverheadBytes) return entries
  const view = new DataView(entries.buffer, entries.byteOffset, entries.byteLength)
  let index = firstIndexIn(view)
  let [from, to, bytes] = [0, 0, 0]
  const hasEnough = () => bytes > maxBytes && index > first + 1
  for (; index <= last && !hasEnough() && to + entryOverheadBytes <= entries.byteLength; index++) {
    const entryBytes = entryBytesAt(view, to)
    to += entryBytes
    if (index < first) from = to
    else bytes += entryBytes - entryOverheadBytes
  }
  return entries.subarray(from, to)
}

/** The first and the last index in a batch; null for one without entries. Looks at no more than that. */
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

/** Of the entry that begins at `at`, with its payload. */
function entryBytesAt(entries: DataView, at: number): number {
  return entryOverheadBytes + entries.getUint32(at + entryOverheadBytes - 4)
}

function batchCrc(batch: Uint8Array, mark: number): number {
  return crc32(batch.subarray(BATCH_HEADER_BYTES), crc32(batch.subarray(0, CRC_OFFSET), mark))
}
