// Presents the segments as one stream of batches. Tracks the write position, the next segment, and the files that can
// be recycled. Durable writes are fastest in a preallocated file, so the next segment is prepared while the current one
// fills. Doesn't interpret the content of batches.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { LogPosition } from '../../interfaces/log-store.js'
import { compactionHeadroomBytes, defaultReserveBytes, MIN_COMPACTION_BYTES } from '../../base/volume-shares.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'
import { hasCode } from '../../base/values.js'
import { isExhaustion } from '../files/exhaustion.js'
import { BATCH_HEADER_BYTES, BatchEncoder, type Draft, draftOf, stampBatch } from './batch.js'
import type { SizedFile, WatchedFile, WatchedFiles } from './log-files.js'
import { ReadingFiles } from './reading-files.js'
import type { Piece } from './log-state.js'
import { encodeMetadata } from './batch-metadata.js'
import { HighWaterMarkFile } from './high-water-mark.js'
import { EntryCollector, Segment } from './segment.js'
import { makeSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-header.js'

/** Temporary name of a segment being preallocated. Recovery removes a file left under this name. */
export const UNFINISHED = 'unfinished'
const SEAL_METADATA = encodeMetadata({ isSealed: true })
/** Maximum number of free files kept for recycling, since one compaction may free several. Any others are removed. */
const MAX_SPARES = 8
/** Near the reserve, a new segment takes about the free space divided by this, in whole pages. */
const SMALL_SEGMENT_DIVISOR = 32
/** A segment takes at most this share of the default reserve, or allocating one could take a snapshot's space. */
const SEGMENT_SHARE = 1 / 8
const PAGE_BYTES = 4096

/** Returns whether a batch is a seal, which only marks that the log continues in the next segment. */
export function isSeal(batch: Uint8Array): boolean {
  const metadata = batch.subarray(BATCH_HEADER_BYTES)
  return metadata.byteLength === SEAL_METADATA.byteLength && metadata.every((byte, at) => byte === SEAL_METADATA[at])
}

/** Returns the file name of a segment. */
export function segmentName(segment: number): string {
  return `${String(segment).padStart(10, '0')}.wal`
}

/** Returns the segment number in a file name, or null for any other file. */
export function segmentNumber(name: string): number | null {
  return /^\d{10,16}\.wal$/.test(name) ? Number.parseInt(name, 10) : null
}

/** The position after the last batch. */
export interface JournalEnd {
  readonly segment: Segment
  readonly offset: number
  readonly batchNumber: number
  /** Whether the segment is sealed and accepts no more batches. */
  readonly isSealed: boolean
}

interface JournalOptions {
  readonly files: WatchedFiles
  /** Size of a new segment, bytes. A segment is larger if its first batch needs it. */
  readonly segmentBytes: number
  readonly seed: number
  /** The segments that contain data, keyed by number. */
  readonly segments: Map<number, Segment>
  /** The position after the last batch; null for a new log. */
  readonly end: JournalEnd | null
  /** Files that are free for reuse. */
  readonly spares: readonly Spare[]
}

/** A segment file whose content is no longer needed, and which can be recycled. */
export type Spare = SizedFile

interface Ready {
  readonly segment: Segment
  readonly file: WatchedFile
}

/** Where a batch was written. */
export interface BatchPosition {
  readonly segment: Segment
  readonly offset: number
}

export class Journal {
  readonly #readingFiles: ReadingFiles
  readonly #options: JournalOptions
  readonly #encoder = new BatchEncoder()
  readonly #markFile: HighWaterMarkFile
  /**
   * The seal batch, which ends every segment but the newest and marks that the log continues in the next one. Every
   * segment reserves space for it.
   */
  readonly #seal = new BatchEncoder().encode(draftOf(SEAL_METADATA, []))
  /** Size of a whole segment on this volume. Only files of this size are recycled. */
  #segmentBytes: number
  #spares: readonly Spare[]
  #end: JournalEnd | null
  #file: WatchedFile | null = null
  /** The newest segment that is known to have been replaced by a copy. */
  #replaced: Segment | null = null
  #next: Promise<Ready> | null = null

  constructor(options: JournalOptions) {
    this.#options = options
    this.#readingFiles = new ReadingFiles(options.files)
    this.#markFile = new HighWaterMarkFile(options.files)
    this.#segmentBytes = options.segmentBytes
    this.#end = options.end
    this.#spares = options.spares
  }

  /** Number of the current segment, which receives the next batch if it fits. */
  get segment(): number {
    return this.#end?.segment.header.segment ?? 0
  }

  /** Total size of the segment and spare files in bytes, excluding a segment being prepared. */
  get sizeBytes(): number {
    let sum = 0
    for (const { sizeBytes } of this.#options.segments.values()) sum += sizeBytes
    for (const { sizeBytes } of this.#spares) sum += sizeBytes
    return sum
  }

  /**
   * Encodes the next batch, which must be appended before another is encoded. Throws RAFT_INVARIANT for an invalid
   * value.
   */
  encode(draft: Draft): Uint8Array<ArrayBuffer> {
    return this.#encoder.encode(draft)
  }

  /** Returns whether a batch of `sizeBytes` fits in the current segment. */
  fits(sizeBytes: number): boolean {
    if (this.#end === null || this.#end.isSealed) return false
    return this.#end.offset + sizeBytes + this.#seal.byteLength <= this.#end.segment.sizeBytes
  }

  /**
   * Rolls over to `segment + 1`, with space for a batch of `sizeBytes`. The first batch there must carry a checkpoint.
   */
  async advance(sizeBytes: number): Promise<void> {
    const next = await this.takeNext(SEGMENT_HEADER_BYTES + sizeBytes + this.#seal.byteLength)
    // Only the open file can show that it was replaced.
    if (this.#file?.isReplaced !== undefined) await this.#checkReplaced()
    // Seal only after the next segment's name is durable, so that a seal without a next segment always means data loss.
    if (this.#end !== null && !this.#end.isSealed) await this.append(this.#seal)
    await this.#file?.close()
    this.#file = next.file
    this.#next = null
    this.#options.segments.set(next.segment.header.segment, next.segment)
    const batchNumber = this.#end?.batchNumber ?? 0
    this.#end = { segment: next.segment, offset: SEGMENT_HEADER_BYTES, batchNumber, isSealed: false }
  }

  /** Resolves to the name of a segment, from number `first` on, that another program has destroyed; null if none. */
  async lostSegment(first: number): Promise<string | null> {
    const { files, segments } = this.#options
    await this.#checkReplaced()
    for (const [number, segment] of segments) {
      if (number >= first && (segment === this.#replaced || (await files.isLost?.(segment)))) return segment.name
    }
    return null
  }

  /** Checks the current segment. The space that it reserves for its seal is free until then. */
  async #checkReplaced(): Promise<void> {
    const end = this.#end
    if (end === null || end.isSealed || end.segment === this.#replaced) return
    if (await this.#file?.isReplaced?.(end.offset)) this.#replaced = end.segment
  }

  /** Appends one batch and resolves once it is durable. */
  async append(batch: Uint8Array<ArrayBuffer>): Promise<BatchPosition> {
    const end = this.#end
    if (end === null) throw new Error('a new log has no segment yet')
    const { segment, offset } = end
    this.#file ??= await this.#options.files.open(segment.name)
    const number = end.batchNumber + 1
    stampBatch(batch, { mark: segment.header.mark, number })
    await this.#file.write(offset, batch)
    this.#end = { segment, offset: offset + batch.byteLength, batchNumber: number, isSealed: batch === this.#seal }
    // Start preparing the next segment once this one is half full. A seal batch, which closes the segment, is written
    // only after the next one exists.
    if (batch !== this.#seal && this.#end.offset * 2 > segment.sizeBytes) this.#prepareNext()
    return { segment, offset }
  }

  /** Records the high-water mark outside the segments, so that startup can detect a lost tail. */
  async recordHighWaterMark(committed?: LogPosition): Promise<void> {
    if (this.#end === null) return
    const { segment, batchNumber } = this.#end
    await this.#markFile.update({ seed: this.#options.seed, segment: segment.header.segment, batchNumber, committed })
  }

  /** Reads the entries `first..last` from `pieces`, up to `maxBytes` of payload. */
  async read(
    pieces: readonly Piece[],
    range: { first: LogIndex; last: LogIndex },
    maxBytes: number,
  ): Promise<LogEntry[]> {
    const { segments } = this.#options
    const found = new EntryCollector(maxBytes)
    const readings = pieces.flatMap((piece, at) => {
      const first = Math.max(range.first, piece.first)
      const last = Math.min(range.last, (pieces[at + 1]?.first ?? Number.POSITIVE_INFINITY) - 1)
      const segment = segments.get(piece.segment)
      return segment === undefined || first > last ? [] : [segment.reading(this.#readingFiles, first, last)]
    })
    try {
      for (const reading of readings) if (!found.isFull) await reading.into(found)
    } finally {
      for (const reading of readings) reading.end()
    }
    return found.entries
  }

  /** Frees the segments that no longer hold live entries, once they have no readers. */
  retire(pieces: readonly Piece[]): void {
    const { segments } = this.#options
    const used = new Set([this.segment, ...pieces.map(({ segment }) => segment)])
    for (const [number, segment] of segments) {
      if (used.has(number)) continue
      segments.delete(number)
      segment.whenIdle(() => {
        this.#spares = [...this.#spares, segment]
      })
    }
  }

  /** Removes spare files that exceed the limit or differ from the segment size. */
  async tidy(): Promise<void> {
    const { files } = this.#options
    const maxSpares = await this.#maxSpares()
    const usable = this.#spares.filter(({ sizeBytes }) => sizeBytes === this.#segmentBytes).slice(0, maxSpares)
    // Never remove the spare file that has the next segment's name. Once a segment is sealed (closed), recovery
    // requires the next one to exist, even if it is empty.
    const next = segmentName(this.segment + 1)
    const kept = this.#spares.filter((spare) => usable.includes(spare) || spare.name === next)
    const removed = this.#spares.filter((spare) => !kept.includes(spare))
    this.#spares = kept
    if (removed.length > 0) await this.#readingFiles.evict()
    for (const spare of removed) {
      try {
        await files.remove(spare.name)
      } catch (error) {
        // Some file systems need space to remove a file. The next compaction tries again.
        if (!isExhaustion(error)) throw error
        this.#spares = [...this.#spares, spare]
      }
    }
  }

  async close(): Promise<void> {
    await this.#readingFiles.close()
    const next = await this.#next?.catch(() => null)
    this.#next = null
    await next?.file.close()
    await this.#file?.close()
    this.#file = null
    await this.#markFile.close()
  }

  /** Returns how many spare files to keep. Near the volume's reserve, that is only the one for the next segment. */
  async #maxSpares(): Promise<number> {
    const { files } = this.#options
    const space = this.#spares.length === 0 ? null : await files.storePlace?.space?.().catch(() => null)
    if (space === null || space === undefined) return MAX_SPARES
    const isShort = space.freeBytes < 2 * defaultReserveBytes(space) + MAX_SPARES * this.#segmentBytes
    if (!isShort) return MAX_SPARES
    return this.#next === null ? 1 : 0
  }

  /**
   * Returns the next segment, preparing it if needed. It stays in `#next` until the rollover completes, so that `close`
   * can close it.
   */
  async takeNext(sizeBytes: number): Promise<Ready> {
    const next = await this.#next?.catch(ignoreIfRepeatable)
    if (next !== null && next !== undefined) {
      const isUsable =
        next.segment.sizeBytes >= sizeBytes &&
        !(await this.#options.files.isLost?.(next.segment)) &&
        !(await next.file.isReplaced?.(SEGMENT_HEADER_BYTES))
      if (isUsable) return next
      this.#next = null
      await next.file.close()
    }
    this.#next = this.#prepare(sizeBytes)
    return await this.#next
  }

  #prepareNext(): void {
    if (this.#next !== null) return
    this.#next = this.#prepare(0)
    this.#next.catch(() => undefined)
  }

  /** Prepares the next segment from a spare or new file: writes its header and renames it. */
  async #prepare(leastBytes: number): Promise<Ready> {
    const { files, seed, segmentBytes } = this.#options
    let sizeBytes = Math.max(leastBytes, this.#segmentBytes)
    const segment = this.segment + 1
    const name = segmentName(segment)
    let spare = this.#spares.find((each) => each.sizeBytes === sizeBytes)
    // Also drop any spare file that already has the new segment's name, because the rename below overwrites it.
    this.#spares = this.#spares.filter((each) => each !== spare && each.name !== name)
    if (spare !== undefined && (await files.isLost?.(spare))) {
      await files.remove(spare.name)
      spare = undefined
    }
    const space = spare === undefined && files.storePlace?.space !== undefined ? await files.storePlace.space() : null
    if (space !== null) {
      this.#segmentBytes = Math.min(segmentBytes, inPages(defaultReserveBytes(space) * SEGMENT_SHARE))
      sizeBytes = Math.max(leastBytes, affordableBytes(this.#segmentBytes, space))
    }
    if (spare === undefined) await files.create(UNFINISHED, sizeBytes)
    const { header, bytes } = makeSegmentHeader({ segment, seed })
    const unnamed = await files.open(spare?.name ?? UNFINISHED)
    await unnamed.write(0, bytes).finally(() => unnamed.close())
    await files.rename(spare?.name ?? UNFINISHED, name)
    const file = await files.open(name)
    return { segment: new Segment(header, { name, sizeBytes }, true), file }
  }
}

/** Returns the size for a new segment. Near the reserve it is small, because a whole one could fill the disk. */
function affordableBytes(wantedBytes: number, space: VolumeSpace): number {
  // A LevelState may share the volume. Only on a small one does a segment take much of its headroom.
  const keptBytes = defaultReserveBytes(space) + compactionHeadroomBytes(space, MIN_COMPACTION_BYTES)
  if (space.freeBytes - wantedBytes >= keptBytes) return wantedBytes
  return Math.min(wantedBytes, inPages(space.freeBytes / SMALL_SEGMENT_DIVISOR))
}

function inPages(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES + 1) * PAGE_BYTES
}

/**
 * Ignores a preallocation that failed for lack of descriptors, memory or space, or because another program deleted its
 * file; the segment is then created when it is needed. No other failure is retried (H78, H86).
 */
function ignoreIfRepeatable(error: unknown): null {
  if (isExhaustion(error) || hasCode(error, 'ENOENT')) return null
  throw error
}
