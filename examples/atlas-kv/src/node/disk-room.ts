// Reports free space on the log's disk. If the disk hangs, only one query stays outstanding and callers time out.
import { statfs } from 'node:fs/promises'
import { setTimeout as wait } from 'node:timers/promises'

const PATIENCE_MS = 250

export interface DiskRoom {
  /** Bytes available to an unprivileged process. */
  readonly freeBytes: number
  readonly sizeBytes: number
  /** Number of free inodes, and of all inodes. Both are 0 if the file system has no such limit. */
  readonly freeInodes: number
  readonly inodes: number
}

/** Returns a function that queries the disk's free space. It resolves to null if the query fails or times out. */
export function diskRoomOf(directory: string): () => Promise<DiskRoom | null> {
  let asked: Promise<DiskRoom | null> | null = null
  return async () => {
    asked ??= roomOf(directory).finally(() => {
      asked = null
    })
    return await Promise.race([asked, wait(PATIENCE_MS, null, { ref: false })])
  }
}

async function roomOf(directory: string): Promise<DiskRoom | null> {
  try {
    const { bsize, bavail, blocks, ffree, files } = await statfs(directory)
    return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize, freeInodes: ffree, inodes: files }
  } catch {
    return null
  }
}
