// Runs each migration of a plain state once. How far the state is migrated isn't stored: a snapshot is taken only after
// the migrations of its version, so its metadata tells.
//
// A lone state is migrated at the entry that activates its version. At the next command, a member that has taken a
// snapshot meanwhile would hash differently. A migration gets no timestamp, because behind a wrapper it runs at a later
// call, which differs between members.
import { RaftError, textOf } from '../base/errors.js'
import { checkFunction, isOptions, refuse, show } from '../base/option-checks.js'
import { isPlainObject, isPromise } from '../base/values.js'
import type { SnapshotMeta } from '../interfaces/state-machine.js'
import { ignore } from '../base/promises.js'
import { FIRST_VERSION } from './version-order.js'

type Migration = (state: never) => unknown

const PASS_CONTEXT =
  'a state machine with `migrations` needs the version: pass the context on to `apply`, `snapshot` and `digest`, and `meta` to `restore`'

export class Migrations {
  readonly #state: object
  readonly #onMigrated: () => void
  /** In the order of their versions. */
  readonly #steps: readonly (readonly [version: number, migration: Migration])[]
  /** The version up to which the state is migrated. */
  #version: number = FIRST_VERSION
  /** The error of a migration, which may have changed a part of the state; null if none has failed. */
  #failure: RaftError | null = null

  /**
   * @param onMigrated - called after each migration
   * @throws RaftError RAFT_INVALID_OPTION
   */
  constructor(state: object, given: unknown, newestVersion: number = FIRST_VERSION, onMigrated: () => void = ignore) {
    if (!isOptions(given) || !isPlainObject(given as object)) {
      refuse(`migrations is ${show(given)}: use an object with a function for each version, such as { 2(state) { … } }`)
    }
    this.#state = state
    this.#onMigrated = onMigrated
    // An object lists its integer keys in ascending order.
    this.#steps = Object.entries(given as Record<string, Migration>).map(([key, migration]) => {
      checkFunction(`migrations[${key}]`, migration, 'a function, (state) => void')
      return [versionOfKey(key, newestVersion), migration]
    })
  }

  /**
   * Runs the migrations up to `version` that haven't run yet, and returns whether there were any.
   * @throws RaftError RAFT_STATE_MACHINE if one fails, and from then on, until the state is replaced
   */
  run(version: number): boolean {
    if (this.#failure !== null) throw this.#failure
    if (version <= this.#version) return false
    const due = this.#steps.filter(([each]) => this.#version < each && each <= version)
    for (const [each, migration] of due) this.#runStep(each, migration)
    this.#version = version
    return due.length > 0
  }

  /**
   * Runs what is due by the context of a call. That is needed only behind a wrapper, which hides the state from the node.
   * @throws RaftError RAFT_INVALID_OPTION without a version, because a guess would skip a migration or repeat it
   */
  catchUp(context: { readonly version?: number | undefined } | undefined): void {
    this.run(context?.version ?? refuse(PASS_CONTEXT))
  }

  /** Called just before a snapshot replaces the state. @throws RaftError RAFT_INVALID_OPTION without `meta` */
  restored(meta: Partial<SnapshotMeta> | undefined): void {
    const configuration = meta?.configuration ?? refuse(PASS_CONTEXT)
    this.#version = configuration.stateVersion ?? FIRST_VERSION
    this.#failure = null
  }

  /** Returns a function to call when the current state is brought back. */
  capture(): () => void {
    const version = this.#version
    const failure = this.#failure
    return () => {
      this.#version = version
      this.#failure = failure
    }
  }

  #runStep(version: number, migration: Migration): void {
    try {
      const result = migration(this.#state as never)
      if (!isPromise(result)) return this.#onMigrated()
      result.catch(ignore)
      throw new TypeError('it returned a promise, but must be synchronous')
    } catch (error) {
      const text = `the migration to version ${version} failed: ${textOf(error)}`
      this.#failure = new RaftError('RAFT_STATE_MACHINE', text, { cause: error })
      throw this.#failure
    }
  }
}

function versionOfKey(key: string, newestVersion: number): number {
  const version = Number(key)
  if (!/^[1-9]\d*$/.test(key) || version === FIRST_VERSION) {
    refuse(`migrations has the key ${show(key)}: use the version that the function migrates to, from 2`)
  }
  if (version > newestVersion) {
    refuse(`migrations has a function for version ${version}, but version is ${newestVersion}: raise \`version\``)
  }
  return version
}
