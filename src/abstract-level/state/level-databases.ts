// The folder of a LevelState. It holds numbered databases, so that a restore can fill a new database while the old one
// stays intact, and a file that names the current database.
import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { RaftError } from '../../base/errors.js'
import type { ProgressLog } from '../../node/layer-access.js'
import { refuse } from '../../base/option-checks.js'
import { syncDirectory } from '../../stores/files/directory.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { namesIn } from '../../stores/files/open-file.js'
import type { Database, Databases } from './database.js'
import { GuardedLevel, type GuardedLevelOptions } from './guarded-level.js'
import { openRepaired } from './repair.js'
import { openScratchLevel } from './scratch-level.js'

const CURRENT = 'current-db'
const NEXT = 'next-db'
const DATABASE = /^db-(\d+)$/
const FIRST = 'db-0'
/** Files that operating systems and tools leave in any folder. */
export const UNRELATED_FILE: RegExp = /^(\.|lost\+found$|Thumbs\.db$|desktop\.ini$)/

export class LevelDatabases implements Databases {
  readonly #folder: string
  readonly #options: GuardedLevelOptions
  #newest = 0

  /** Does no I/O, but requires a folder. @throws RaftError RAFT_INVALID_OPTION */
  constructor(folder: string | undefined, options: GuardedLevelOptions) {
    this.#folder =
      folder ??
      refuse('a LevelState needs a storage with a directory: use walStorage, or the option directory of openCluster')
    this.#options = options
  }

  /**
   * Opens the current database, repairs it if an earlier release may have left it inconsistent (see `repair.ts`), and
   * deletes all other databases.
   * @throws RaftError RAFT_CORRUPTION, RAFT_VERSION
   */
  async openCurrent(log: ProgressLog): Promise<Database> {
    const names = await namesIn(this.#folder)
    const databases = names.filter((name) => DATABASE.test(name))
    const isNamed = names.includes(CURRENT)
    const current = isNamed ? await retryOnExhaustion(() => readFile(join(this.#folder, CURRENT), 'latin1')) : FIRST
    if (databases.length === 0 && !isNamed) {
      this.#refuseForeign(names)
    } else if (!databases.includes(current)) {
      throw new RaftError(
        'RAFT_CORRUPTION',
        `'${this.#folder}' has lost its current database, or the file '${CURRENT}'`,
      )
    }
    // Delete all but the current database. The others are left over from an interrupted restore, or still had open
    // views when the node last stopped.
    for (const name of databases) {
      if (name !== current) await retryOnExhaustion(() => rm(join(this.#folder, name), { recursive: true }))
    }
    this.#newest = Number(DATABASE.exec(current)?.[1])
    return await openRepaired(join(this.#folder, current), this.#options, log)
  }

  openNext(): Promise<Database> {
    return GuardedLevel.open(this.#nextLocation(), this.#options)
  }

  openScratch(): Promise<Database> {
    return openScratchLevel(this.#nextLocation(), this.#options)
  }

  async makeCurrent(database: Database): Promise<void> {
    const next = join(this.#folder, NEXT)
    await retryOnExhaustion(() => writeFile(next, basename((database as GuardedLevel).location), { flush: true }))
    await retryOnExhaustion(() => rename(next, join(this.#folder, CURRENT)))
    await syncDirectory(this.#folder)
  }

  #nextLocation(): string {
    this.#newest += 1
    return join(this.#folder, `db-${this.#newest}`)
  }

  /**
   * Refuses a folder that holds another program's files. The folder would otherwise look like an empty state, and be
   * treated as damaged.
   */
  #refuseForeign(names: readonly string[]): void {
    const foreign = names.find((name) => !UNRELATED_FILE.test(name))
    if (foreign === undefined) return
    throw new RaftError(
      'RAFT_VERSION',
      `'${this.#folder}' holds '${foreign}', which no LevelState has written; nothing was changed: give the LevelState a new name, and import the data through a ReplicatedLevel`,
    )
  }
}
