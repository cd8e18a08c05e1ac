// Bounds LevelDB's info log, which gains about 3 KiB per compaction and is rotated only at startup.
import { stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'

export const INFO_LOG = 'LOG'
/** The info log is emptied when it takes more disk space than this. */
export const MAX_INFO_LOG_BYTES: number = 1024 * 1024

/**
 * Frees the space of an info log that is too large. LevelDB continues at its old offset, so the file becomes sparse.
 * Windows would fill that gap with zeros. Never rejects: LevelDB also runs without an info log.
 */
export async function trimInfoLog(folder: string): Promise<void> {
  if (process.platform === 'win32') return
  const path = join(folder, INFO_LOG)
  const { blocks = 0 } = (await stat(path).catch(() => null)) ?? {}
  if (blocks * 512 > MAX_INFO_LOG_BYTES) await truncate(path).catch(() => undefined)
}
