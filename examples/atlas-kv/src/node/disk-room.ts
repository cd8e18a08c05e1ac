// Free space on the log's disk. A hung disk is queried only once, and nobody waits for it.
import { statfs } from 'node:fs/promises'
import { setTimeout as wait } from 'node:timers/promises'

const PATIENCE_MS = 250

export interface DiskRoom {
  /** What a program without special rights can still write. */
  readonly freeBytes: number
  readonly sizeBytes: number
  /** How many more files it takes, and how many in all; both 0 where the file system has no such limit. */
  readonly freeInodes: number
  readonly inodes: number
}

/** The result is null if the system doesn't report it, or not in time. */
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
