// The files of a restore, which builds a second database and then renames it. All I/O is synchronous, as `simulate`
// requires.
import { closeSync, existsSync, fsyncSync, openSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

/** Atomically and durably replaces one closed database with another. */
export function replaceDatabase({ from, to }: { readonly from: string; readonly to: string }): void {
  // A WAL that outlives its connection would be lost, or applied to the wrong database.
  for (const path of [from, to]) {
    if (existsSync(`${path}-wal`)) {
      throw new Error(`${path} still has a WAL: close other programs that use it, and check the disk space`)
    }
  }
  // Sync first too, so that a power cut can't bring the old WAL back beside the new database.
  syncFolder(dirname(to))
  renameSync(from, to)
  syncFolder(dirname(to))
}

/** Removes the files whose path begins with `prefix`, such as a database with its journals. */
export function removeFiles(prefix: string): void {
  const folder = dirname(prefix)
  for (const name of readdirSync(folder)) {
    if (name.startsWith(basename(prefix))) rmSync(join(folder, name))
  }
}

function syncFolder(folder: string): void {
  // Windows can't sync a folder.
  if (process.platform === 'win32') return
  const descriptor = openSync(folder, 'r')
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}
