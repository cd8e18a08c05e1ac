// Reads a range of committed keys a page at a time, and checks each value against its witness (see `records.ts`). A
// mismatch throws LEVEL_CORRUPTION; LevelDB's errors are passed on.
import type { AbstractIterator, AbstractSnapshot } from 'abstract-level'
import { contains, type Range, remainder, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Reader } from './database.js'
import {
  ASCII_WITNESS_BYTES,
  corruptionError,
  matching,
  NO_VALUE,
  parseWitness,
  type Sealed,
  VALUES,
  type Witness,
  WITNESSES,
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

/** The first witnesses of a range, in its direction. */
interface Witnesses {
  readonly witnesses: readonly Witness[]
  /** Whether the range is known to have no others. */
  readonly isAll: boolean
}

export type LevelIterator = AbstractIterator<unknown, string, Buffer>

/** Consecutive witnesses whose values are either all read or all skipped. */
interface Run {
  readonly witnesses: readonly Witness[]
  readonly isSkipped: boolean
}

/**
 * A read of keys skips the values of at least this size, and only compares the keys of their two records. A smaller
 * value can share a compressed block with its witness, where one flipped bit changes both keys alike and only the
 * checksum reveals it. This must therefore be at least LevelDB's `blockSize`.
 */
export const LARGE_VALUE_BYTES: number = 8 * 1024
/** Maximum size of the values that an iterator may still hold when it is closed (see `readValues`). */
const MAX_HELD_BYTES = 32 * 1024
/** Size of the first batch of witnesses. classic-level allocates memory for a full batch, however short the range is. */
const FIRST_BATCH_ENTRIES = 256

/** The databases whose last page had only ASCII witnesses, so that the next is first read as strings. */
const withAsciiWitnesses = new WeakSet<object>()

/** Reads a page, from the snapshot if one is given and otherwise as of the call. */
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
  // `ref` throws if the snapshot is closed, which keeps classic-level from using freed memory.
  snapshot.ref()
  snapshot.unref()
  const encoding = { values: values !== 'none', valueEncoding: values === 'utf8' ? 'utf8' : 'buffer' }
  const options = { gte, lt, reverse, snapshot, ...encoding, highWaterMarkBytes: 2 * LEVEL_LIMITS.pageBytes }
  return reader.iterator(options)
}

/**
 * Reads a page. A LevelDB iterator skips an unreadable table file, and classic-level reports the error only at the end
 * of the iterator's range. So the page's key range is first determined from the checksum records (witnesses), and then
 * the values are read to the very end of that range.
 * @param database - any object that stands for the database
 */
