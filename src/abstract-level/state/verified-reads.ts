// Reads committed values, and checks each against its witness: a second record with the value's checksum and size (see
// `records.ts`). A mismatch throws LEVEL_CORRUPTION; LevelDB's errors are passed on.
import type { AbstractIterator, AbstractSnapshot } from 'abstract-level'
import { type Range, through } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Operation, Reader } from './database.js'
import type { Read } from './fenced-database.js'
import { agree, corruptionError, type Sealed, sizeIn, VALUES, WITNESSES } from './records.js'

export type Entry = readonly [key: string, sealed: Sealed]

/** A key and its value, if it has one. */
export type Lookup = readonly [key: string, sealed: Sealed | undefined]

/** One page of a range read: `range` is the part of the requested range that `entries` covers. */
export interface Page {
  readonly entries: readonly Entry[]
  readonly range: Range
}

/** The LevelDB records of a range, in order. */
export interface Records {
  /** Returns up to `size` records. The result is empty only at the end of the range. */
  nextv(size: number): Promise<Entry[]>
  seek(target: string): void
}

type Iterator = AbstractIterator<unknown, string, Buffer>

/** Maximum size of the values that an iterator may still hold when it is closed (see `readValues`). */
const MAX_HELD_BYTES = 32 * 1024

/** Reads and verifies one key. Without a snapshot, no commit of this key may be in progress. */
export function readSync(reader: Reader, key: string, snapshot?: AbstractSnapshot): Sealed | undefined {
  // Pass the key as bytes, because classic-level 3.0.0's `getSync` can truncate a non-ASCII string key.
  const options = { keyEncoding: 'buffer', valueEncoding: 'buffer', snapshot }
  const sealed = reader.getSync<Buffer, Buffer>(Buffer.from(VALUES + key), options)
  const witness = reader.getSync<Buffer, Buffer>(Buffer.from(WITNESSES + key), options)
  if (!agree(key, sealed, witness)) throw corruptionError()
  return sealed
}

/** Reads and verifies several keys, from the snapshot if one is given and otherwise as of the call. */
export async function readMany(
  reader: Reader,
  keys: readonly string[],
  snapshot?: AbstractSnapshot,
): Promise<(Sealed | undefined)[]> {
  const wanted: string[] = []
  for (const key of keys) wanted.push(VALUES + key, WITNESSES + key)
  const found = await (snapshot === undefined ? reader.getMany(wanted) : reader.getMany(wanted, { snapshot }))
  return keys.map((key, at) => {
    if (!agree(key, found[2 * at], found[2 * at + 1])) throw corruptionError()
    return found[2 * at]
  })
}

/**
 * Reads and verifies any number of keys, in pages of bounded size. The keys must not change until the last page is read.
 * @param run - runs one LevelDB read
 */
export async function* readBounded(
  run: (read: Read<Promise<(Buffer | undefined)[]>>) => Promise<(Buffer | undefined)[]>,
  keys: readonly string[],
): AsyncGenerator<readonly Lookup[]> {
  const { pageEntries, pageBytes } = LEVEL_LIMITS
  const readTable = (table: string, some: readonly string[]): Promise<(Buffer | undefined)[]> =>
    run((reader, snapshot) =>
      reader.getMany(
        some.map((key) => table + key),
        { snapshot },
      ),
    )
  for (let first = 0; first < keys.length; first += pageEntries) {
    const some = keys.slice(first, first + pageEntries)
    const witnesses = await readTable(WITNESSES, some)
    let [start, bytes] = [0, 0]
    for (const [last, witness] of witnesses.entries()) {
      bytes += witness === undefined ? 0 : sizeIn(witness)
      if (bytes < pageBytes && last < some.length - 1) continue
      const page = some.slice(start, last + 1)
      const values = await readTable(VALUES, page)
      if (!page.every((key, at) => agree(key, values[at], witnesses[start + at]))) throw corruptionError()
      yield page.map((key, at) => [key, values[at]])
      start = last + 1
      bytes = 0
    }
  }
}

/**
 * Returns the keys that operations delete, with the sizes of their current values. Witnesses are left out. The sizes
 * aren't verified.
 */
export async function readDeletions(
  reader: Reader,
  operations: readonly Operation[],
): Promise<[key: string, sizeBytes: number][]> {
  const keys = operations.filter(({ type, key }) => type === 'del' && key < WITNESSES).map(({ key }) => key)
  if (keys.length === 0) return []
  // Sizes only guide compaction, so a failed read must not fail the write.
  const records = await reader
    .getMany(keys.map((key) => (key < VALUES ? key : WITNESSES + key.slice(1))))
    .catch(() => [])
  return keys.map((key, at) => {
    const record = records[at]
    return [key, record === undefined ? 0 : key < VALUES ? record.length : sizeIn(record)]
  })
}

