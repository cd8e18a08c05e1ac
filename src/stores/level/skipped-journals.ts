// Recovers the writes that LevelDB drops when it can't open or read a journal during recovery, as when file descriptors
// run out at that moment. LevelDB reports success, deletes the journal, and mentions the error only in its info log.
// The option that prevents this, `paranoid_checks`, is not available in classic-level.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DatabaseOptions, Level } from 'level'
import { syncDirectory } from '../files/directory.js'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { BYTES } from './database.js'
import { lacksFiles } from './failures.js'
import { INFO_LOG } from './info-log.js'
import { operationsIn, type VerifiedJournal, type VerifiedJournals } from './journal-content.js'
import { keepJournals, releaseJournals } from './kept-journals.js'
import { loadLevel } from './load-level.js'

const IGNORED_READ_ERROR = /\(ignoring error\).*IO error/

/**
 * Opens LevelDB, makes sure that it contains every write in its journals, and syncs the directory. After a failure or a
 * crash at any step, the next call still finds those writes.
 * @param verified - null to create a database
 * @throws RaftError RAFT_CORRUPTION; LevelDB's and the system's errors
 */
export async function openWithJournals<K, V>(
  folder: string,
  verified: VerifiedJournals | null,
  options: DatabaseOptions<K, V>,
): Promise<Level<K, V>> {
  const Level = await loadLevel()
  const journals = verified === null ? [] : await keepJournals(folder, verified)
  // Construct the Level only after the journals are kept, because it opens the database immediately. Allow creation
  // only for a new database: LevelDB treats any error in accessing CURRENT as a missing database, and creating one
  // would delete the tables.
  const level = new Level<K, V>(folder, { ...options, createIfMissing: verified === null })
  await level.open()
  try {
    if (!(await hasReplayed(folder, journals))) await retryOnExhaustion(() => writeAgain(level, journals), lacksFiles)
    // LevelDB doesn't sync the directory after creating a journal, and `verifyDatabase` treats a missing journal as
    // corruption.
    await syncDirectory(folder)
    await releaseJournals(folder)
    return level
  } catch (error) {
    await level.close()
    throw error
  }
}

async function hasReplayed(folder: string, journals: readonly VerifiedJournal[]): Promise<boolean> {
  if (journals.length === 0) return true
  // The info log may be missing, because LevelDB runs without one if it can't create it. The replay then counts as
  // unconfirmed.
  const text = await retryOnExhaustion(() => readFile(join(folder, INFO_LOG), 'latin1')).catch(() => '')
  const replayed = [...text.matchAll(/Recovering log #(\d+)/g)].map(([, number]) => Number(number))
  return journals.every(({ number }) => replayed.includes(number)) && !IGNORED_READ_ERROR.test(text)
}

/** Writes the journals' content as one batch. That is harmless if LevelDB has replayed them after all. */
async function writeAgain<K, V>(level: Level<K, V>, journals: readonly VerifiedJournal[]): Promise<void> {
  await level.open()
  const batch = level.batch()
  for (const [key, value] of operationsIn(journals)) {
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
