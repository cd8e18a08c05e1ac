// Copies the directory of a log, also while a process writes there.
import { cp, lstat } from 'node:fs/promises'
import { basename } from 'node:path'

/** Copies as a careless backup does: file by file, while they are written, moved and deleted. */
export async function copyDirectory(from: string, to: string): Promise<void> {
  // A store keeps others out by a socket, which is not a file, and by a file that keeps the next owner waiting.
  const filter = async (path: string): Promise<boolean> =>
    !basename(path).startsWith('owner-') && !(await lstat(path)).isSocket()
  await cp(from, to, { recursive: true, force: true, filter }).catch((error: unknown) => {
    // A file that went away is missing in the copy.
    if ((error as { code?: unknown }).code !== 'ENOENT') throw error
  })
}
