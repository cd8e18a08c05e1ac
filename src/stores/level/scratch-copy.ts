// A temporary copy of a LevelDB folder, for reading a log without changing it. LevelDB has no read-only mode: every
// open rewrites the manifest and turns the journal into a table.
import { constants } from 'node:fs'
import { copyFile, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileFailure } from '../files/directory.js'

const DATABASE_FILE = /^(CURRENT|MANIFEST-\d+|\d+\.(ldb|sst|log)|[\d-]+\.kept)$/

/** Copies the database, which the caller has locked, and returns the copy's folder. Rejects with RAFT_STORAGE. */
export async function makeScratchCopy(folder: string): Promise<string> {
  let copy: string | null = null
  try {
    copy = await mkdtemp(join(tmpdir(), 'helios-raft-read-'))
    for (const name of await readdir(folder)) {
      if (DATABASE_FILE.test(name)) await copyFile(join(folder, name), join(copy, name), constants.COPYFILE_FICLONE)
    }
    return copy
  } catch (error) {
    await removeScratchCopy(copy)
    throw fileFailure(`The log in '${folder}' can't be copied to '${tmpdir()}' (TMPDIR) for reading`, error)
  }
}

export async function removeScratchCopy(copy: string | null): Promise<void> {
  if (copy !== null) await rm(copy, { recursive: true, force: true })
}
