// Keeps a hard link to each journal, or a copy, while LevelDB opens the database, because LevelDB deletes even a
// journal that it has failed to replay. If only some journals are kept, as after a power cut, they are always the
// newest: replaying only older journals would undo later writes.
import { copyFile, link, readFile, rename, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '../files/directory.js'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { namesIn } from '../files/open-file.js'
import { DamagedFile } from './directory-guard.js'
import { journalName, type KeptJournal, keptJournalName, keptJournalsAmong } from './file-names.js'
import { scanJournal } from './journal.js'
import { replayable, type VerifiedJournal, type VerifiedJournals } from './journal-content.js'
import { syncWhole } from './journal-writer.js'

const UNFINISHED_COPY = 'journal-copy'

/**
 * Durably links or copies the journals whose writes the database must contain once it is open, and returns them. These
 * are the journals that were just verified, or those left by an earlier, interrupted attempt to open the database.
 * @throws RaftError RAFT_CORRUPTION; the system's errors
 */
export async function keepJournals(
  folder: string,
  { journals, lastSequence }: VerifiedJournals,
): Promise<readonly VerifiedJournal[]> {
  const kept = keptJournalsAmong(await namesIn(folder))
  // Reuse the kept journals only if nothing was written since. Any later write makes them obsolete, even one that left
  // them in place.
  if (journals.length === 0 && kept.every((journal) => journal.lastSequence >= lastSequence)) {
    return await Promise.all(kept.map((journal) => readKept(folder, journal)))
  }
  await releaseJournals(folder)
  for (const { number, records } of journals.toReversed()) {
    await keep(folder, { number, lastSequence, recordCount: records.length })
  }
  return journals
}

/** Durably deletes the kept journals. */
export async function releaseJournals(folder: string): Promise<void> {
  for (const journal of keptJournalsAmong(await namesIn(folder))) {
    await unlink(join(folder, keptJournalName(journal)))
    await syncDirectory(folder)
  }
}

async function keep(folder: string, journal: KeptJournal): Promise<void> {
  const source = join(folder, journalName(journal.number))
  const target = join(folder, keptJournalName(journal))
  // Sync the journal first, because a killed process may not have synced its last writes.
  await syncWhole(source)
  await link(source, target).catch(async () => {
    // Fall back to a copy, because some file systems have no hard links. If the link failed for another reason, the
    // copy fails too.
    const copy = join(folder, UNFINISHED_COPY)
    await retryOnExhaustion(() => copyFile(source, copy))
    await syncWhole(copy)
    await rename(copy, target)
  })
  await syncDirectory(folder)
}

async function readKept(folder: string, journal: KeptJournal): Promise<VerifiedJournal> {
  const path = join(folder, keptJournalName(journal))
  const records = replayable(scanJournal(await retryOnExhaustion(() => readFile(path))))
  if (records.length !== journal.recordCount) {
    throw new DamagedFile(path, `it has ${records.length} intact writes, not ${journal.recordCount}`)
  }
  return { number: journal.number, records }
}
