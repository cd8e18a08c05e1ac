// Reads a whole file up to a size limit, because the path could name a device or an endless pipe.
import { open } from 'node:fs/promises'

const PART_BYTES = 16 * 1024
const READABLE_BY_ALL = 0o004

export interface WholeFile {
  readonly bytes: Buffer
  /** Whether the file is world-readable. */
  readonly isPublic: boolean
  /** Whether the file can be read again. False for a pipe. */
  readonly isLasting: boolean
}

/**
 * Reads up to `maxBytes + 1` bytes, so that the caller can detect an oversized file. Loops because a pipe returns short
 * reads.
 */
export async function readWhole(path: string, maxBytes: number): Promise<WholeFile> {
  const file = await open(path)
  try {
    const status = await file.stat()
    const parts: Buffer[] = []
    for (let left = maxBytes + 1; left > 0;) {
      const { bytesRead, buffer } = await file.read({
        buffer: Buffer.alloc(Math.min(left, PART_BYTES)),
        position: null,
      })
      if (bytesRead === 0) break
      parts.push(buffer.subarray(0, bytesRead))
      left -= bytesRead
    }
    const isPublic = process.platform !== 'win32' && (status.mode & READABLE_BY_ALL) !== 0
    return { bytes: Buffer.concat(parts), isPublic, isLasting: status.isFile() }
  } finally {
    await file.close()
  }
}
