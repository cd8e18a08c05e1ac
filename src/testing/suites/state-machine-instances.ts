// Creates the instances of the user's state machine for one case of testStateMachine, each with its own temporary
// folder, and releases them again. It never calls `apply`, `snapshot` or `restore`.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { textOf } from '../../base/errors.js'
import type { SnapshotData, StateMachine } from '../../interfaces/state-machine.js'
import { findDisks, type NamedDiskStates } from '../../node/states-on-disk/find-disks.js'
import { declaredVersionOf } from '../../node/application/declared-version.js'
import { refuse } from '../../base/option-checks.js'
import { kindOf } from '../../base/values.js'
import { findIgnoredDisks, type IgnoredDisk } from '../states/ignored-disks.js'
import { isLevelState, type LevelStateWatch } from '../states/level-state-watch.js'
import { partsByPath } from '../states/parts.js'
import { transactionsOf } from '../states/transactions.js'
import { DiskDriver } from './state-machine-disks.js'

export type Machine = StateMachine<unknown, unknown, SnapshotData>

/** The most versions below the newest that are tested. */
const MAX_OLDER_VERSIONS = 100

export interface InstanceOptions {
  readonly create: (context?: { readonly folder: string }) => Machine | Promise<Machine>
  readonly cleanup: ((stateMachine: Machine) => unknown) | null
}

/** The properties of the state machine under test, found by creating a first instance. */
export interface Traits {
  readonly hasDisk: boolean
  /** Whether the state machine is a combination of several state machines (parts), at least one of which is on disk. */
  readonly hasDiskParts: boolean
  /** Whether the factory reads the folder that it is given. */
  readonly readsFolder: boolean
  readonly ignoredDisks: readonly IgnoredDisk[]
  /** Whether the user wrote any of the disks, unlike that of a `LevelState`. */
  readonly hasOwnDisk: boolean
  readonly isCombined: boolean
  /** The method in which the user applies commands. */
  readonly method: 'apply' | 'execute'
  readonly hasBeforePropose: boolean
  /** The paths of the parts that have a `digest`; '' stands for a state machine that isn't combined. */
  readonly pathsWithDigest: readonly string[]
  /** The paths of the parts without a `disk`. */
  readonly pathsInMemory: readonly string[]
  /** The paths of the transactions, such as `bank/transfer`. */
  readonly transactions: readonly string[]
  readonly newestVersion: number
  /** The older versions that runs upgrade from, newest first. */
  readonly olderVersions: readonly number[]
}

/** A temporary folder. It is created on first use, so a state machine in memory needs no file system. */
class TemporaryFolder {
  #path: string | null = null

  get isUsed(): boolean {
    return this.#path !== null
  }

  get path(): string {
    this.#path ??= mkdtempSync(join(tmpdir(), 'helios-state-'))
    return this.#path
  }

  remove(): void {
    if (this.#path !== null) rmSync(this.#path, { recursive: true, force: true })
  }
}

/** What one replica keeps across restarts: a folder, and the state machine that currently runs on that folder. */
export class Instance {
  readonly disks: DiskDriver
  readonly #folder = new TemporaryFolder()
  readonly #options: InstanceOptions
  readonly #passesFolder: boolean
  readonly #watch: LevelStateWatch | undefined
  #current: { readonly given: Machine; readonly machine: Machine; readonly states: NamedDiskStates } | null = null
  /** The state machine object that still needs cleanup. It is set even if the object's `disk` property is invalid. */
  #unreleased: Machine | null = null

