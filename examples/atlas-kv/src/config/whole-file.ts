// Reads a file whole, up to a limit: somebody may name a disk, or a pipe that never ends.
import { open } from 'node:fs/promises'

const PART_BYTES = 16 * 1024
const READABLE_BY_ALL = 0o004

export interface WholeFile {
  readonly bytes: Buffer
  /** Everybody on this machine can read it. */
  readonly isPublic: boolean
  /** False for a pipe, which can be read only once. */
  readonly isLasting: boolean
}

/** Up to a byte more than `maxBytes`. A pipe gives it in parts. */
export async function readWhole(path: string, maxBytes: number): Promise<WholeFile> {
  const file = await open(path)
  try {
    const status = await file.stat()
    const parts: Buffer[] = []
    for (let left = maxBytes + 1; left > 0; ) {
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