export async function readPageFrom(iterate: Iterate, request: PageRequest, database: object): Promise<Page> {
  const inTable = (table: string, { gte, lt, reverse }: Range, values: Values): Records =>
    iterate({ gte: table + gte, lt: table + lt, reverse }, values)
  let witnessRecords = inTable(WITNESSES, request.range, withAsciiWitnesses.has(database) ? 'utf8' : 'buffer')
  let found = await readWitnesses(witnessRecords, request)
  if (found === null) {
    witnessRecords = inTable(WITNESSES, request.range, 'buffer')
    found = (await readWitnesses(witnessRecords, request)) as Witnesses
  }
  if (found.witnesses.some(({ isBare }) => !isBare)) withAsciiWitnesses.delete(database)
  else if (found.witnesses.length > 0) withAsciiWitnesses.add(database)
  const witnesses = found.witnesses.slice(0, countInPage(found.witnesses, request))
  const isAll = found.isAll && witnesses.length === found.witnesses.length
  const range = isAll ? request.range : throughLast(request.range, witnesses)
  const runs = runsOf(witnesses, request)
  const entries: Entry[] = []
  let left = range
  for (const run of runs) {
    const part = run === runs.at(-1) ? left : throughLast(left, run.witnesses)
    const valueRecords = inTable(VALUES, part, run.isSkipped ? 'none' : 'buffer')
    if (!addVerified(entries, await readValues(valueRecords, run), run)) {
      for (const records of [witnessRecords, valueRecords]) await throwIfUnreadable(records)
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
    for (let next = entries[at]; next !== undefined && (range.reverse ? next[0] >= key : next[0] <= key); ) {
      if (next[0] !== key) merged.push(next)
      next = entries[++at]
    }
    if (sealed !== null) merged.push([key, sealed])
  }
  return at === 0 && merged.length === 0 ? page : { entries: merged.concat(entries.slice(at)), range }
}

/** Reads up to `count` witnesses. They may be more than fit in a page. Returns null if a string isn't an ASCII witness. */
async function readWitnesses(iterator: Records, request: PageRequest): Promise<Witnesses | null> {
  const witnesses: Witness[] = []
  for (let size = Math.min(request.count, FIRST_BATCH_ENTRIES); size > 0; size = request.count - witnesses.length) {
    const records = await iterator.nextv(size)
    if (records.length === 0) return { witnesses, isAll: true }
    // Drop the records at once, because keeping them while the values are read is much work for the garbage collector.
    for (const [key, record] of records.splice(0) as (readonly [string, Buffer | string])[]) {
      if (typeof record === 'string' && record.length !== ASCII_WITNESS_BYTES) return null
      witnesses.push(parseWitness(key.slice(1), record))
    }
    if (countInPage(witnesses, request) < witnesses.length) break
  }
  return { witnesses, isAll: false }
}

/** Returns how many of the witnesses are within the size limit of a page, which the last of them may exceed. */
function countInPage(witnesses: readonly Witness[], request: PageRequest): number {
  let [count, bytes, wasSkipped] = [0, 0, false]
  for (const witness of witnesses) {
    if (bytes >= LEVEL_LIMITS.pageBytes) break
    const isSkipped = skips(request, witness)
    // Each run of skipped values needs an iterator, so it counts as one large value.
    bytes += witness.key.length + (isSkipped ? (wasSkipped ? 0 : LARGE_VALUE_BYTES) : witness.sizeBytes)
    wasSkipped = isSkipped
    count += 1
  }
  return count
}

function skips({ keysOnly }: PageRequest, { sizeBytes }: Witness): boolean {
  return keysOnly === true && sizeBytes >= LARGE_VALUE_BYTES
}

function throughLast(range: Range, witnesses: readonly Witness[]): Range {
  return through(range, (witnesses.at(-1) as Witness).key)
}

/** Returns at least one run, because a range without witnesses must be checked to have no values either. */
function runsOf(witnesses: readonly Witness[], request: PageRequest): Run[] {
  const runs: { readonly witnesses: Witness[]; readonly isSkipped: boolean }[] = []
  for (const witness of witnesses) {
    const [run, isSkipped] = [runs.at(-1), skips(request, witness)]
    if (run?.isSkipped === isSkipped) run.witnesses.push(witness)
    else runs.push({ witnesses: [witness], isSkipped })
  }
  return runs.length === 0 ? [{ witnesses, isSkipped: false }] : runs
}

/**
 * Reads to the end of the range, or one entry past the last witness. classic-level keeps a copy of an iterator's
 * last batch until a full garbage collection, which V8 may put off because it can't see that memory. So after large
 * values, the end of the range is read as a batch of its own.
 */
async function readValues(iterator: Records, { witnesses, isSkipped }: Run): Promise<StoredRecord[]> {
  const heldBytes = isSkipped ? 0 : witnesses.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  const wantedCount = witnesses.length + (heldBytes > MAX_HELD_BYTES ? 0 : 1)
  let records: StoredRecord[] = []
  while (records.length <= witnesses.length) {
    const more = await iterator.nextv(Math.max(1, wantedCount - records.length))
    if (more.length === 0) break
    records = records.length === 0 ? more : records.concat(more)
  }
  return records
}

/** Moves value records to `entries`. Returns false unless they are intact, and exactly those that the witnesses state. */
function addVerified(entries: Entry[], records: StoredRecord[], { witnesses, isSkipped }: Run): boolean {
  if (records.length !== witnesses.length) return false
  for (let at = 0; at < records.length; at++) {
    const [recordKey, record] = records[at] as StoredRecord
    const witness = witnesses[at] as Witness
    const { key } = witness
    if (recordKey.length !== key.length + 1 || !recordKey.endsWith(key)) return false
    const sealed = isSkipped ? NO_VALUE : matching(record, witness)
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
