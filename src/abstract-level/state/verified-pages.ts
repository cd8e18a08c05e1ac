// Reads a range of committed keys a page at a time, and checks each value against its checksum record (see
// `records.ts`). A mismatch throws LEVEL_CORRUPTION; LevelDB's errors are passed on.
import type { AbstractIterator, AbstractSnapshot } from 'abstract-level'
import { contains, type Range, remainder, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Reader } from './database.js'
import {
  ASCII_CHECKSUM_RECORD_BYTES,
  type ChecksumRecord,
  CHECKSUMS,
  corruptionError,
  matching,
  NO_VALUE,
  parseChecksum,
  type Sealed,
  VALUES,
} from './records.js'
import type { Entry, Page } from './verified-reads.js'

/** Asks for about `count` entries from the start of a range. */
export interface PageRequest {
  readonly range: Range
  readonly count: number
  /** Whether an entry may have `NO_VALUE` in place of its value. */
  readonly keysOnly?: boolean
}

export type StoredRecord = readonly [key: string, value: Buffer]

/** The LevelDB records of a range, in order. */
export interface Records {
  /** Returns up to `size` records, in an array that the caller may change. It is empty only at the end of the range. */
  nextv(size: number): Promise<StoredRecord[]>
  seek(target: string): void
}

/** How an iterator returns the values of records: as Buffers, as strings if it can, or not at all. */
type Values = 'buffer' | 'utf8' | 'none'

/** Opens a range of LevelDB keys. */
export type Iterate = (records: Range, values: Values) => Records

/** The first checksum records of a range, in its direction. */
interface Checksums {
  readonly checksums: readonly ChecksumRecord[]
  /** Whether the range is known to have no others. */
  readonly isAll: boolean
}

export type LevelIterator = AbstractIterator<unknown, string, Buffer>

/** Consecutive checksum records whose values are either all read or all skipped. */
interface Run {
  readonly checksums: readonly ChecksumRecord[]
  readonly isSkipped: boolean
}

/**
 * A read of keys skips the values of at least this size, and only compares the keys of their two records. A smaller
 * value can share a compressed block with its checksum record, where one flipped bit changes both keys alike and only
 * the checksum reveals it. This must therefore be at least LevelDB's `blockSize`.
 */
export const LARGE_VALUE_BYTES: number = 8 * 1024
/** Maximum size of the values that an iterator may still hold when it is closed (see `readValues`). */
const MAX_HELD_BYTES = 32 * 1024
/**
 * Size of the first batch of checksum records. classic-level allocates memory for a full batch, however short the range
 * is.
 */
const FIRST_BATCH_ENTRIES = 256

/** The databases whose last page had only ASCII checksum records, so that the next page is first read as strings. */
const withAsciiChecksums = new WeakSet<object>()

/** Reads a page, from the LevelDB snapshot if one is given and otherwise as of the call. */
export async function readPage(
  reader: Reader,
  given: AbstractSnapshot | undefined,
  request: PageRequest,
): Promise<Page> {
  const snapshot = given ?? reader.snapshot()
  const iterators: LevelIterator[] = []
  const iterate: Iterate = (records, values) => {
    iterators.push(openIterator(reader, snapshot, records, values))
    return iterators.at(-1) as LevelIterator
  }
  try {
    return await readPageFrom(iterate, request, reader)
  } finally {
    await Promise.all(iterators.map((iterator) => iterator.close()))
    if (given === undefined) await snapshot.close()
  }
}

export function openIterator(
  reader: Reader,
  snapshot: AbstractSnapshot,
  { gte, lt, reverse }: Range,
  values: Values,
): LevelIterator {
  // `ref` throws if the LevelDB snapshot is closed, which keeps classic-level from using freed memory.
  snapshot.ref()
  snapshot.unref()
  const encoding = { values: values !== 'none', valueEncoding: values === 'utf8' ? 'utf8' : 'buffer' }
  const options = { gte, lt, reverse, snapshot, ...encoding, highWaterMarkBytes: 2 * LEVEL_LIMITS.pageBytes }
  return reader.iterator(options)
}

/**
 * Reads a page. A LevelDB iterator skips an unreadable table file, and classic-level reports the error only at the end
 * of the iterator's range. So the page's key range is first determined from the checksum records, and then
 * the values are read to the very end of that range.
 * @param database - any object that stands for the database
 */
export async function readPageFrom(iterate: Iterate, request: PageRequest, database: object): Promise<Page> {
  const inTable = (table: string, { gte, lt, reverse }: Range, values: Values): Records =>
    iterate({ gte: table + gte, lt: table + lt, reverse }, values)
  let checksumRecords = inTable(CHECKSUMS, request.range, withAsciiChecksums.has(database) ? 'utf8' : 'buffer')
  let found = await readChecksums(checksumRecords, request)
  if (found === null) {
    checksumRecords = inTable(CHECKSUMS, request.range, 'buffer')
    found = (await readChecksums(checksumRecords, request)) as Checksums
  }
  if (found.checksums.some(({ isBare }) => !isBare)) withAsciiChecksums.delete(database)
  else if (found.checksums.length > 0) withAsciiChecksums.add(database)
  const checksums = found.checksums.slice(0, countInPage(found.checksums, request))
  const isAll = found.isAll && checksums.length === found.checksums.length
  const range = isAll ? request.range : throughLast(request.range, checksums)
  const runs = runsOf(checksums, request)
  const entries: Entry[] = []
  let left = range
  for (const run of runs) {
    const part = run === runs.at(-1) ? left : throughLast(left, run.checksums)
    const valueRecords = inTable(VALUES, part, run.isSkipped ? 'none' : 'buffer')
    if (!addVerified(entries, await readValues(valueRecords, run), run)) {
      for (const records of [checksumRecords, valueRecords]) await throwIfUnreadable(records)
      throw corruptionError()
    }
    left = remainder(left, part)
  }
  return { entries, range }
}

