// Wraps the `disk` of a user's state machine for one incarnation. A LevelState gets simulated databases, and any other
// `disk` a temporary folder. Real I/O is deterministic only if it is synchronous, so a call that waits for it is refused.
import type { Databases, LevelOpenContext } from '../../abstract-level/state/database.js'
import { RaftError } from '../../base/errors.js'
import type { StateCommit, StateDisk, StateOpenContext } from '../../interfaces/state-disk.js'
import { ignore, isThenable } from '../../base/promises.js'
import { type Files, StateFolder } from './state-folder.js'

interface RedirectedDiskOptions {
  /** The state's name, for messages. */
  readonly name: string
  readonly disk: StateDisk
  /** What the folder contains at first. @defaultValue nothing */
  readonly files?: Files | undefined
  readonly databases: () => Databases
  /** Called if a call waits for real I/O. */
  readonly onRefusal: (error: RaftError) => void
}

export class RedirectedDisk implements StateDisk {
  readonly folder: StateFolder
  readonly #options: RedirectedDiskOptions
  #isLevel = false
  #isOpen = false
  #isReleased = false
  /** Settles when the refused call does; null if there is none. */
  #refused: PromiseLike<void> | null = null

  constructor(options: RedirectedDiskOptions) {
    this.#options = options
    this.folder = new StateFolder(options.files)
  }

  /** Whether the state does its own I/O, unlike a LevelState. Known once it is open. */
  get isCustom(): boolean {
    return !this.#isLevel
  }

  /** Whether a call has waited for real I/O. */
  get isRefused(): boolean {
    return this.#refused !== null
  }

  open(given: StateOpenContext): ReturnType<StateDisk['open']> {
    if (this.#isReleased) return never()
    const { folder } = this
    const context: LevelOpenContext = {
      ...given,
      get folder() {
        return folder.path
      },
      simulatedDatabases: () => {
        this.#isLevel = true
        return this.#options.databases()
      },
    }
    this.#isOpen = true
    return this.expectNoWait('disk.open', this.#options.disk.open(context))
  }

  commit(commit: StateCommit): void | Promise<void> {
    return this.#isReleased ? never() : this.expectNoWait('disk.commit', this.#options.disk.commit(commit))
  }

  close(): void | Promise<void> {
    return this.#isReleased ? never() : this.expectNoWait('disk.close', this.#close())
  }

  /**
   * Closes a custom `disk` and removes its folder. A LevelState holds no resources, and stays readable. Never rejects:
   * a killed process isn't closed, so a failure of `close` says nothing about the simulated run.
   */
  async release(): Promise<void> {
    this.#isReleased = true
    const close = async (): Promise<void> => {
      await this.#refused
      if (this.isCustom) await this.#close()
    }
    const released = close()
      .finally(() => this.folder.remove())
      .catch(ignore)
    // Don't wait for a refused call, which may never end.
    if (!this.isRefused) await released
  }

  /** Returns the result of a call. Refuses it if it is a promise that is still pending once no microtask is left. */
  expectNoWait<T>(method: string, returned: T): T {
    if (this.#isLevel || !isThenable(returned)) return returned
    let isSettled = false
    const settle = (): void => {
      isSettled = true
    }
    const settled = returned.then(settle, settle)
    const check = (): void => {
      if (isSettled || this.#isLevel) return
      this.#refused ??= settled
      this.#options.onRefusal(realIoError(this.#options.name, method))
    }
    // A tick that a microtask requests runs after all microtasks, and before any callback of real I/O.
    void Promise.resolve().then(() => process.nextTick(check))
    return returned
  }

  #close(): void | Promise<void> {
    if (!this.#isOpen) return
    this.#isOpen = false
    return this.#options.disk.close()
  }
}

/** A process that crashes during an event runs until that event ends. Its calls must not reach a released `disk`. */
function never(): Promise<never> {
  return new Promise(ignore)
}

function realIoError(name: string, method: string): RaftError {
  const text =
    `\`${method}\` of the state '${name}' waits for real I/O or a timer, whose timing no seed can repeat: a simulation runs a ` +
    'LevelState, or a `disk` that does its I/O synchronously, also in `snapshot` and `restore` (with SQLite, ' +
    'use `serialize()` or `VACUUM INTO` instead of `backup()`, and no file streams); or test this one with testStateMachine'
  return new RaftError('RAFT_INVALID_OPTION', text)
}
