// Reports free space on the log's disk. If the disk hangs, only one query stays outstanding and callers time out.
import { statfs } from 'node:fs/promises'
import { setTimeout as wait } from 'node:timers/promises'

const TIMEOUT_MS = 250

export interface DiskSpace {
  /** Bytes available to an unprivileged process. */
  readonly freeBytes: number
  readonly sizeBytes: number
  /** Number of free inodes, and of all inodes. Both are 0 if the file system has no such limit. */
  readonly freeInodes: number
  readonly inodes: number
}

/** Returns a function that queries the disk's free space. It resolves to null if the query fails or times out. */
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
    const { bsize, bavail, blocks, ffree, files } = await statfs(directory)
    return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize, freeInodes: ffree, inodes: files }
  } catch {
    return null
  }
}
