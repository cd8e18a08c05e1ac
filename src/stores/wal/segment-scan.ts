// Scans the batches of a segment in order, one chunk of the file at a time, so that neither startup nor a first read
// blocks the event loop for long. Also checks for valid data after the first invalid batch. A torn write, which was
// never acknowledged and is discarded, has none after it; a corrupt acknowledged write does (H81, H123).
import { type Batch, BATCH_HEADER_BYTES, readBatch, sizeOfBatch } from './batch.js'
import type { LogFile } from './log-files.js'
import { SEGMENT_HEADER_BYTES } from './segment-header.js'

/** Bytes per file read; more if a single batch is larger. */
const CHUNK_BYTES = 256 * 1024
/**
 * Read size for scanning a whole segment, in bytes. It is smaller than CHUNK_BYTES, because a scan decodes every batch
 * of a chunk in one event loop turn.
 */
const SCAN_BYTES = 64 * 1024
const SEARCH_BYTES = 1024 * 1024

/** A sliding in-memory window over a segment file, which moves to the requested batch. */
export class BatchWindow {
  readonly #file: LogFile
  readonly #mark: number
  readonly #chunkBytes: number
  #bytes: Uint8Array = new Uint8Array()
  #offset = 0

  constructor(file: LogFile, mark: number, chunkBytes: number = CHUNK_BYTES) {
    this.#file = file
    this.#mark = mark
    this.#chunkBytes = chunkBytes
  }

  /** Returns the batch at `offset` if it is entirely within the window, or null. */
  find(offset: number): Batch | null {
    const at = offset - this.#offset
    if (at < 0 || at >= this.#bytes.byteLength) return null
    return readBatch(this.#bytes, at, { mark: this.#mark, offset: this.#offset })
  }

  /** Reads the batch at `offset`. Resolves to null if there is no valid batch. */
  async batchAt(offset: number): Promise<Batch | null> {
    return this.find(offset) ?? (await this.#move(offset, this.#chunkBytes))
  }

  async #move(offset: number, sizeBytes: number): Promise<Batch | null> {
    this.#bytes = await this.#file.read(offset, sizeBytes)
    this.#offset = offset
    const needed = sizeOfBatch(this.#bytes, this.#mark)
    return needed > sizeBytes ? await this.#move(offset, needed) : this.find(offset)
  }
}

/** Calls `take` for each valid batch starting at offset `from`, for as long as the batch numbers are consecutive. */
export async function eachBatch(
  file: LogFile,
  mark: number,
  take: (batch: Batch) => void,
  from: number = SEGMENT_HEADER_BYTES,
): Promise<void> {
  const window = new BatchWindow(file, mark, SCAN_BYTES)
  let number: number | null = null
  for (let offset = from; ;) {
    // Awaiting each of a hundred thousand small batches would cost more than reading them.
    const batch: Batch | null = window.find(offset) ?? (await window.batchAt(offset))
    if (batch === null || (number !== null && batch.number !== number + 1)) return
    take(batch)
    number = batch.number
    offset = batch.endOffset
  }
}

/**
 * Searches for a valid batch after `offset`, where batch `number` was expected but is invalid. Resolves to null if
 * there is none. Writes never overlap, so a later batch proves that the one at `offset` had been acknowledged.
 */
export async function laterBatch(
  file: LogFile,
  { offset, mark, number }: { readonly offset: number; readonly mark: number; readonly number: number },
): Promise<Batch | null> {
  const beginning = Buffer.alloc(4)
  beginning.writeUInt32BE(mark)
  const window = new BatchWindow(file, mark)
  // The chunks overlap by three bytes, so that every four-byte mark lies entirely within one of them.
  for (let from = offset; from < file.sizeBytes; from += SEARCH_BYTES - 3) {
    const read = await file.read(from, SEARCH_BYTES)
    const bytes = Buffer.from(read.buffer, read.byteOffset, read.byteLength)
    for (let at = bytes.indexOf(beginning); at !== -1; at = bytes.indexOf(beginning, at + 1)) {
      const sizeBytes = Math.max(BATCH_HEADER_BYTES, sizeOfBatch(bytes.subarray(at), mark))
      // Skip a candidate that would extend beyond the end of the file.
      if (from + at + sizeBytes > file.sizeBytes) continue
      const isHere = at + sizeBytes <= bytes.byteLength
      const batch = isHere ? readBatch(bytes, at, { mark, offset: from }) : await window.batchAt(from + at)
      if (batch !== null && batch.number > number) return batch
    }
  }
  return null
}
