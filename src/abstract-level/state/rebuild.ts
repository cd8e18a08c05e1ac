// Copies a database that an earlier release has written to. Its tables may be in the wrong order (see
// `fenced-database.ts`), which misleads lookups by key, but not iterators. So a copy by iterator is right, unless LevelDB
// has already undone a deletion. The record that came back then lacks its counterpart, which is reported as corruption.
import { RaftError, textOf } from '../../errors.js'
import { ALL_KEYS, isEmpty, remainder } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Database, Operation } from './database.js'
import type { PinnedScan } from './pinned-scan.js'
import { addRecords } from './records.js'

/** A copy of more pages than this delays the start noticeably, so it is announced. */
const QUIET_PAGES = 64

/**
 * Copies and verifies all keys and values, and then writes `last`.
 * @param target - an empty database
 * @throws LevelError LEVEL_CORRUPTION; RaftError RAFT_STORAGE; LevelDB's errors
 */
export async function rebuild(scan: PinnedScan, target: Database, last: readonly Operation[]): Promise<void> {
  for (let [left, pages, count] = [ALL_KEYS, 1, LEVEL_LIMITS.pageEntries]; !isEmpty(left); pages++) {
    const { entries, range } = await scan.page(left, count)
    const operations: Operation[] = []
    for (const [key, sealed] of entries) addRecords(operations, key, sealed)
    await target.write(operations).catch(failRebuild)
    left = remainder(left, range)
    count = Math.min(2 * entries.length + 1, LEVEL_LIMITS.pageEntries)
    if (pages !== QUIET_PAGES) continue
    const text =
      'A LevelState is copying and verifying the database of an earlier release once, which delays this start'
    process.emitWarning(text, 'HeliosRaftWarning')
  }
  await target.write(last).catch(failRebuild)
}

export function failRebuild(cause: unknown): never {
  const text = `a LevelState could not copy the database of an earlier release, and has not changed it: ${textOf(cause)}`
  throw new RaftError('RAFT_STORAGE', `${text}; fix the disk or free space for a second copy, then restart`, { cause })
}
