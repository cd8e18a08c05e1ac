// Measures the free space of a directory's volume, and the size of a directory's files. No function here rejects: a
// measurement that fails is reported as unknown.
import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { VolumeSpace } from '../../interfaces/volume-space.js'
import { fileCall } from './file-calls.js'
import { blockBytesOf } from './block-size.js'

/** LevelDB's info logs hold no data, and may be sparse files of any length. */
const INFO_LOGS = ['LOG', 'LOG.old']

/** Resolves to the space on the directory's volume; null if unknown, as on FUSE mounts that report a size of zero. */
export async function volumeSpaceOf(directory: string): Promise<VolumeSpace | null> {
  const stats = await fileCall('statfs', directory).catch(() => null)
  if (stats === null || !(stats.blocks * blockBytesOf(stats) > 0)) return null
  // `bavail` excludes the blocks that only root may use. Some systems report it as negative once those are in use.
  const freeBlocks = stats.bavail > stats.blocks ? 0 : stats.bavail
  return { freeBytes: freeBlocks * blockBytesOf(stats), totalBytes: stats.blocks * blockBytesOf(stats) }
}

/** Resolves to the total size of the files in a directory and its subdirectories. Files may vanish meanwhile. */
export async function directoryBytes(directory: string): Promise<number> {
  let sizeBytes = 0
  for (const name of await readdir(directory).catch(() => [])) {
    if (INFO_LOGS.includes(name)) continue
    const path = join(directory, name)
    const stats = await lstat(path).catch(() => null)
    // Hard links share their content, so each counts for its share.
    if (stats?.isFile()) sizeBytes += Math.ceil(stats.size / Math.max(stats.nlink, 1))
    else if (stats?.isDirectory()) sizeBytes += await directoryBytes(path)
  }
  return sizeBytes
}
