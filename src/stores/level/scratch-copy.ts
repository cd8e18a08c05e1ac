// A temporary copy of a LevelDB folder, for reading it without changing it. LevelDB has no read-only mode: every open
// writes a new manifest and turns the journal into a table. But it never changes a live table or the old manifest, so
// the copy only links to those, and takes little time and space however large the database is.
import { copyFile, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import { exhaustionAdvice, retryWhileInUse } from '../files/exhaustion.js'
import { checkedManifest, DamagedFile, FIRST_MANIFEST, ROOT } from './directory-guard.js'
import { tableNames } from './file-names.js'

export const TMPDIR_ADVICE = 'Check permissions and free space, or set TMPDIR to another folder'
const TABLE_FILE = /^\d+\.(ldb|sst)$/
const OTHER_FILE = /^(CURRENT|MANIFEST-\d+|\d+\.log|[\d-]+\.kept|reached)$/

/** Copies the database, which the caller has locked, and returns the copy's folder. Rejects with RAFT_STORAGE. */
export async function makeScratchCopy(folder: string): Promise<string> {
  let copy: string | null = null
  try {
    copy = await mkdtemp(join(tmpdir(), 'helios-raft-read-'))
    await copyDatabase(folder, copy)
    return copy
  } catch (error) {
    await removeScratchCopy(copy)
    if (isRaftError(error)) throw error
    const text = `The log in '${folder}' can't be copied to '${tmpdir()}' (TMPDIR) for reading: ${textOf(error)}`
    throw new RaftError('RAFT_STORAGE', `${text}. ${exhaustionAdvice(error) ?? TMPDIR_ADVICE}.`, { cause: error })
  }
}

export async function removeScratchCopy(copy: string | null): Promise<void> {
  if (copy !== null) await retryWhileInUse(() => rm(copy, { recursive: true, force: true }))
}

/** Fills the empty folder `copy`. Its links are symbolic, because it may be on another file system. */
export async function copyDatabase(original: string, copy: string): Promise<void> {
  const names = new Set(await readdir(original))
  const linked = await retryWhileInUse(() => immutableFiles(original, names))
  for (const name of names) {
    const source = resolve(original, name)
    const target = join(copy, name)
    const copyWhole = (): Promise<void> => retryWhileInUse(() => copyFile(source, target))
    // Windows allows symbolic links only with a privilege.
    if (linked.has(name)) await symlink(source, target).catch(copyWhole)
    // LevelDB may reuse the number of any other table. Only its name matters: it shows that there was a database.
    else if (TABLE_FILE.test(name)) await writeFile(target, '')
    else if (OTHER_FILE.test(name)) await copyWhole()
  }
}

/** Returns the names of the files that LevelDB won't write to; none after damage, which opening the copy reports. */
async function immutableFiles(folder: string, names: ReadonlySet<string>): Promise<ReadonlySet<string>> {
  if (!names.has(ROOT)) return new Set()
  const manifest = await checkedManifest(folder, names).catch((error: unknown) => {
    if (error instanceof DamagedFile) return null
    throw error
  })
  // A database that is still at its first manifest is created again.
  if (manifest === null || manifest.name === FIRST_MANIFEST) return new Set()
  return new Set([manifest.name, ...[...manifest.tables.keys()].flatMap(tableNames)])
}
