// One part of a combined state machine: the state machine itself and its active version.
import { isRaftError, RaftError, textOf } from '../base/errors.js'
import type { LogIndex } from '../core/types.js'
import type { AnyStateMachine } from '../interfaces/state-machine-types.js'
import type { SnapshotData, SnapshotMeta, StateMachine } from '../interfaces/state-machine.js'
import type { ApplyContext } from '../interfaces/state-machine.js'
import type { DiskState } from '../node/states-on-disk/disk-state.js'
import { findDisks, type NamedDiskStates } from '../node/states-on-disk/find-disks.js'
import { isThenable } from '../base/promises.js'
import { beforeProposeOf } from '../node/application/before-propose.js'
import { declaredVersionOf } from '../node/application/declared-version.js'
import { ORIGIN, type Subtree } from '../node/application/machine-tree.js'

/** The version of a state machine that declares none. */
const FIRST_VERSION = 1
/**
 * Version number of a part (sub-state machine) that hasn't received a command yet. Older programs may not have such a
 * part.
 */
const NEW = 0

export class Part {
  readonly name: string
  /** The state machine as the application gave it. `machine` wraps it if it has a `disk`. */
  readonly given: AnyStateMachine
  readonly machine: StateMachine<unknown, unknown, SnapshotData>
  /** The newest version that this program can apply. */
  readonly newestVersion: number
  /** The states on disk in this sub-state machine. */
  readonly diskStates: NamedDiskStates
  /** The states on disk in the other parts, which this part's `apply` may read. */
  siblingStates: readonly DiskState[] = []
  /** The active version: the highest that a command has requested, so it is the same on every node. */
  #version: number = NEW
  /**
   * Description of the failed snapshot restore that left this part's state inconsistent; null if the state is intact.
   */
  damage: string | null = null
  /** Whether a restored snapshot contained this part. One from before the part was added doesn't. */
  wasInSnapshot = false
  /** Whether the part's latest digest was empty, by which it abstains from a comparison. */
  isDigestEmpty = false
  readonly isAdopted: boolean
  readonly #beforePropose: ReturnType<typeof beforeProposeOf>

  /** @param isAdopted - whether it once ran alone. Its state on disk then keeps the name and folder of that time */
  constructor(name: string, machine: AnyStateMachine, isAdopted: boolean) {
    this.name = name
    this.given = machine
    this.newestVersion = declaredVersionOf(machine)
    const found = findDisks(machine, isAdopted ? undefined : name)
    this.machine = found.machine
    this.diskStates = found.states
    this.isAdopted = isAdopted
    this.#beforePropose = beforeProposeOf(this.machine, `the part '${name}'`)
  }

  /**
   * The version that the part's state machine asks for, no lower than its active version and otherwise capped at the
   * newest that this program supports.
   */
  get wantedVersion(): number {
    return Math.max(this.versionInForce, Math.min(this.newestVersion, this.machine.wantedVersion ?? this.newestVersion))
  }

  /** The part's active version as stored in snapshots: 0 if the part is new. */
  get version(): number {
    return this.#version
  }

  /**
   * Whether this part (sub-state machine) has never been used. If so, it is still in its initial state, and some
   * members' programs may not have it yet.
   */
  get isNew(): boolean {
    return this.#version === NEW
  }

  /** The active version to pass to the part's state machine: at least 1, even if the part is new. */
  get versionInForce(): number {
    return Math.max(FIRST_VERSION, this.#version)
  }

  /**
   * Activates `version`, unless a newer one is already active, and migrates the part's state.
   * @throws RaftError RAFT_VERSION if this program doesn't support it; any error from a migration
   */
  raise(version: number, index: LogIndex): void {
    if (version > this.newestVersion) throw this.tooOldError(version, `entry ${index}`)
    this.#version = Math.max(this.#version, version)
    this.migrate()
  }

  /**
   * Runs the migrations up to the active version, and returns whether there were any.
   * @throws any error from a migration, prefixed with the part's name
   */
  migrate(): boolean {
    try {
      return (this.given as Subtree['given'])[ORIGIN]?.migrate?.(this.versionInForce) === true
    } catch (error) {
      throw this.failed(error)
    }
  }

  /** Sets the version before a replay, or of an adopted part, which follows the cluster's for as long as it ran alone. */
  follow(version: number): void {
    this.#version = version
  }

  /**
   * Returns the value to log for a command of this part.
   * @throws the error with which the part rejects it. A refusal that waits for a version also names the part
   */
  beforePropose(command: unknown, version: number): unknown {
    try {
      return this.#beforePropose(command, { version })
    } catch (error) {
      if (!isRaftError(error, 'RAFT_VERSION') || !error.retryable) throw error
      throw new RaftError(error.code, `part '${this.name}': ${error.message}`, { cause: error, retryable: true })
    }
  }

  /**
   * Applies a command to the part's state machine.
   * @throws any error that the state machine's `apply` throws, prefixed with the part's name
   */
  apply(command: unknown, { index, term, timestamp }: ApplyContext): unknown {
    for (const state of this.siblingStates) state.beginSibling(index)
    try {
      const { machine } = this.requireIntact()
      this.#version = this.versionInForce
      const result = machine.apply(command, { index, term, timestamp, version: this.#version })
      if (!isThenable(result)) return this.#onApplied(result)
      for (const state of this.siblingStates) state.suspendSibling()
      return Promise.resolve(result).then(this.#onApplied, this.#onFailed)
    } catch (error) {
      return this.#onFailed(error)
    }
  }

  readonly #onApplied = (result: unknown): unknown => {
    for (const state of this.siblingStates) state.endSibling()
    return result
  }

  readonly #onFailed = (error: unknown): never => {
    this.#onApplied(undefined)
    throw this.failed(error)
  }

  /**
   * Returns this part if its state is intact.
   * @throws Error if a failed snapshot restore left the state inconsistent
   */
  requireIntact(): this {
    if (this.damage !== null) throw new Error(this.damage)
    return this
  }

  /** Replaces the part's state. @throws any error from its state machine, prefixed with the part's name */
  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    try {
      await this.machine.restore(chunks, meta)
      this.wasInSnapshot = true
    } catch (error) {
      throw this.failed(error)
    }
  }

  /** Records that the part was restored from a snapshot. */
  restored(version: number): void {
    this.#version = version
    this.damage = null
  }

  tooOldError(version: number, where: string): RaftError {
    return new RaftError(
      'RAFT_VERSION',
      `${where} needs version ${version} of the part '${this.name}', and this program knows versions up to ${this.newestVersion}: ` +
        'start this node with the newer program; its data is intact',
    )
  }

  /** Returns the error for a snapshot that lacks this part, although the part is in use. */
  missingError(): RaftError {
    const text = `the snapshot is older than the part '${this.name}', which holds state here: restore it into a new state machine`
    return new RaftError('RAFT_VERSION', text)
  }

  /** Wraps an error in one whose message names the part (sub-state machine) that failed. */
  failed(error: unknown): Error {
    const text = `part '${this.name}': ${textOf(error)}`
    return isRaftError(error) ? new RaftError(error.code, text, { cause: error }) : new Error(text, { cause: error })
  }
}
