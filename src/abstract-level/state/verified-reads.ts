// Reads committed values, and checks each against its checksum record, which holds the value's checksum and size (see
// `records.ts`). A mismatch throws LEVEL_CORRUPTION; LevelDB's errors are passed on.
import type { AbstractSnapshot } from 'abstract-level'
import type { Range } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Operation, Reader } from './database.js'
import type { Read } from './fenced-database.js'
import { CHECKSUMS, type Sealed, sizeIn, VALUES, verified } from './records.js'

export type Entry = readonly [key: string, sealed: Sealed]

/** A key and its value, if it has one. */
export type Lookup = readonly [key: string, sealed: Sealed | undefined]

/** One page of a range read: `range` is the part of the requested range that `entries` covers. */
export interface Page {
  readonly entries: readonly Entry[]
  readonly range: Range
}

/** `readDeletions` takes this many operations at a time, and reads at most `MAX_SAMPLES` sizes for them. */
const SLICE_OPERATIONS = 8_192
const MAX_SAMPLES = 512

/** Reads and verifies one key. Without a LevelDB snapshot, no commit of this key may be in progress. */
export function readSync(reader: Reader, key: string, snapshot?: AbstractSnapshot): Sealed | undefined {
  // Pass the key as bytes, because classic-level 3.0.0's `getSync` can truncate a non-ASCII string key.
  const options = { keyEncoding: 'buffer', valueEncoding: 'buffer', snapshot }
  const sealed = reader.getSync<Buffer, Buffer>(Buffer.from(VALUES + key), options)
  const checksumRecord = reader.getSync<Buffer, Buffer>(Buffer.from(CHECKSUMS + key), options)
  return verified(key, sealed, checksumRecord)
}

/** Reads and verifies several keys, from the LevelDB snapshot if one is given and otherwise as of the call. */
export async function readMany(
  reader: Reader,
  keys: readonly string[],
  snapshot?: AbstractSnapshot,
): Promise<(Sealed | undefined)[]> {
  const wanted: string[] = []
  for (const key of keys) wanted.push(VALUES + key, CHECKSUMS + key)
  const found = await (snapshot === undefined ? reader.getMany(wanted) : reader.getMany(wanted, { snapshot }))
  return keys.map((key, at) => verified(key, found[2 * at], found[2 * at + 1]))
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
    const checksums = await readTable(CHECKSUMS, some)
    let start = 0
    let bytes = 0
    for (const [last, checksumRecord] of checksums.entries()) {
      bytes += checksumRecord === undefined ? 0 : sizeIn(checksumRecord)
      if (bytes < pageBytes && last < some.length - 1) continue
      const page = some.slice(start, last + 1)
      const values = await readTable(VALUES, page)
      yield page.map((key, at) => [key, verified(key, values[at], checksums[start + at])])
      start = last + 1
      bytes = 0
    }
  }
}

/**
 * Yields the keys that operations delete, with the sizes of their current values, in slices that are quick to process.
 * Checksum records are left out. The sizes only guide compaction, so they aren't verified. Among many deletions, one
 * size chosen at random stands for a few neighbours, which leaves the expected total unchanged.
 */
export async function* readDeletions(
  reader: Reader,
  operations: readonly Operation[],
): AsyncGenerator<[key: string, sizeBytes: number][]> {
  for (let first = 0; first < operations.length; first += SLICE_OPERATIONS) {
    const keys = operations
      .slice(first, first + SLICE_OPERATIONS)
      .filter(({ type, key }) => type === 'del' && key < CHECKSUMS)
      .map(({ key }) => key)
    if (keys.length === 0) continue
    const stride = Math.ceil(keys.length / MAX_SAMPLES)
    const samples: string[] = []
    for (let at = 0; at < keys.length; at += stride) {
      samples.push(keys[at + Math.floor(Math.random() * Math.min(stride, keys.length - at))] as string)
    }
    // A failed read must not fail the write.
    const records = await reader
      .getMany(samples.map((key) => (key < VALUES ? key : CHECKSUMS + key.slice(1))))
      .catch(() => [])
    const sizes = samples.map((key, at) => {
      const record = records[at]
      return record === undefined ? 0 : key < VALUES ? record.length : sizeIn(record)
    })
    yield keys.map((key, at) => [key, sizes[Math.floor(at / stride)] as number])
  }
}

export function sizeOf(entries: readonly (readonly [key: string, value: { readonly length: number }])[]): number {
  return entries.reduce((sum, [key, { length }]) => sum + key.length + length, 0)
}
