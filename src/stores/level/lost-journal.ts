// Detects that another program has deleted, rotated or truncated a journal, as logrotate does to `*.log`, and saves its
// writes. LevelDB notices none of this, and keeps writing to its descriptor. The check reads the file, because sizes
// and inode numbers prove nothing: a truncated journal regains its size with the next write, and some file systems
// change inode numbers.
//
// If a truncation removes only the last second of a journal, and a write follows before the next check, only the next
// start finds it.
import type { Level } from 'level'
import { hasCode } from '../../base/values.js'
import { readSome } from '../files/file-calls.js'
import { openWithoutReserve } from '../files/open-file.js'
import { BYTES, type LevelDatabase } from './database.js'
import { COUNT_KEY } from './keys.js'

/** This many bytes are never all zero at the start of a journal, or at the end of a durable write. */
const PROBE_BYTES = 16

/**
 * Resolves to whether the next start would miss the journal at `path`, or one of the durable writes that ended at
 * `ends`, where 0 stands for its first write. Rejects if the file can't be read for a reason that may pass.
 */
export async function isJournalLost(path: string, ends: readonly number[]): Promise<boolean> {
  const file = await openWithoutReserve(path, 'r').catch((error: unknown) => {
    // logrotate's `create` leaves a file that may belong to another user.
    if (hasCode(error, 'ENOENT', 'EACCES')) return null
    throw error
  })
  if (file === null) return true
  try {
    for (const endBytes of ends) {
      const bytes = new Uint8Array(PROBE_BYTES)
      await readSome(file.fd, bytes, Math.max(0, endBytes - PROBE_BYTES))
      if (!bytes.some(Boolean)) return true
    }
    return false
  } finally {
    await file.close()
  }
}

/** Makes LevelDB start a new journal, and write all that it holds in memory to a table. */
export async function flushLevel<K, V>(level: Level<K, V>): Promise<void> {
  // Every requested compaction begins with a flush. This range is before all keys, so nothing else is compacted.
  const noKey = new Uint8Array()
  await (level as Pick<LevelDatabase, 'compactRange' | 'close'>).compactRange?.(noKey, noKey, BYTES)
  // Only the next write reports a failed flush. This one is harmless, because that key is read only from journals.
  await level.del(COUNT_KEY, BYTES)
}
