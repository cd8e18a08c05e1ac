// Records where keys were deleted, as a bounded number of key ranges, and chooses the range that is worth compacting.
// LevelDB keeps a deleted value and its deletion marker (tombstone) until a compaction brings them together, and starts
// compactions only in response to further writes. This file does no I/O.
import { commonPrefixLength, contains, type Range } from '../keys.js'
import { isIntact, seal, type Sealed, valueOf, VALUES } from './records.js'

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

/** The LevelDB key under which the ranges are stored, so that a restart doesn't lose them. */
export const DELETED_RANGES_KEY = '\x03'

/** Beyond this number, the ranges that are closest to each other are merged. */
export const MAX_RANGES = 32
/** The bounds of a range are cut to this length, which widens the range. */
const MAX_BOUND_LENGTH = 256
/** Approximate size of the tombstones and the witness of one deleted key, besides the key itself. */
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
  add(deletions: readonly (readonly [key: string, sizeBytes: number])[]): void {
    const added = deletions.map(([key, sizeBytes]) => ({
      first: key.slice(0, MAX_BOUND_LENGTH),
      last: key.length > MAX_BOUND_LENGTH ? `${key.slice(0, MAX_BOUND_LENGTH)}\u0100` : key,
      keyCount: 1,
      sizeBytes: sizeBytes + key.length + OVERHEAD_BYTES,
      skipCount: 0,
    }))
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

  encode(): Sealed {
    const rows = [...this.#waiting, ...this.#taken].map((each) => [
      each.first,
      each.last,
      each.keyCount,
      each.sizeBytes,
    ])
    return seal(DELETED_RANGES_KEY, Buffer.from(JSON.stringify(rows)))
  }

  /** Adds the ranges of a stored record. A damaged record is ignored, because no data depends on it. */
  load(sealed: Sealed | undefined): void {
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
  for (const { sizeBytes, skipCount, keyCount } of ranges)
    sum += BYTES_PER_DELETED_BYTE * sizeBytes + Math.min(BYTES_PER_SKIP * skipCount, MAX_BYTES_PER_KEY * keyCount)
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
      if (gain >= bestGain) [best, bestGain] = [{ first, last }, gain]
    }
  }
  return best
}

/** Sorts ranges, and merges those that overlap. Then merges the neighbours with the longest common key prefix. */
function merged(ranges: readonly DeletedRange[]): DeletedRange[] {
  const sorted = ranges.toSorted((one, other) => (one.first < other.first ? -1 : 1))
  const disjoint = joined(sorted, (previous, range) => range.first <= previous.last)
  if (disjoint.length <= MAX_RANGES) return disjoint
  const gaps = disjoint.slice(1).map((range, at) => ({
    range,
    shared: commonPrefixLength((disjoint[at] as DeletedRange).last, range.first),
  }))
  const widest = gaps.sort((one, other) => one.shared - other.shared).slice(0, MAX_RANGES - 1)
  const separate = new Set(widest.map(({ range }) => range))
  return joined(disjoint, (_, range) => !separate.has(range))
}

function joined(
  sorted: readonly DeletedRange[],
  joins: (previous: DeletedRange, range: DeletedRange) => boolean,
): DeletedRange[] {
  const result: DeletedRange[] = []
  for (const range of sorted) {
    const previous = result.at(-1)
    if (previous === undefined || !joins(previous, range)) result.push(range)
    else
      result[result.length - 1] = {
        first: previous.first,
        last: previous.last > range.last ? previous.last : range.last,
        keyCount: previous.keyCount + range.keyCount,
        sizeBytes: previous.sizeBytes + range.sizeBytes,
        skipCount: previous.skipCount + range.skipCount,
      }
  }
  return result
}
