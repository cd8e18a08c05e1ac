// The states on disk of a user's state machine on one simulated machine. They outlive its processes, and share the fate
// of its disk: a crash loses what wasn't committed, and a wipe or a rollback affects the states together with the log.
import type { RaftError } from '../../base/errors.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type { NamedDiskStates } from '../../node/states-on-disk/find-disks.js'
import type { Coverage } from '../checkers/coverage.js'
import { RedirectedDisk } from '../disk/redirected-disk.js'
import type { Files } from '../disk/state-folder.js'
import type { StatesOnDisk } from '../disk/states-on-disk.js'
import { VirtualDatabases } from '../disk/virtual-databases.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { Timeline } from '../world/timeline.js'

interface StatesWorld {
  readonly timeline: Timeline
  readonly coverage: Coverage
  /** Ends the simulation, because it can't run this state machine. */
  readonly refuse: (error: RaftError) => void
}

/** The durable contents of one state. A LevelState uses only the databases, and a custom `disk` only the files. */
interface StoredState {
  readonly databases: VirtualDatabases
  files: Files | undefined
  /** The `disk` of the running process; null if there is none. */
  running: RedirectedDisk | null
}

type Copy = ReadonlyMap<string, { readonly records: unknown; readonly files: Files | undefined }>

export class SimulatedStates implements StatesOnDisk {
  readonly #disk: VirtualDisk
  readonly #world: StatesWorld
  readonly #stored = new Map<string, StoredState>()
  readonly #releases: Promise<void>[] = []
  #running: NamedDiskStates = new Map()

  constructor(disk: VirtualDisk, world: StatesWorld) {
    this.#disk = disk
    this.#world = world
  }

  get isCommitting(): boolean {
    return [...this.#stored.values()].some(({ databases }) => databases.isCommitting)
  }

  /** Whether the running process has committed all changes, as it does before it calls `snapshot`. */
  get isCommitted(): boolean {
    return [...this.#running.values()].every(
      ({ isDirty, index, committedIndex }) => !isDirty && committedIndex === index,
    )
  }

  /** Redirects the states of a process that is about to start to this machine's disk. */
  attach(states: NamedDiskStates, gate: ProcessGate): void {
    this.#running = states
    for (const [name, state] of states) state.wrapDisk((disk) => this.#redirect(name, disk, gate))
  }

  crash(): void {
    for (const stored of this.#stored.values()) {
      stored.databases.crash()
      stored.files = filesOf(stored)
    }
    this.#abandon()
  }

  calm(): void {
    for (const { databases } of this.#stored.values()) databases.calm()
  }

  copy(): Copy {
    return new Map(
      [...this.#stored].map(([name, stored]) => [name, { records: stored.databases.copy(), files: filesOf(stored) }]),
    )
  }

  replaceBy(copy: unknown): void {
    this.#abandon()
    for (const [name, stored] of this.#stored) {
      const copied = (copy as Copy | undefined)?.get(name)
      stored.databases.replaceBy(copied?.records)
      stored.files = copied?.files
    }
  }

  /** Closes the custom disks of all processes so far, and removes their folders. */
  async release(): Promise<void> {
    this.#abandon()
    await Promise.all(this.#releases.splice(0))
  }

  #redirect(name: string, disk: StateDisk, gate: ProcessGate): StateDisk {
    const stored = this.#stored.getOrInsertComputed(name, () => ({
      databases: this.#createDatabases(name),
      files: undefined,
      running: null,
    }))
    const databases = (): ReturnType<VirtualDatabases['attach']> => stored.databases.attach(gate)
    const running = new RedirectedDisk({ name, disk, files: stored.files, databases, onRefusal: this.#world.refuse })
    stored.running = running
    return {
      open: (context) => running.open(context),
      commit: (commit) => {
        // Let `crash` with `afterEffects` strike before this write. The databases of a LevelState count their own.
        if (running.isCustom) gate.effect()
        return running.commit(commit)
      },
      close: () => running.close(),
    }
  }

  #createDatabases(name: string): VirtualDatabases {
    const { timeline, coverage } = this.#world
    const disk = this.#disk
    const count = (bucket: string): void => coverage.count(`level.${bucket}`)
    return new VirtualDatabases({ disk, timeline, random: disk.random.fork(`state ${name}`), count })
  }

  #abandon(): void {
    for (const stored of this.#stored.values()) {
      if (stored.running !== null) this.#releases.push(stored.running.release())
      stored.running = null
    }
  }
}

/** Returns the files as they are now. A refused `disk` may still be changing them, and its run is over anyway. */
function filesOf({ running, files }: StoredState): Files | undefined {
  return running === null || running.isRefused ? files : running.folder.read()
}
