// A LevelState in a temporary folder, because LevelDB has no read-only mode. LevelDB never rewrites a table file, so the
// copy only links to the original's tables, and takes little time and space however large the state is.
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { LevelState, storeOfState } from '../../abstract-level/state/level-state.js'
import type { LevelStore } from '../../abstract-level/state/level-store.js'
import { isRaftError, textOf } from '../../errors.js'
import type { StateDisk, StateOpenContext } from '../../interfaces/state-disk.js'
import { isCorruption } from '../../node/disks/disk-errors.js'
import { causesOf } from '../../node/failures/failures.js'
import { checkedManifest } from '../../stores/level/directory-guard.js'
import { tableNames } from '../../stores/level/file-names.js'
import { CommandError } from '../command.js'

const CURRENT = 'current-db'
/** The files of a database that are copied. */
const MUTABLE_FILE = /^(CURRENT|MANIFEST-\d+|\d+\.log|[\d-]+\.kept|reached)$/

export class LevelCopy implements StateDisk {
  readonly state: LevelState
  readonly store: LevelStore
  #folder: string | null = null

  /** `verifiesTables` checks every block when the copy is opened, because LevelDB aborts the process on some damage. */
  constructor({ verifiesTables = false }: { readonly verifiesTables?: boolean } = {}) {
    this.state = new LevelState(verifiesTables ? { verifiedBytes: Number.POSITIVE_INFINITY } : {})
    this.store = storeOfState.get(this.state) as LevelStore
  }

  /** Opens a copy of `context.folder`, or an empty state if there is none. Call `close` even if this rejects. */
  async open(context: StateOpenContext): Promise<readonly Uint8Array[]> {
    const original = context.folder
    try {
      const folder = (this.#folder = await mkdtemp(join(tmpdir(), 'helios-raft-read-')))
      if (original !== undefined) await copyState(original, folder)
      return await this.state.disk.open({ ...context, folder })
    } catch (error) {
      const folder = this.#folder
      if (folder === null || !(isCorruption(error) || isRaftError(error, 'RAFT_VERSION'))) {
        const reason = textOf(causesOf(error).at(-1) ?? error)
        const advice = 'Check permissions and free space, or set TMPDIR to another folder'
        throw new CommandError(`a state can't be copied to '${tmpdir()}' (TMPDIR) for reading: ${reason}. ${advice}`)
      }
      // Name the damaged file, not its copy.
      for (const each of causesOf(error)) each.message = each.message.replaceAll(folder, () => original ?? folder)
      throw error
    }
  }

  commit(): never {
    throw new Error('a copy of a LevelState was committed')
  }

  async close(): Promise<void> {
    try {
      await this.state.disk.close()
    } finally {
      if (this.#folder !== null) await rm(this.#folder, { recursive: true, force: true })
      this.#folder = null
    }
  }
}

async function copyState(original: string, copy: string): Promise<void> {
  const names = await readdir(original)
  const current = names.includes(CURRENT) ? await readFile(join(original, CURRENT), 'latin1') : 'db-0'
  for (const name of names) {
    if (name === CURRENT) await copyFile(join(original, name), join(copy, name))
    if (!name.startsWith('db-')) continue
    // The other databases stay empty. Their names reveal a state that has lost its current one.
    await mkdir(join(copy, name))
    if (name === current) await copyDatabase(resolve(original, name), join(copy, name))
  }
}

async function copyDatabase(original: string, copy: string): Promise<void> {
  const names = new Set(await readdir(original))
  for (const name of names) if (MUTABLE_FILE.test(name)) await copyFile(join(original, name), join(copy, name))
  // Link only live tables. LevelDB may reuse the number of any other, and would write through the link. If the manifest
  // is damaged, opening the copy reports that.
  const manifest = await checkedManifest(copy, names).catch(() => null)
  for (const [number] of manifest?.tables ?? []) {
    for (const name of tableNames(number).filter((each) => names.has(each))) {
      const paths = [join(original, name), join(copy, name)] as const
      // Windows allows symbolic links only with a privilege.
      await symlink(...paths).catch(() => copyFile(...paths))
    }
  }
}
