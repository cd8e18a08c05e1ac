// Repairs and verifies, in place, a database that an earlier release has committed to. Its tables may be in the wrong
// order (see `fenced-database.ts`), which misleads lookups by key, but not iterators. If LevelDB has already undone a
// deletion, the record that came back lacks its counterpart, which is reported as corruption. The database is marked as
// fenced last, so the next start repeats an interrupted repair.
import type { ProgressLog } from '../../node/disks/open-context.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { lacksFiles } from '../../stores/level/failures.js'
import { operationsIn } from '../../stores/level/journal-content.js'
import { findMisorderedKeys, type MisorderedKey } from '../../stores/level/misordered-keys.js'
import { ALL_KEYS, isEmpty, remainder } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Database, Operation, Reader } from './database.js'
import { failDamaged, GuardedLevel, type GuardedLevelOptions, verify } from './guarded-level.js'
import { FENCED_KEY, fencedOperation, RECEIPTS } from './records.js'
import { readPage, sizeOf } from './verified-reads.js'

/** Bytes read between two log lines. */
const PROGRESS_BYTES = 128 * 1024 * 1024

/** Opens a database, and repairs it if necessary. @throws LevelError LEVEL_CORRUPTION; what `GuardedLevel.open` throws */
export async function openRepaired(
  location: string,
  options: GuardedLevelOptions,
  log: ProgressLog,
): Promise<Database> {
  let database = await GuardedLevel.open(location, options)
  try {
    const lastReceipt = await retryOnExhaustion(() => unfencedReceipt(database.reader), lacksFiles)
    if (lastReceipt === undefined) return database
    // Close it, because a compaction would delete tables while they are read, and could still undo a deletion.
    await database.close()
    const keys = await keysToRepair(location, progressOf('Checking the tables of an earlier release', log))
    database = await GuardedLevel.open(location, options)
    await rewrite(database, keys)
    await verifyRecords(database.reader, progressOf('Verifying the records of an earlier release', log))
    await database.write([fencedOperation(lastReceipt)])
    log({ repairedKeyCount: keys.length }, 'State of an earlier release verified')
    return database
  } catch (error) {
    await database.close()
    throw error
  }
}

/** Returns the key of the last receipt if an earlier release has stored it. */
async function unfencedReceipt(reader: Reader): Promise<string | undefined> {
  const lastReceipt = (await reader.iterator(RECEIPTS).all()).at(-1)?.[0]
  const [fenced] = await reader.getMany([FENCED_KEY])
  return lastReceipt === fenced?.toString() ? undefined : lastReceipt
}

type OnProgress = (progress: { readonly doneBytes: number }) => void

function progressOf(message: string, log: ProgressLog): OnProgress {
  let loggedBytes = 0
  log({ doneBytes: 0 }, message)
  return (progress) => {
    if (progress.doneBytes - loggedBytes < PROGRESS_BYTES) return
    loggedBytes = progress.doneBytes
    log(progress, message)
  }
}

async function keysToRepair(location: string, onProgress: OnProgress): Promise<readonly MisorderedKey[]> {
  const keys = await retryOnExhaustion(() => findMisorderedKeys(location, onProgress), lacksFiles).catch(failDamaged)
  // A key in a journal has a version that is newer than all tables, so it needs no repair, and may not be deleted.
  const verified = await retryOnExhaustion(() => verify(location, 0), lacksFiles)
  const written = new Set(operationsIn(verified?.journals ?? []).map(([key]) => Buffer.from(key).toString()))
  return keys.filter(({ key }) => !written.has(key.toString()))
}

async function rewrite(database: Database, keys: readonly MisorderedKey[]): Promise<void> {
  // Deletions come first, because only they can be lost in a compaction.
  const deleted = keys.filter(({ isDeleted }) => isDeleted)
  await database.write(deleted.map(({ key }): Operation => ({ type: 'del', key: key.toString() })))
  for (const { key } of keys.filter(({ isDeleted }) => !isDeleted)) {
    const range = { gte: key.toString(), lte: key.toString() }
    const records = await retryOnExhaustion(() => database.reader.iterator(range).all(), lacksFiles)
    await database.write(records.map(([key, value]): Operation => ({ type: 'put', key, value })))
  }
}

async function verifyRecords(reader: Reader, onProgress: OnProgress): Promise<void> {
  for (let [left, doneBytes, count] = [ALL_KEYS, 0, LEVEL_LIMITS.pageEntries]; !isEmpty(left); ) {
    const { entries, range } = await retryOnExhaustion(() => readPage(reader, undefined, left, count), lacksFiles)
    left = remainder(left, range)
    count = Math.min(2 * entries.length + 1, LEVEL_LIMITS.pageEntries)
    doneBytes += sizeOf(entries)
    onProgress({ doneBytes })
  }
}
