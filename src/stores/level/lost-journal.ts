// Detects that another program has deleted, rotated or truncated a journal, as logrotate does to `*.log`, and saves its
// writes. LevelDB notices none of this, and keeps writing to its descriptor. The check reads the file, because sizes
// and inode numbers prove nothing: a truncated journal regains its size with the next write, and some file systems
// change inode numbers.
import type { Level } from 'level'
import { hasCode } from '../../values.js'
import { readSome } from '../files/file-calls.js'
import { openWithoutReserve } from '../files/open-file.js'
import { BYTES, type LevelDatabase } from './database.js'
import { COUNT_KEY } from './keys.js'

/** This many bytes are never all zero at the start of a journal, or at the end of a durable write. */
const PROBE_BYTES = 16

/**
 * Resolves to whether the journal at `path` lacks the durable write that ended at `endBytes`, or its first write if
 * that is 0. Rejects if the file can't be read.
 */
export async function lacksWrite(path: string, endBytes: number): Promise<boolean> {
  const bytes = new Uint8Array(PROBE_BYTES)
  try {
    const file = await openWithoutReserve(path, 'r')
    await readSome(file.fd, bytes, Math.max(0, endBytes - PROBE_BYTES)).finally(() => file.close())
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error
  }
  return !bytes.some(Boolean)
}

/** Makes LevelDB start a new journal, and write all that it holds in memory to a table. */
export async function flushLevel<K, V>(level: Level<K, V>): Promise<void> {
  // Every requested compaction begins with a flush. This range is before all keys, so nothing else is compacted.
  const noKey = new Uint8Array()
  await (level as Pick<LevelDatabase, 'compactRange' | 'close'>).compactRange?.(noKey, noKey, BYTES)
  // Only the next write reports a failed flush. This one is harmless, because that key is read only from journals.
  await level.del(COUNT_KEY, BYTES)
}
