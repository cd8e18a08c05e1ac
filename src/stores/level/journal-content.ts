// Decodes the writes in the records of LevelDB's journals.
import { LevelReader } from './binary-reader.js'
import { countIn } from './counted-batch.js'
import type { JournalRecord, JournalScan } from './journal.js'

/** A journal, read before LevelDB was opened. */
export interface VerifiedJournal {
  readonly number: number
  /** The journal's records that must be in the database after it opens, as selected by `replayable`. */
  readonly records: readonly JournalRecord[]
}

/** What LevelDB must replay when it opens a database. */
export interface VerifiedJournals {
  /** The journals that hold writes, oldest first. */
  readonly journals: readonly VerifiedJournal[]
  /** The highest sequence number that LevelDB has given to an operation, in these journals or earlier. */
  readonly lastSequence: number
}

/** A null value deletes the key. */
type Operation = readonly [key: Uint8Array, value: Uint8Array | null]

/** Bytes before the operations of a write: sequence number (8), count (4). */
const HEADER_BYTES = 12
const PUT = 1

/**
 * Returns the journal records to write again if LevelDB skips the journal. They include durable writes that follow a
 * torn write: LevelDB may have replayed those, and repeating only the earlier writes could overwrite them with older
 * values.
 */
export function replayable({ records, behind }: JournalScan): readonly JournalRecord[] {
  return [...records, ...behind.filter((record) => countIn(record) !== null)]
}

/** Returns the sequence number that LevelDB has given to the last operation of a write. */
export function lastSequenceIn(record: JournalRecord): number {
  const reader = new LevelReader(Buffer.concat(record, HEADER_BYTES))
  return reader.fixed64() + reader.fixed32() - 1
}

/**
 * Returns all operations in order. Omits those that record this library's numbering of durable writes, which restarts
 * each time the database is opened.
 */
export function operationsIn(journals: readonly VerifiedJournal[]): readonly Operation[] {
  return journals.flatMap(({ records }) => records.flatMap(operationsOf))
}

function operationsOf(record: JournalRecord): readonly Operation[] {
  const reader = new LevelReader(Buffer.concat(record).subarray(HEADER_BYTES))
  const operations: Operation[] = []
  while (!reader.isAtEnd) {
    const isPut = reader.varint() === PUT
    operations.push([reader.text(), isPut ? reader.text() : null])
  }
  return countIn(record) === null ? operations : operations.slice(0, -1)
}
