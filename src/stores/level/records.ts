// The small records of a log in LevelDB: schema, hard state, identity, bounds, term runs and configuration positions.
// Each record's CRC covers its key (stores/files/record.ts). Entries have their own format (codec/batch-record.ts).
// Source: H88, H89.
import type { HardState, LogIndex, Term } from '../../core/types.js'
import type { LogPosition, StoreIdentity } from '../../interfaces/log-store.js'
import {
  type RecordErrorFactory,
  readHardState,
  readIdentity,
  RecordReader,
  RecordWriter,
  writeHardState,
  writeIdentity,
} from '../files/record.js'
import { BYTES, type LevelBatch } from './database.js'
import { keyOf, TABLE } from './keys.js'

/** Version of the database format. Raise it when an older release could misread what a newer one writes. */
export const SCHEMA_VERSION = 2
/** The version of a log that has one record per entry. A log keeps the version that it was created with. */
export const SCHEMA_WITHOUT_BATCHES = 1
/**
 * The most entries in a batch record. Its key is its last index, so the first key at or after an index holds that entry,
 * and deleting the keys up to an index never deletes a later entry. Part of the format: readers look this far for a key.
 */
export const MAX_BATCH_ENTRIES = 256

/** Where the log begins and ends. */
interface Bounds {
  readonly baseIndex: LogIndex
  readonly baseTerm: Term
  readonly lastIndex: LogIndex
}

/** Encodes a record of one integer: the term of a run, or the schema version, which every release must be able to read. */
export function encodeCount(key: Uint8Array, count: number): Uint8Array {
  return new RecordWriter().count(count).seal(key)
}

export function decodeCount(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): number {
  return new RecordReader(key, record, damage).finish((reader) => reader.count())
}

export function encodeHardState(key: Uint8Array, hardState: HardState): Uint8Array {
  return writeHardState(new RecordWriter(), hardState).seal(key)
}

export function decodeHardState(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): HardState {
  return new RecordReader(key, record, damage).finish(readHardState)
}

export function encodeIdentity(key: Uint8Array, identity: StoreIdentity | null): Uint8Array {
  return writeIdentity(new RecordWriter(), identity).seal(key)
}

export function decodeIdentity(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): StoreIdentity | null {
  return new RecordReader(key, record, damage).finish(readIdentity)
}

export function encodeBounds(key: Uint8Array, bounds: Bounds): Uint8Array {
  return new RecordWriter().count(bounds.baseIndex).count(bounds.baseTerm).count(bounds.lastIndex).seal(key)
}

export function decodeBounds(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): Bounds {
  return new RecordReader(key, record, damage).finish((reader) => ({
    baseIndex: reader.count(),
    baseTerm: reader.count(),
    lastIndex: reader.count(),
  }))
}

export function encodeCommitted(key: Uint8Array, { index, term }: LogPosition): Uint8Array {
  return new RecordWriter().count(index).count(term).seal(key)
}

/** Decodes the commit position. Returns null for a corrupt record, because it is safe to lose. */
export function decodeCommitted(key: Uint8Array, record: Uint8Array): LogPosition | null {
  try {
    const reader = new RecordReader(key, record, (reason) => new Error(reason))
    return reader.finish(() => ({ index: reader.count(), term: reader.count() }))
  } catch {
    return null
  }
}

/** Encodes an empty record, whose key marks the index of a configuration entry. */
export function encodeMark(key: Uint8Array): Uint8Array {
  return new RecordWriter().seal(key)
}

export function checkMark(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): void {
  new RecordReader(key, record, damage).finish(() => undefined)
}

/** Adds a record of the meta table to a batch. */
export function putMeta<T>(
  batch: LevelBatch,
  index: number,
  encode: (key: Uint8Array, value: T) => Uint8Array,
  value: T,
): void {
  const key = keyOf(TABLE.meta, index)
  batch.put(key, encode(key, value), BYTES)
}
