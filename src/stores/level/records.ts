// The small records of a log in LevelDB: schema, hard state, identity, bounds, term runs and configuration positions.
// Each record's CRC covers its key (stores/files/record.ts). Entries have their own format (codec/entry-codec.ts).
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

/** Version of the database format. Raise it when an older release could misread what a newer one writes. */
export const SCHEMA_VERSION = 1

/** Where the log begins and ends. */
interface Bounds {
  readonly baseIndex: LogIndex
  readonly baseTerm: Term
  readonly lastIndex: LogIndex
}

/** Encodes the schema version record, which must stay readable by every release. */
export function encodeSchema(key: Uint8Array): Uint8Array {
  return new RecordWriter().count(SCHEMA_VERSION).seal(key)
}

export function decodeSchema(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): number {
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

/** Encodes the term of a run. The key holds the run's first index. */
export function encodeTermRun(key: Uint8Array, term: Term): Uint8Array {
  return new RecordWriter().count(term).seal(key)
}

export function decodeTermRun(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): Term {
  return new RecordReader(key, record, damage).finish((reader) => reader.count())
}

/** Encodes an empty record, whose key marks the index of a configuration entry. */
export function encodeMark(key: Uint8Array): Uint8Array {
  return new RecordWriter().seal(key)
}

export function checkMark(key: Uint8Array, record: Uint8Array, damage: RecordErrorFactory): void {
  new RecordReader(key, record, damage).finish(() => undefined)
}
