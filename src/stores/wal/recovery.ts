// Recovers the log at startup. The newest non-empty segment describes the whole log, so recovery scans only that
// segment. A torn write at its end is discarded. Corruption followed by valid data, a missing segment, or a log shorter
// than its high-water mark is reported as RAFT_CORRUPTION with file and offset, and nothing is modified (H81, H88).
// The exception is a lost segment whose entries a snapshot covers.
import { RaftError, textOf } from '../../base/errors.js'
import type { LogIndex } from '../../core/types.js'
import type { LogOpenOptions, LogPosition } from '../../interfaces/log-store.js'
import { lacksMemory } from '../files/exhaustion.js'
import { damaged } from '../files/failures.js'
import type { Batch } from './batch.js'
import { Journal, type JournalEnd, segmentName, segmentNumber, type Spare, UNFINISHED } from './journal.js'
import type { LogFile, LogFiles } from './log-files.js'
import { checkedShape, type LogState, NEW_STATE, stateAfter } from './log-state.js'
import { type HighWaterMark, readHighWaterMark } from './high-water-mark.js'
import { Segment } from './segment.js'
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES, type SegmentHeader, WAL_VERSION } from './segment-header.js'
import { eachBatch, laterBatch } from './segment-scan.js'

interface Recovered {
  readonly journal: Journal
  readonly state: LogState
  /** Whether nothing was ever written to the log. */
  readonly isNew: boolean
  readonly committed: LogPosition | undefined
  /** Index up to which the log must be compacted before it is used, because a segment is lost; 0 if none is. */
  readonly lostIndex: LogIndex
}

interface End {
  readonly end: JournalEnd
  readonly state: LogState
  readonly lastBatch: { readonly offset: number; readonly endOffset: number }
}

/** The result of classifying the segment files in a directory. */
interface Finding {
  /** The segment that holds the end of the log and all older segments, keyed by number. */
  readonly segments: Map<number, Segment>
  /** Numbers of the still-empty segments after the end of the log. */
  readonly blank: Set<number>
  readonly spares: Spare[]
  /** Errors for files with a corrupt header. */
  readonly damage: RaftError[]
  readonly found: End | null
}

/**
 * Recovers the log in a directory. Removes an unfinished segment and rewrites the last batch, unless
 * `readOnly` is set; modifies nothing else.
 */
export async function recover(
  files: LogFiles,
  segmentBytes: number,
  { readOnly = false, mayDiscard }: LogOpenOptions = {},
): Promise<Recovered> {
  const names = await files.names()
  if (!readOnly && names.includes(UNFINISHED)) await files.remove(UNFINISHED)
  const numbers = names.map(segmentNumber).filter((number) => number !== null)
  const finding = await find(files, numbers)
  const { segments, spares, found } = finding
  const highWaterMark = await readHighWaterMark(files, names)
  const problem = problemOf(finding, numbers, files.place) ?? lostEnd(finding, highWaterMark, files.place)
  if (problem !== null) throw problem
  const lost = lostEntries(finding, files.place)
  if (lost !== null && (await mayDiscard?.(lost.index, lost.damage)) !== true) throw lost.damage
  const seed = found?.end.segment.header.seed ?? files.newSeed()
  const state = found?.state ?? NEW_STATE
  const journal = new Journal({ files, segmentBytes, seed, segments, end: found?.end ?? null, spares })
  if (found !== null && !readOnly) await rewriteLastBatch(files, found)
  journal.retire(state.pieces)
  return { journal, state, isNew: found === null, committed: highWaterMark?.committed, lostIndex: lost?.index ?? 0 }
}

async function find(files: LogFiles, numbers: readonly number[]): Promise<Finding> {
  const segments = new Map<number, Segment>()
  const blank = new Set<number>()
  const spares: Spare[] = []
  const damage: RaftError[] = []
  let found: End | null = null
  for (const number of numbers.toSorted((one, other) => other - one)) {
    const { segment, spare } = await openSegment(files, number)
    if (segment instanceof Segment && (found !== null || (found = await readEnd(files, segment)) !== null)) {
      segments.set(number, segment)
      continue
    }
    spares.push(spare)
    if (segment instanceof RaftError) damage.push(segment)
    if (segment instanceof Segment) blank.add(number)
  }
  return { segments, blank, spares, damage, found }
}

/** Returns the error to report if the newest WAL segment is missing; otherwise null. */
function problemOf({ blank, damage, found }: Finding, numbers: readonly number[], place: string): RaftError | null {
  const last = found?.end.segment.header.segment ?? 0
  // The segment after the last non-empty one must exist in two cases: the last one is sealed (closed), or an even later
  // segment exists. A later segment also proves that the one before it was written to, so data was lost.
  const continues = found?.end.isSealed === true || numbers.some((number) => number > last + 1)
  const isCut = continues && !(blank.has(last + 1) && numbers.every((number) => number <= last + 1))
  // A corrupt segment file that the log doesn't refer to is harmless and can be recycled. But if no valid segment was
  // found at all, report the corruption, because that file may have been the whole log.
  if (!isCut) return found === null ? (damage[0] ?? null) : null
  return damage[0] ?? missing(place, segmentName(last + 1))
}

/** Returns the last index of a missing older segment, and the error to report; null if no older segment is missing. */
function lostEntries(
  { segments, damage, found }: Finding,
  place: string,
): { readonly index: LogIndex; readonly damage: RaftError } | null {
  const { pieces, shape } = found?.state ?? NEW_STATE
  const at = pieces.findLastIndex(({ segment }) => !segments.has(segment))
  const piece = pieces[at]
  if (piece === undefined) return null
  const index = (pieces[at + 1]?.first ?? shape.lastIndex + 1) - 1
  return { index, damage: damage[0] ?? missing(place, segmentName(piece.segment)) }
}