  constructor(options: InstanceOptions, passesFolder: boolean, watch?: LevelStateWatch) {
    this.#watch = watch
    this.#options = options
    this.#passesFolder = passesFolder
    this.disks = new DiskDriver(() => this.#folder.path)
  }

  get usesFolder(): boolean {
    return this.#folder.isUsed
  }

  /** The state machine object that the user's factory returned. */
  get stateMachine(): Machine {
    return this.#require().given
  }

  /** The state machine as a node calls it, which may be a wrapper around the user's object. */
  get machine(): Machine {
    return this.#require().machine
  }

  get hasDisk(): boolean {
    return (this.#current?.states.size ?? 0) > 0
  }

  get hasDiskParts(): boolean {
    return this.hasDisk && this.machine === this.stateMachine
  }

  /** Creates a state machine with the user's factory, without opening its disks. */
  async construct(): Promise<void> {
    const { create } = this.#options
    const folder = this.#folder
    // Make `folder` non-enumerable. A factory may treat its argument as an options object of its own, and must then
    // find no options in it.
    const context = Object.defineProperty({}, 'folder', { get: () => folder.path }) as { readonly folder: string }
    const given: unknown = await (this.#passesFolder ? create(context) : create())
    if (typeof (given as Partial<Machine> | null | undefined)?.apply !== 'function') {
      refuse(`the factory returned ${kindOf(given)} without \`apply\`: return a state machine, or a promise of one`)
    }
    this.#unreleased = given as Machine
    this.#current = null
    this.#current = { given: this.#unreleased, ...findDisks(this.#unreleased) }
    this.disks.attach(this.#current.states)
    this.#watch?.add(this.#unreleased)
    // Like a node, read the version before a command or a snapshot can change it.
    declaredVersionOf(this.#current.machine)
  }

  /** Closes the disks and cleans up the state machine, but keeps the folder. */
  async stop(): Promise<void> {
    await runAll([() => this.disks.close(), () => this.#cleanUp()])
  }

  async release(): Promise<void> {
    await runAll([() => this.stop(), async () => this.#folder.remove()])
  }

  async #cleanUp(): Promise<void> {
    const given = this.#unreleased as (Machine & Partial<AsyncDisposable & Disposable>) | null
    if (given === null) return
    this.#unreleased = null
    const { cleanup } = this.#options
    const dispose: (() => unknown) | undefined = given[Symbol.asyncDispose] ?? given[Symbol.dispose]
    try {
      if (cleanup !== null) await cleanup(given)
      // An on-disk state machine was already closed with `disk.close`, and may not tolerate being closed again.
      else if (!this.hasDisk) await dispose?.call(given)
    } catch (error) {
      const what = cleanup === null ? 'disposing of the state machine' : 'the option `cleanup`'
      throw new Error(`${what} threw '${textOf(error)}': it must release any instance, used or not`, { cause: error })
    }
  }

  #require(): { readonly given: Machine; readonly machine: Machine } {
    if (this.#current === null) throw new Error('the instance has no state machine: call construct() first')
    return this.#current
  }
}

/**
 * Creates and releases one instance to find the state machine's traits. Later calls pass `{ folder }` to the factory
 * only if this first call reads the folder, because the factory's parameter may be meant for something else.
 */
export async function findTraits(options: InstanceOptions): Promise<Traits> {
  const first = new Instance(options, true)
  try {
    return await traitsOf(first)
  } catch (error) {
    if (first.usesFolder) throw error
    return await traitsOf(new Instance(options, false))
  }
}

async function traitsOf(instance: Instance): Promise<Traits> {
  await runAll([() => instance.construct(), () => instance.release()])
  const { hasDisk, hasDiskParts, usesFolder, stateMachine } = instance
  const parts = [...partsByPath(stateMachine)] as [string, Machine][]
  const isCombined = parts[0]?.[1] !== stateMachine
  const { version: newestVersion = 1 } = stateMachine
  // A combined state machine activates the newest versions of all its parts together, so it has no steps in between.
  const combinedVersions = parts.some(([, { version = 1 }]) => version > 1) ? [1] : []
  return {
    hasDisk,
    hasDiskParts,
    readsFolder: usesFolder,
    ignoredDisks: findIgnoredDisks(stateMachine),
    hasOwnDisk: parts.some(([, part]) => part.disk !== undefined && !isLevelState(part)),
    isCombined,
    method: isLevelState(stateMachine) ? 'execute' : 'apply',
    hasBeforePropose: parts.some(([, part]) => part.beforePropose !== undefined),
    pathsWithDigest: parts.filter(([, part]) => part.digest !== undefined).map(([path]) => path),
    pathsInMemory: parts.filter(([, part]) => part.disk === undefined).map(([path]) => path),
    transactions: [...transactionsOf(stateMachine).keys()],
    newestVersion,
    olderVersions: isCombined ? combinedVersions : versionsBelow(newestVersion),
  }
}

function versionsBelow(newest: number): readonly number[] {
  return Array.from({ length: Math.min(newest - 1, MAX_OLDER_VERSIONS) }, (_, at) => newest - 1 - at)
}

/** Runs all steps in order, even if some fail. @throws the first error, since later ones may be its consequences */
export async function runAll(steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  const errors: unknown[] = []
  for (const step of steps) await step().catch((error: unknown) => errors.push(error))
  if (errors.length > 0) throw errors[0]
}
