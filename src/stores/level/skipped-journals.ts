// Restores the writes that LevelDB drops when it can't open or read a journal during recovery, as when file descriptors
// run out at that moment. It reports success, deletes the journal, and mentions the error only in its info log. The
// option that prevents this, `paranoid_checks`, is not available in classic-level.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { textOf } from '../../errors.js'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { damaged } from '../files/failures.js'
import { LevelReader } from './binary-reader.js'
import { countIn } from './counted-batch.js'
import { BYTES, type LevelDatabase } from './database.js'
import { lacksFiles } from './failures.js'
import type { JournalRecord } from './journal.js'

/** A journal's intact records, read before LevelDB was opened. */
export interface VerifiedJournal {
  readonly number: number
  readonly records: readonly JournalRecord[]
}

type OpenLevel = Pick<LevelDatabase, 'open' | 'close' | 'batch'> & { readonly location: string }
/** A null value deletes the key. */
type Operation = readonly [key: Uint8Array, value: Uint8Array | null]

const INFO_LOG = 'LOG'
const IGNORED_READ_ERROR = /\(ignoring error\).*IO error/
/** Bytes before the operations of a write: sequence number (8), count (4). */
const HEADER_BYTES = 12
const PUT = 1

/**
 * Writes the journals' content again, unless LevelDB's info log confirms that it has replayed them all. Repeating the
 * writes is harmless. Call it right after opening the database, before any other write.
 * @throws RaftError RAFT_CORRUPTION if that fails, because the journals are gone by then
 */
export async function restoreSkippedJournals(level: OpenLevel, journals: readonly VerifiedJournal[]): Promise<void> {
  const used = journals.filter(({ records }) => records.length > 0)
  if (used.length === 0 || (await hasReplayed(level.location, used))) return
  const operations = used.flatMap(({ records }) => records.flatMap(operationsIn))
  await retryOnExhaustion(() => write(level, operations), lacksFiles).catch((error: unknown) => {
    const reason = `LevelDB may have skipped it, and its writes can't be stored again (${textOf(error)})`
    throw damaged(`'${level.location}'`, 'The journal', reason)
  })
}

async function hasReplayed(folder: string, journals: readonly VerifiedJournal[]): Promise<boolean> {
  // LevelDB runs without an info log if it can't create one, which confirms nothing.
  const text = await retryOnExhaustion(() => readFile(join(folder, INFO_LOG), 'latin1')).catch(() => '')
  const replayed = [...text.matchAll(/Recovering log #(\d+)/g)].map(([, number]) => Number(number))
  return journals.every(({ number }) => replayed.includes(number)) && !IGNORED_READ_ERROR.test(text)
}

function operationsIn(record: JournalRecord): readonly Operation[] {
  const reader = new LevelReader(Buffer.concat(record).subarray(HEADER_BYTES))
  const operations: Operation[] = []
  while (!reader.isAtEnd) {
    const isPut = reader.varint() === PUT
    operations.push([reader.text(), isPut ? reader.text() : null])
  }
  // Leave out the write's number, because numbering starts again in the new journal.
  return countIn(record) === null ? operations : operations.slice(0, -1)
}

async function write(level: OpenLevel, operations: readonly Operation[]): Promise<void> {
  await level.open()
  const batch = level.batch()
  for (const [key, value] of operations) {
    if (value === null) batch.del(key, BYTES)
    else batch.put(key, value, BYTES)
  }
  try {
    await batch.write({ sync: true })
  } catch (error) {
    // After a failure, LevelDB rejects every write until it is reopened.
    await level.close()
    throw error
  }
}
