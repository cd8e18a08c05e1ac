// Encodes the metadata of a batch: hard state, identity, and any reset or compaction of the log. The first batch of a
// segment also holds a checkpoint of all earlier segments, so that startup reads only one segment. This file defines
// the field order.
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { entryOverheadBytes, readEntry, writeEntry } from '../../codec/entries-field.js'
import type { LogEntry, LogIndex, Term } from '../../core/types.js'
import {
  readHardState,
  readIdentity,
  type RecordErrorFactory,
  RecordReader,
  RecordWriter,
  writeHardState,
  writeIdentity,
} from '../files/record.js'
import { shapeProblem } from '../files/shape-problem.js'
import type { Change, LogState } from './log-state.js'

/** The changes that a batch makes, other than its entries. */
export interface BatchMetadata extends Omit<Change, 'entries'> {
  /** The state before this batch. Only in the first batch of each segment. */
  readonly checkpoint?: LogState
  /**
   * Whether this batch seals the segment. The log then continues in the next segment, so a missing next segment means
   * data loss.
   */
  readonly isSealed?: boolean
}

/** Size of a pair of 8-byte numbers. */
const PAIR_BYTES = 16
/** Minimum size of a stored entry: its length prefix and its header. */
const MIN_ENTRY_BYTES: number = 4 + entryOverheadBytes
const NOTHING = new Uint8Array()

/** Encodes batch metadata. Empty metadata, the usual case, takes no bytes. */
export function encodeMetadata(metadata: BatchMetadata): Uint8Array {
  const { checkpoint, hardState, identity, resetTo, compactTo, isSealed = false } = metadata
  if ((checkpoint ?? hardState ?? identity ?? resetTo ?? compactTo) === undefined && !isSealed) return NOTHING
  const writer = new RecordWriter().flag(isSealed)
  writeOptional(writer, checkpoint, (state) => writeState(writer, state))
  writeOptional(writer, hardState, (state) => writeHardState(writer, state))
  writeOptional(writer, identity, (value) => writeIdentity(writer, value))
  writeOptional(writer, resetTo, ({ index, term }) => writer.count(index).count(term))
  writeOptional(writer, compactTo, (index) => writer.count(index))
  return writer.seal(NOTHING)
}

export function decodeMetadata(bytes: Uint8Array, damage: RecordErrorFactory): BatchMetadata {
  if (bytes.byteLength === 0) return {}
  return new RecordReader(NOTHING, bytes, damage).finish((reader) => {
    const isSealed = reader.flag()
    const checkpoint = reader.flag() ? readState(reader, damage) : undefined
    const hardState = reader.flag() ? readHardState(reader) : undefined
    const identity = reader.flag() ? (readIdentity(reader) ?? undefined) : undefined
    const resetTo = reader.flag() ? { index: reader.count(), term: reader.count() } : undefined
    const compactTo = reader.flag() ? reader.count() : undefined
    return {
      isSealed,
      ...(checkpoint === undefined ? {} : { checkpoint }),
      ...(hardState === undefined ? {} : { hardState }),
      ...(identity === undefined ? {} : { identity }),
      ...(resetTo === undefined ? {} : { resetTo }),
      ...(compactTo === undefined ? {} : { compactTo }),
    }
  })
}

function writeState(writer: RecordWriter, { shape, hardState, identity, configurations, pieces }: LogState): void {
  writer.count(shape.baseIndex).count(shape.baseTerm).count(shape.lastIndex)
  writePairs(
    writer,
    shape.runs.map(({ first, term }) => [first, term]),
  )
  writePairs(
    writer,
    pieces.map(({ first, segment }) => [first, segment]),
  )
  writer.count(configurations.length)
  for (const entry of configurations) writer.bytes(entryBytes(entry))
  writeHardState(writer, hardState)
  writeIdentity(writer, identity)
}

function readState(reader: RecordReader, damage: RecordErrorFactory): LogState {
  const bounds = { baseIndex: reader.count(), baseTerm: reader.count(), lastIndex: reader.count() }
  const runs = readPairs(reader).map(([first, term]) => ({ first, term }))
  const pieces = readPairs(reader).map(([first, segment]) => ({ first, segment }))
  const configurations = readItems(reader, MIN_ENTRY_BYTES, () =>
    readEntry(new ByteReader(reader.bytes(), 'A configuration')),
  )
  const shape = { ...bounds, runs, configurations: configurations.map(({ index }) => index) }
  const problem = shapeProblem(shape)
  if (problem !== null) throw damage(problem)
  return { shape, pieces, configurations, hardState: readHardState(reader), identity: readIdentity(reader) }
}

function entryBytes(entry: LogEntry): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(entryOverheadBytes + entry.data.byteLength), 0)
  writeEntry(writer, entry)
  return writer.bytes
}

function writeOptional<T>(writer: RecordWriter, value: T | undefined, write: (value: T) => unknown): void {
  writer.flag(value !== undefined)
  if (value !== undefined) write(value)
}

function writePairs(writer: RecordWriter, pairs: readonly (readonly [LogIndex, Term | number])[]): void {
  writer.count(pairs.length)
  for (const [one, other] of pairs) writer.count(one).count(other)
}

function readPairs(reader: RecordReader): [number, number][] {
  return readItems(reader, PAIR_BYTES, () => [reader.count(), reader.count()])
}

function readItems<T>(reader: RecordReader, itemBytes: number, read: () => T): T[] {
  return Array.from({ length: reader.items(itemBytes) }, read)
}