/** Returns the error for a log that ends before its high-water mark, or null. */
function lostEnd({ found, damage }: Finding, highWaterMark: HighWaterMark | null, place: string): RaftError | null {
  if (highWaterMark === null) return null
  if (found === null) return missing(place, segmentName(highWaterMark.segment))
  const { segment, offset, batchNumber } = found.end
  const { seed } = segment.header
  if (highWaterMark.seed !== seed) {
    return damaged(
      place,
      `The segment '${segment.name}'`,
      'it belongs to a different log than the one that was here before, at byte 0',
    )
  }
  if (batchNumber >= highWaterMark.batchNumber) return null
  const count = highWaterMark.batchNumber - batchNumber
  const what = count === 1 ? 'one write is missing' : `${count} writes are missing`
  const whole = `the log is intact up to entry ${found.state.shape.lastIndex}`
  const isOlder = segment.header.segment < highWaterMark.segment
  const [name, at] = isOlder ? [segmentName(highWaterMark.segment), SEGMENT_HEADER_BYTES] : [segment.name, offset]
  return damage[0] ?? damaged(place, `The segment '${name}'`, `from byte ${at} on ${what}; ${whole}`)
}

/**
 * Rewrites the last batch to make it durable before it is reported (H78). After a kill or a failed write, it may be
 * readable but not durable, and a power cut would then undo it.
 */
async function rewriteLastBatch(files: LogFiles, { end, lastBatch }: End): Promise<void> {
  const { offset, endOffset } = lastBatch
  const file = await files.open(end.segment.name)
  try {
    await file.write(offset, await file.read(offset, endOffset - offset))
  } finally {
    await file.close()
  }
}

/**
 * Reads a segment file's header. The returned `segment` is an error if the header is corrupt. It is null if the header
 * has a different segment number than the file name, which happens when recycling the file was interrupted.
 */
async function openSegment(
  files: LogFiles,
  number: number,
): Promise<{ readonly segment: Segment | RaftError | null; readonly spare: Spare }> {
  const name = segmentName(number)
  const file = await files.open(name)
  const spare = { name, sizeBytes: file.sizeBytes }
  const header = await file.read(0, SEGMENT_HEADER_BYTES).finally(() => file.close())
  const decoded = checkHeader(files.place, name, decodeSegmentHeader(header))
  if (decoded instanceof RaftError) return { segment: decoded, spare }
  return { segment: decoded.segment === number ? new Segment(decoded, spare, false) : null, spare }
}

function checkHeader(
  place: string,
  name: string,
  header: ReturnType<typeof decodeSegmentHeader>,
): SegmentHeader | RaftError {
  if (typeof header === 'string') return damaged(place, `The segment '${name}'`, `${header}, at byte 0`)
  if ('segment' in header) return header
  const text = `The log in ${place} has format version ${header.version}; this release reads ${WAL_VERSION}`
  throw new RaftError('RAFT_VERSION', `${text}. Start a release at least as new as the one that wrote it.`)
}

/** Returns the end of the log in this segment, or null if the segment is empty. */
async function readEnd(files: LogFiles, segment: Segment): Promise<End | null> {
  const file = await files.open(segment.name)
  try {
    return await findEnd(file, segment, files.place)
  } finally {
    await file.close()
  }
}

async function findEnd(file: LogFile, segment: Segment, place: string): Promise<End | null> {
  const { mark } = segment.header
  let end: End | null = null
  await eachBatch(file, mark, (batch) => {
    const { state, isSealed } = stateAfterBatch(batch, end?.state ?? null, segment, place)
    const { offset, endOffset, number: batchNumber } = batch
    end = { end: { segment, offset: endOffset, batchNumber, isSealed }, state, lastBatch: { offset, endOffset } }
  })
  // The cast is needed because TypeScript ignores the callback's assignment and narrows `end` to null.
  const found = end as End | null
  const offset = found?.end.offset ?? SEGMENT_HEADER_BYTES
  const later = await laterBatch(file, { offset, mark, number: found === null ? -1 : found.end.batchNumber + 1 })
  if (later === null) return found
  const whole = found === null ? '' : `; the log is intact up to entry ${found.state.shape.lastIndex}`
  const reason = `the batch at byte ${offset} is not valid, and there is a later one at byte ${later.offset}${whole}`
  throw segment.damage(place, reason)
}

function stateAfterBatch(
  batch: Batch,
  state: LogState | null,
  segment: Segment,
  place: string,
): { readonly state: LogState; readonly isSealed: boolean } {
  const damage = (reason: string) => segment.damage(place, `the batch at byte ${batch.offset}: ${reason}`)
  const metadata = segment.metadataOf(batch, place)
  const before = metadata.checkpoint ?? state
  if (before === null) throw damage('it is the first in its segment but has no checkpoint')
  try {
    const change = { ...metadata, entries: segment.indexBatch(batch, place) }
    const accepted = { shape: checkedShape(before, change), segment: segment.header.segment }
    return { state: stateAfter(before, change, accepted), isSealed: metadata.isSealed ?? false }
  } catch (error) {
    throw lacksMemory(error) ? error : damage(textOf(error))
  }
}

function missing(place: string, name: string): RaftError {
  return damaged(place, 'The log', `its segment '${name}' is missing`)
}
