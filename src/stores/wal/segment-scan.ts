// Reads the batches of a segment in order, a piece of the file at a time, so that neither a start nor a first read
// blocks the event loop for longer than a piece takes. Also tells whether anything valid follows the first damage: a
// torn write, which was never acknowledged and is cut, has nothing after it; damage to acknowledged writes does (H81,
// H123).
import { type Batch, BATCH_HEADER_BYTES, readBatch, sizeOfBatch } from './batch.js'
import type { LogFile } from './log-files.js'
import { SEGMENT_HEADER_BYTES } from './segment-header.js'

/** Bytes that one read of the file takes; more where a batch is larger. */
const CHUNK_BYTES = 256 * 1024
/** Less, where every batch in it is looked into in one turn. */
const SCAN_BYTES = 64 * 1024
const SEARCH_BYTES = 1024 * 1024

/** A part of the file in memory. It moves to the batch that is asked for. */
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

  /** The batch at `offset`, if it is in memory as a whole. */
  find(offset: number): Batch | null {
    const at = offset - this.#offset
    if (at < 0 || at >= this.#bytes.byteLength) return null
    return readBatch(this.#bytes, at, { mark: this.#mark, offset: this.#offset })
  }

  /** The batch at `offset`; null when there is no valid one. */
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

/** Takes the valid batches from the beginning of the segment on, as far as their numbers rise one by one. */
export async function eachBatch(file: LogFile, mark: number, take: (batch: Batch) => void): Promise<void> {
  const window = new BatchWindow(file, mark, SCAN_BYTES)
  let number: number | null = null
  for (let offset = SEGMENT_HEADER_BYTES; ; ) {
    // Awaiting each of a hundred thousand small batches would cost more than reading them.
    const batch: Batch | null = window.find(offset) ?? (await window.batchAt(offset))
    if (batch === null || (number !== null && batch.number !== number + 1)) return
    take(batch)
    number = batch.number
    offset = batch.endOffset
  }
}

/**
 * A valid batch after `offset`, where batch `number` should be but isn't valid; null when there is none. Only one write
 * is under way at a time, so a later batch proves that the one at `offset` had been acknowledged.
 */
export async function laterBatch(
  file: LogFile,
  { offset, mark, number }: { readonly offset: number; readonly mark: number; readonly number: number },
): Promise<Batch | null> {
  const beginning = Buffer.alloc(4)
  beginning.writeUInt32BE(mark)
  const window = new BatchWindow(file, mark)
  // The pieces overlap by three bytes, so that each beginning is in one of them as a whole.
  for (let from = offset; from < file.sizeBytes; from += SEARCH_BYTES - 3) {
    const read = await file.read(from, SEARCH_BYTES)
    const bytes = Buffer.from(read.buffer, read.byteOffset, read.byteLength)
    for (let at = bytes.indexOf(beginning); at !== -1; at = bytes.indexOf(beginning, at + 1)) {
      const sizeBytes = Math.max(BATCH_HEADER_BYTES, sizeOfBatch(bytes.subarray(at), mark))
      // What doesn't fit into the file can't be a batch, so it isn't read.
      if (from + at + sizeBytes > file.sizeBytes) continue
      const isHere = at + sizeBytes <= bytes.byteLength
      const batch = isHere ? readBatch(bytes, at, { mark, offset: from }) : await window.batchAt(from + at)
      if (batch !== null && batch.number > number) return batch
    }
  }
  return null
}