/** Reads up to `count` entries, from the snapshot if one is given and otherwise as of the call. */
export async function readPage(
  reader: Reader,
  given: AbstractSnapshot | undefined,
  wanted: Range,
  count: number,
): Promise<Page> {
  const snapshot = given ?? reader.snapshot()
  const iterators: Iterator[] = []
  const iterate = (records: Range): Iterator => {
    iterators.push(openIterator(reader, snapshot, records))
    return iterators.at(-1) as Iterator
  }
  try {
    return await readPageFrom(iterate, wanted, count)
  } finally {
    await Promise.all(iterators.map((iterator) => iterator.close()))
    if (given === undefined) await snapshot.close()
  }
}

export function openIterator(reader: Reader, snapshot: AbstractSnapshot, { gte, lt, reverse }: Range): Iterator {
  // `ref` throws if the snapshot is closed, which keeps classic-level from using freed memory.
  snapshot.ref()
  snapshot.unref()
  const options = { gte, lt, reverse, snapshot, highWaterMarkBytes: 2 * LEVEL_LIMITS.pageBytes }
  return reader.iterator(options)
}

/**
 * Reads up to `count` entries. A LevelDB iterator skips an unreadable table file, and classic-level reports the error
 * only at the end of the iterator's range. So the page's key range is first determined from the checksum records
 * (witnesses), and then a second iterator reads the values to the very end of that range.
 */
export async function readPageFrom(iterate: (records: Range) => Records, wanted: Range, count: number): Promise<Page> {
  const inTable = (table: string, { gte, lt, reverse }: Range): Records =>
    iterate({ gte: table + gte, lt: table + lt, reverse })
  const witnessRecords = inTable(WITNESSES, wanted)
  const { witnesses, isAll } = await readWitnesses(witnessRecords, count)
  const range = isAll ? wanted : through(wanted, (witnesses.at(-1) as Entry)[0].slice(1))
  const valueRecords = inTable(VALUES, range)
  const values = await readValues(valueRecords, witnesses)
  const entries = values.map(([key, sealed]): Entry => [key.slice(1), sealed])
  const matches = ([key, sealed]: Entry, at: number): boolean => {
    const [witnessKey, witness] = witnesses[at] as Entry
    return witnessKey === WITNESSES + key && agree(key, sealed, witness)
  }
  if (entries.length === witnesses.length && entries.every(matches)) return { entries, range }
  for (const records of [witnessRecords, valueRecords]) await throwIfUnreadable(records)
  throw corruptionError()
}

/**
 * Returns the page with `changes` applied. A change of null deletes its key, and undefined leaves the key unchanged.
 */
export function withChanges(page: Page, changes: ReadonlyMap<string, Sealed | null | undefined>): Page {
  if (changes.size === 0) return page
  const merged = new Map(page.entries)
  for (const [key, sealed] of changes) {
    if (sealed === null) merged.delete(key)
    else if (sealed !== undefined) merged.set(key, sealed)
  }
  const sign = page.range.reverse ? -1 : 1
  return { entries: [...merged].sort(([one], [other]) => (one < other ? -sign : sign)), range: page.range }
}

export function sizeOf(entries: readonly (readonly [key: string, value: { readonly length: number }])[]): number {
  return entries.reduce((sum, [key, { length }]) => sum + key.length + length, 0)
}

async function readWitnesses(iterator: Records, count: number): Promise<{ witnesses: Entry[]; isAll: boolean }> {
  const witnesses = await iterator.nextv(count)
  let bytes = 0
  const last = witnesses.findIndex(
    ([key, witness]) => (bytes += key.length + sizeIn(witness)) >= LEVEL_LIMITS.pageBytes,
  )
  if (last !== -1) return { witnesses: witnesses.slice(0, last + 1), isAll: false }
  const isAll = witnesses.length === 0 || (witnesses.length < count && (await iterator.nextv(1)).length === 0)
  return { witnesses, isAll }
}

/**
 * Reads to the end of the range, or one entry past the last witness. classic-level keeps a copy of an iterator's
 * last batch until a full garbage collection, which V8 may put off because it can't see that memory. So after large
 * values, the end of the range is read as a batch of its own.
 */
async function readValues(iterator: Records, witnesses: readonly Entry[]): Promise<Entry[]> {
  const isLarge = witnesses.reduce((sum, [, witness]) => sum + sizeIn(witness), 0) > MAX_HELD_BYTES
  const wantedCount = witnesses.length + (isLarge ? 0 : 1)
  let entries: Entry[] = []
  while (entries.length <= witnesses.length) {
    const more = await iterator.nextv(Math.max(1, wantedCount - entries.length))
    if (more.length === 0) break
    entries = entries.length === 0 ? more : entries.concat(more)
  }
  return entries
}

/**
 * Moves the iterator to its end, which throws if the iterator has skipped an unreadable table file. This distinguishes
 * an I/O error from corruption.
 */
async function throwIfUnreadable(iterator: Records): Promise<void> {
  iterator.seek('\0')
  await iterator.nextv(1)
}
