// Records where keys were deleted, as a bounded number of key ranges, and chooses the range that is worth compacting.
// LevelDB keeps a deleted value and its deletion marker (tombstone) until a compaction brings them together, and starts
// compactions only in response to further writes. This file does no I/O.
//
// Deleted data is compacted only once enough has accumulated, because a compaction also rewrites up to about 250 MiB
// outside its range. Each compaction also adds about 400 bytes to LevelDB's MANIFEST, until the next restart.
import { commonPrefixLength, contains, type Range } from '../keys.js'
import { isIntact, seal, valueOf, VALUES } from './records.js'

/** The LevelDB keys from `first` to `last`, inclusive. */
export interface Span {
  readonly first: string
  readonly last: string
}

/** A span that contains deleted records, and possibly live ones. */
export interface DeletedRange extends Span {
  readonly keyCount: number
  /** Uncompressed size of the deleted records and their tombstones. */
  readonly sizeBytes: number
  /** The estimated number of tombstones that range reads have had to skip. */
  skipCount: number
}

type Deletion = readonly [key: string, sizeBytes: number]

/** The LevelDB key under which the ranges are stored, so that a restart doesn't lose them. */
export const DELETED_RANGES_KEY = '\x03'

/** Beyond this number, the ranges that are closest to each other are merged. */
export const MAX_RANGES = 32
/** The bounds of a range are cut to this length, which widens the range. */
const MAX_BOUND_LENGTH = 256
/** Approximate size of the tombstones and the checksum record of one deleted key, besides the key itself. */
const OVERHEAD_BYTES = 48
/** A compaction may rewrite this many bytes for each deleted byte. */
const BYTES_PER_DELETED_BYTE = 4
/** A compaction may also rewrite this many bytes for each tombstone that a read skipped, which takes about as long. */
const BYTES_PER_SKIP = 16
/** The limit on what skips can add for one deleted key, so that reads alone can't cause endless rewriting. */
const MAX_BYTES_PER_KEY = 16 * 1024

export class DeletedRanges {
  /** Sorted and disjoint. */
  #waiting: readonly DeletedRange[] = []
  /** The ranges that are being compacted. Deletions made in the meantime need another compaction. */
  #taken: readonly DeletedRange[] = []

  get waiting(): readonly DeletedRange[] {
    return this.#waiting
  }

  /** Records deletions, given as LevelDB keys with the sizes of their values. */
  add(deletions: readonly Deletion[]): void {
    const sorted = deletions.toSorted((one, other) => (one[0] < other[0] ? -1 : 1))
    const added = clustersOf(sorted, (previous, next) => commonPrefixLength(previous[0], next[0])).map(rangeOf)
    this.#waiting = merged([...this.#waiting, ...added])
  }

  /** Records that a range of the state's keys was read. Returns whether the reads have skipped tombstones. */
  recordRead({ gte, lt }: Range, readCount = 1): boolean {
    const read = { gte: VALUES + gte, lt: VALUES + lt, reverse: false }
    // Count a range only at its ends, so that a scan counts it at most twice, however many pages it takes.
    const crossed = this.#waiting.filter(({ first, last }) => contains(read, first) || contains(read, last))
    for (const range of crossed) range.skipCount += readCount * range.keyCount
    return crossed.length > 0
  }

  /** Marks the ranges within `span` as being compacted, until `settle` is called. */
  take({ first, last }: Span): void {
    this.#taken = this.#waiting.filter((range) => range.first >= first && range.last <= last)
    this.#waiting = this.#waiting.filter((range) => !this.#taken.includes(range))
  }

  /** Removes the ranges that `take` has marked if they were compacted, and otherwise puts them back. */
  settle({ isCompacted }: { readonly isCompacted: boolean }): void {
    if (!isCompacted) this.#waiting = merged([...this.#waiting, ...this.#taken])
    this.#taken = []
  }

