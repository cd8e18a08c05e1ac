// A LevelState in a temporary folder, because LevelDB has no read-only mode. It links to the original's tables.
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LevelState, storeOfState } from '../../abstract-level/state/level-state.js'
import type { LevelStore } from '../../abstract-level/state/level-store.js'
import { isRaftError, textOf } from '../../base/errors.js'
import type { StateDisk, StateOpenContext } from '../../interfaces/state-disk.js'
import { isCorruption } from '../../node/states-on-disk/disk-errors.js'
import { exhaustionAdvice, retryWhileInUse } from '../../stores/files/exhaustion.js'
import { copyDatabase, removeScratchCopy, TMPDIR_ADVICE } from '../../stores/level/scratch-copy.js'
import { CommandError } from '../command.js'
import { causesOf } from '../../base/values.js'

const CURRENT = 'current-db'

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
        const reason = `${textOf(causesOf(error).at(-1) ?? error)}. ${exhaustionAdvice(error) ?? TMPDIR_ADVICE}`
        throw new CommandError(`a state can't be copied to '${tmpdir()}' (TMPDIR) for reading: ${reason}`)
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
      await removeScratchCopy(this.#folder)
      this.#folder = null
    }
  }
}

async function copyState(original: string, copy: string): Promise<void> {
  const names = await readdir(original)
  const current = names.includes(CURRENT)
    ? await retryWhileInUse(() => readFile(join(original, CURRENT), 'latin1'))
    : 'db-0'
  for (const name of names) {
    if (name === CURRENT) await writeFile(join(copy, name), current, 'latin1')
    if (!name.startsWith('db-')) continue
    // The other databases stay empty. Their names reveal a state that has lost its current one.
    await mkdir(join(copy, name))
    if (name === current) await copyDatabase(join(original, name), join(copy, name))
  }
}
