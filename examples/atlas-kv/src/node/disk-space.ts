// Reports free space on the log's disk. If the disk hangs, only one query stays outstanding and callers time out.
import type { StatsFs } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { setTimeout as wait } from 'node:timers/promises'

const TIMEOUT_MS = 250
/** FUSE, which includes virtiofs, and Docker Desktop's shares. Their `bsize` may be the preferred size of a transfer. */
const HOST_SHARES: readonly number[] = [0x65735546, 0x6a656a63]

export interface DiskSpace {
  /** Bytes available to an unprivileged process. */
  readonly freeBytes: number
  readonly sizeBytes: number
  /** Number of free inodes, and of all inodes. Both are 0 if the file system has no such limit. */
  readonly freeInodes: number
  readonly inodes: number
}

/** Returns a function that queries the disk's free space. It resolves to null if the space is unknown, or on a timeout. */
export function diskSpaceOf(directory: string): () => Promise<DiskSpace | null> {
  let pending: Promise<DiskSpace | null> | null = null
  return async () => {
    pending ??= querySpace(directory).finally(() => {
      pending = null
    })
    return await Promise.race([pending, wait(TIMEOUT_MS, null, { ref: false })])
  }
}

async function querySpace(directory: string): Promise<DiskSpace | null> {
  try {
    const stats: StatsFs & { readonly frsize?: number } = await statfs(directory)
    const { type, bsize, frsize, bavail, blocks, ffree, files } = stats
    // Blocks count in `frsize`, which older Node.js releases omit.
    if (!frsize && HOST_SHARES.includes(type) && bsize > 4096) return null
    const blockBytes = frsize || bsize
    return { freeBytes: bavail * blockBytes, sizeBytes: blocks * blockBytes, freeInodes: ffree, inodes: files }
  } catch {
    return null
  }
}