  encode(): Buffer {
    const rows = [...this.#waiting, ...this.#taken].map((each) => [
      each.first,
      each.last,
      each.keyCount,
      each.sizeBytes,
    ])
    return seal(DELETED_RANGES_KEY, Buffer.from(JSON.stringify(rows)))
  }

  /** Adds the ranges of a stored record. A damaged record is ignored, because no data depends on it. */
  load(sealed: Buffer | undefined): void {
    if (sealed === undefined || !isIntact(DELETED_RANGES_KEY, sealed)) return
    const rows = JSON.parse(valueOf(sealed).toString()) as [string, string, number, number][]
    const stored = rows.map(([first, last, keyCount, sizeBytes]) => ({
      first,
      last,
      keyCount,
      sizeBytes,
      skipCount: 0,
    }))
    this.#waiting = merged([...this.#waiting, ...stored])
  }
}

/** Returns how many bytes a compaction may rewrite to remove the deleted records of these ranges. */
export function budgetOf(ranges: readonly DeletedRange[]): number {
  let sum = 0
  for (const { sizeBytes, skipCount, keyCount } of ranges) {
    sum += BYTES_PER_DELETED_BYTE * sizeBytes + Math.min(BYTES_PER_SKIP * skipCount, MAX_BYTES_PER_KEY * keyCount)
  }
  return sum
}

/**
 * Returns the span of consecutive ranges whose budget exceeds its cost by the most; null if no span's budget covers its
 * cost.
 * @param costOf - returns the bytes that a compaction of a span rewrites
 */
export function bestSpan(ranges: readonly DeletedRange[], costOf: (span: Span) => number): Span | null {
  let best: Span | null = null
  let bestGain = 0
  for (const [from, { first }] of ranges.entries()) {
    for (const [count, { last }] of ranges.slice(from).entries()) {
      const gain = budgetOf(ranges.slice(from, from + count + 1)) - costOf({ first, last })
      if (gain >= bestGain) {
        best = { first, last }
        bestGain = gain
      }
    }
  }
  return best
}

/** Returns the range that covers sorted deletions. */
function rangeOf(deletions: readonly Deletion[]): DeletedRange {
  const [first] = deletions[0] as Deletion
  const [last] = deletions.at(-1) as Deletion
  return {
    first: first.slice(0, MAX_BOUND_LENGTH),
    last: last.length > MAX_BOUND_LENGTH ? `${last.slice(0, MAX_BOUND_LENGTH)}\u0100` : last,
    keyCount: deletions.length,
    sizeBytes: deletions.reduce((sum, [key, sizeBytes]) => sum + sizeBytes + key.length + OVERHEAD_BYTES, 0),
    skipCount: 0,
  }
}

/** Sorts ranges, and merges those that overlap. Then merges the neighbours with the longest common key prefix. */
function merged(ranges: readonly DeletedRange[]): DeletedRange[] {
  const disjoint: DeletedRange[] = []
  for (const range of ranges.toSorted((one, other) => (one.first < other.first ? -1 : 1))) {
    const previous = disjoint.at(-1)
    if (previous === undefined || range.first > previous.last) disjoint.push(range)
    else disjoint[disjoint.length - 1] = joined(previous, range)
  }
  const clusters = clustersOf(disjoint, (previous, next) => commonPrefixLength(previous.last, next.first))
  return clusters.map((cluster) => cluster.reduce(joined))
}

/**
 * Splits sorted items into at most `MAX_RANGES` clusters, between the neighbours that have the least in common.
 * @param sharedOf - returns the length of the key prefix that two neighbours share
 */
function clustersOf<T>(sorted: readonly T[], sharedOf: (previous: T, next: T) => number): T[][] {
  if (sorted.length <= MAX_RANGES) return sorted.map((item) => [item])
  // Each gap is one number, its shared length and then its position, because a typed array sorts much faster.
  const gaps = new Float64Array(sorted.length - 1).map(
    (_, at) => sharedOf(sorted[at] as T, sorted[at + 1] as T) * sorted.length + at + 1,
  )
  const widest = gaps.sort().subarray(0, MAX_RANGES - 1)
  const starts = [0, ...widest.map((gap) => gap % sorted.length).sort()]
  return starts.map((start, at) => sorted.slice(start, starts[at + 1]))
}

function joined(previous: DeletedRange, next: DeletedRange): DeletedRange {
  return {
    first: previous.first,
    last: previous.last > next.last ? previous.last : next.last,
    keyCount: previous.keyCount + next.keyCount,
    sizeBytes: previous.sizeBytes + next.sizeBytes,
    skipCount: previous.skipCount + next.skipCount,
  }
}
