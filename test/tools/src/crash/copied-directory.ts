// Copies a log's directory, even while a process is writing to it.
import { cp, lstat } from 'node:fs/promises'
import { basename } from 'node:path'

/** Copies like a naive backup: file by file, while the files are being written, moved and deleted. */
export async function copyDirectory(from: string, to: string): Promise<void> {
  // Skip the store's lock: its socket isn't a regular file, and its owner file would make the next owner wait.
  const filter = async (path: string): Promise<boolean> =>
    !basename(path).startsWith('owner-') && !(await lstat(path)).isSocket()
  await cp(from, to, { recursive: true, force: true, filter }).catch((error: unknown) => {
    // A file deleted during the copy is simply left out.
    if ((error as { code?: unknown }).code !== 'ENOENT') throw error
  })
}
