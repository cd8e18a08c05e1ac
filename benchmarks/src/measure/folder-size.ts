// Measures the disk space of a folder that another process is changing.
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const BLOCK_BYTES = 512

/**
 * Returns the allocated bytes of a file, or of a folder with its contents. A file that is deleted meanwhile counts as
 * 0.
 */
export function allocatedBytes(path: string): number {
  try {
    const stats = statSync(path)
    // Hard links share their blocks.
    if (!stats.isDirectory()) return (stats.blocks * BLOCK_BYTES) / Math.max(stats.nlink, 1)
    return readdirSync(path).reduce((total, name) => total + allocatedBytes(join(path, name)), 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
    throw error
  }
}
