// Repairs and verifies, in place, a database written by an earlier release that didn't avoid google/leveldb#320 (see
// `fenced-database.ts`). Its tables may be in the wrong order, so lookups by key can return old values, although
// iterators are correct. If LevelDB has already undone a deletion, only one of the key's two records (the value and the
// checksum record) is back, which is reported as corruption. The last step marks the database as repaired, so the next
// start repeats an interrupted repair.
import type { ProgressLog } from '../../node/layer-access.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { lacksFiles } from '../../stores/level/failures.js'
import { operationsIn } from '../../stores/level/journal-content.js'
import { findMisorderedKeys, type MisorderedKey } from '../../stores/level/misordered-keys.js'
import { ALL_KEYS, isEmpty, remainder } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Database, Operation, Reader } from './database.js'
import { failDamaged, GuardedLevel, type GuardedLevelOptions, verify } from './guarded-level.js'
import { FENCED_KEY, fencedOperation, RECEIPTS } from './records.js'
import { readPage } from './verified-pages.js'
import { sizeOf } from './verified-reads.js'

/** Progress is logged each time this many bytes have been read. */
const PROGRESS_BYTES = 128 * 1024 * 1024

/**
 * Opens a database, and repairs it if its last commit was made by a release that didn't avoid google/leveldb#320.
 * @throws LevelError LEVEL_CORRUPTION; what `GuardedLevel.open` throws
 */
export async function openRepaired(
  location: string,
  options: GuardedLevelOptions,
  log: ProgressLog,
): Promise<Database> {
  let database = await GuardedLevel.open(location, options)
  try {
    const lastReceipt = await retryOnExhaustion(() => unfencedReceipt(database.reader), lacksFiles)
    if (lastReceipt === undefined) return database
    // Close the database while its table files are checked, because a compaction would delete them, and could still
    // undo a deletion.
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

/**
 * Returns the key of the last commit record (receipt) if a release that didn't avoid google/leveldb#320 stored it;
 * otherwise undefined.
 */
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
  // Skip keys that are in LevelDB's write-ahead log. Their latest version is newer than all tables, so they need no
  // repair, and the repair must not delete them.
  const verified = await retryOnExhaustion(() => verify(location, 0), lacksFiles)
  const written = new Set(operationsIn(verified?.journals ?? []).map(([key]) => Buffer.from(key).toString()))
  return keys.filter(({ key }) => !written.has(key.toString()))
}

async function rewrite(database: Database, keys: readonly MisorderedKey[]): Promise<void> {
  // Rewrite the deletions first, because a compaction during the repair can lose a deletion, but not a value.
  const deleted = keys.filter(({ isDeleted }) => isDeleted)
  await database.write(deleted.map(({ key }): Operation => ({ type: 'del', key: key.toString() })))
  for (const { key } of keys.filter(({ isDeleted }) => !isDeleted)) {
    const range = { gte: key.toString(), lte: key.toString() }
    const records = await retryOnExhaustion(() => database.reader.iterator(range).all(), lacksFiles)
    await database.write(records.map(([key, value]): Operation => ({ type: 'put', key, value })))
  }
}

async function verifyRecords(reader: Reader, onProgress: OnProgress): Promise<void> {
  for (let left = ALL_KEYS, doneBytes = 0, count = LEVEL_LIMITS.pageEntries; !isEmpty(left);) {
    const { entries, range } = await retryOnExhaustion(
      () => readPage(reader, undefined, { range: left, count }),
      lacksFiles,
    )
    left = remainder(left, range)
    count = Math.min(2 * entries.length + 1, LEVEL_LIMITS.pageEntries)
    doneBytes += sizeOf(entries)
    onProgress({ doneBytes })
  }
}