/**
 * Returns the page with changes applied.
 * @param keys - the keys that may have changed, in the page's direction. Those beyond its range are ignored.
 * @param changeOf - returns a key's new value: null if it is deleted, and undefined if it is unchanged
 */
export function withChanges(
  page: Page,
  keys: Iterable<string>,
  changeOf: (key: string) => Sealed | null | undefined,
): Page {
  const { entries, range } = page
  const merged: Entry[] = []
  let at = 0
  for (const key of keys) {
    const sealed = contains(range, key) ? changeOf(key) : undefined
    if (sealed === undefined) continue
    for (let next = entries[at]; next !== undefined && (range.reverse ? next[0] >= key : next[0] <= key);) {
      if (next[0] !== key) merged.push(next)
      next = entries[++at]
    }
    if (sealed !== null) merged.push([key, sealed])
  }
  return at === 0 && merged.length === 0 ? page : { entries: merged.concat(entries.slice(at)), range }
}

/**
 * Reads up to `count` checksum records. They may be more than fit in a page. Returns null if a string isn't an ASCII
 * checksum record.
 */
async function readChecksums(iterator: Records, request: PageRequest): Promise<Checksums | null> {
  const checksums: ChecksumRecord[] = []
  for (let size = Math.min(request.count, FIRST_BATCH_ENTRIES); size > 0; size = request.count - checksums.length) {
    const records = await iterator.nextv(size)
    if (records.length === 0) return { checksums, isAll: true }
    // Drop the records at once, because keeping them while the values are read is much work for the garbage collector.
    for (const [key, record] of records.splice(0) as (readonly [string, Buffer | string])[]) {
      if (typeof record === 'string' && record.length !== ASCII_CHECKSUM_RECORD_BYTES) return null
      checksums.push(parseChecksum(key.slice(1), record))
    }
    if (countInPage(checksums, request) < checksums.length) break
  }
  return { checksums, isAll: false }
}

/** Returns how many of the checksum records are within the size limit of a page, which the last of them may exceed. */
function countInPage(checksums: readonly ChecksumRecord[], request: PageRequest): number {
  let count = 0
  let bytes = 0
  let wasSkipped = false
  for (const checksumRecord of checksums) {
    if (bytes >= LEVEL_LIMITS.pageBytes) break
    const isSkipped = skips(request, checksumRecord)
    // Each run of skipped values needs an iterator, so it counts as one large value.
    bytes += checksumRecord.key.length + (isSkipped ? (wasSkipped ? 0 : LARGE_VALUE_BYTES) : checksumRecord.sizeBytes)
    wasSkipped = isSkipped
    count += 1
  }
  return count
}

function skips({ keysOnly }: PageRequest, { sizeBytes }: ChecksumRecord): boolean {
  return keysOnly === true && sizeBytes >= LARGE_VALUE_BYTES
}

function throughLast(range: Range, checksums: readonly ChecksumRecord[]): Range {
  return through(range, (checksums.at(-1) as ChecksumRecord).key)
}

/** Returns at least one run, because a range without checksum records must be checked to have no values either. */
function runsOf(checksums: readonly ChecksumRecord[], request: PageRequest): Run[] {
  const runs: { readonly checksums: ChecksumRecord[]; readonly isSkipped: boolean }[] = []
  for (const checksumRecord of checksums) {
    const run = runs.at(-1)
    const isSkipped = skips(request, checksumRecord)
    if (run?.isSkipped === isSkipped) run.checksums.push(checksumRecord)
    else runs.push({ checksums: [checksumRecord], isSkipped })
  }
  return runs.length === 0 ? [{ checksums, isSkipped: false }] : runs
}

/**
 * Reads to the end of the range, or one entry past the last checksum record. classic-level keeps a copy of an
 * iterator's last batch until a full garbage collection, which V8 may put off because it can't see that memory. So
 * after large values, the end of the range is read as a batch of its own.
 */
async function readValues(iterator: Records, { checksums, isSkipped }: Run): Promise<StoredRecord[]> {
  const heldBytes = isSkipped ? 0 : checksums.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  const wantedCount = checksums.length + (heldBytes > MAX_HELD_BYTES ? 0 : 1)
  let records: StoredRecord[] = []
  while (records.length <= checksums.length) {
    const more = await iterator.nextv(Math.max(1, wantedCount - records.length))
    if (more.length === 0) break
    records = records.length === 0 ? more : records.concat(more)
  }
  return records
}

/**
 * Moves value records to `entries`. Returns false unless they are intact, and exactly those that the checksum records
 * state.
 */
function addVerified(entries: Entry[], records: StoredRecord[], { checksums, isSkipped }: Run): boolean {
  if (records.length !== checksums.length) return false
  for (let at = 0; at < records.length; at++) {
    const [recordKey, record] = records[at] as StoredRecord
    const checksumRecord = checksums[at] as ChecksumRecord
    const { key } = checksumRecord
    if (recordKey.length !== key.length + 1 || !recordKey.endsWith(key)) return false
    const sealed = isSkipped ? NO_VALUE : matching(record, checksumRecord)
    if (sealed === null) return false
    entries.push([key, sealed])
  }
  // The array's promise may have reached the old generation, where it would keep the records until a full collection.
  records.length = 0
  return true
}

/**
 * Moves the iterator to its end, which throws if the iterator has skipped an unreadable table file. This distinguishes
 * an I/O error from corruption.
 */
async function throwIfUnreadable(iterator: Records): Promise<void> {
  iterator.seek('\0')
  await iterator.nextv(1)
}
