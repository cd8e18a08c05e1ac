// A model of machines that share a directory, in virtual time. Each step of a file operation happens at its own moment,
// and a process may be killed or paused between any two steps.
import { isRaftError } from '../../../src/base/errors.js'
import { SimulationRandom } from '../../../src/testing/base/prng.js'
import { Claim, type LockEnvironment } from '../../../src/stores/files/directory-lock.js'

/** Maximum duration of a step on a healthy directory, ms. */
const STEP_MS = 30

interface Task {
  readonly dueAt: number
  readonly process: Owner | null
  readonly run: () => void
}

/** The kind of pause, which determines whether the process's monotonic clock keeps running. */
export type Pause = 'stopped process' | 'sleeping machine'

export class SharedDirectory {
  readonly random: SimulationRandom
  readonly owners: Owner[] = []
  readonly files = new Map<string, { text: string }>()
  /** The MachineMarker of each machine. */
  readonly notes = new Map<number, string>()
  now = 0
  /** The process that acquired the directory last. */
  heldBy: Owner | null = null
  /** Minimum duration of a step, ms. */
  leastStepMs = 0
  #stalledUntil = 0
  #tasks: Task[] = []

  constructor(seed: number) {
    this.random = new SimulationRandom(BigInt(seed))
  }

  /**
   * Starts a process that tries to acquire the directory. With `isBrief` it writes once and releases it, as a tool
   * does.
   */
  start(machine: number, isBrief: boolean = false): Owner {
    const owner = new Owner(this, machine, isBrief)
    this.owners.push(owner)
    return owner
  }

  at(dueAt: number, process: Owner | null, run: () => void): void {
    this.#tasks.push({ dueAt, process, run })
  }

  /** Stalls the directory's file server for `ms`. */
  stall(ms: number): void {
    this.#stalledUntil = Math.max(this.#stalledUntil, this.now + ms)
  }

  /** Runs one step of `process` after a random delay. `effect` becomes visible to all processes atomically. */
  step<T>(process: Owner, effect: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.at(
        Math.max(this.now, this.#stalledUntil) + this.leastStepMs + this.random.integer(0, STEP_MS),
        process,
        () => {
          try {
            resolve(effect())
          } catch (error) {
            reject(error as Error)
          }
        },
      )
    })
  }

  async runUntil(endsAt: number): Promise<void> {
    for (;;) {
      const next = this.#tasks.reduce<Task | null>(
        (first, task) => (first && first.dueAt <= task.dueAt ? first : task),
        null,
      )
      if (next === null || next.dueAt > endsAt) break
      this.#tasks = this.#tasks.filter((task) => task !== next)
      this.now = Math.max(this.now, next.dueAt)
      const { process, run } = next
      if (process?.isDead === true) continue
      if (process !== null && process.pausedUntil > this.now) {
        this.at(process.pausedUntil + this.random.integer(0, 5), process, run)
        continue
      }
      run()
      await new Promise((resolve) => setImmediate(resolve))
    }
    this.now = endsAt
  }
}

/** A process that writes to the log repeatedly while it holds the directory. */
export class Owner {
  readonly machine: number
  readonly id: string
  pausedUntil = 0
  isDead = false
  /** Result of the claim, or null while it is in progress. */
  outcome: 'owner' | 'refused' | 'lost' | null = null
  /** Number of writes that were acknowledged although another process held the directory when they arrived. */
  overtaken = 0
  acknowledged = 0
  readonly #claim: Claim
  readonly #directory: SharedDirectory
  readonly #isBrief: boolean
  #sleptMs = 0
  #wallAheadMs = 0
  #released: Promise<void> | null = null

  constructor(directory: SharedDirectory, machine: number, isBrief: boolean) {
    this.#directory = directory
    this.machine = machine
    this.#isBrief = isBrief
    this.id = `${directory.random.integer(100, 999)}-${directory.owners.length}`
    this.#claim = new Claim('/shared', this.id, {
      files: this.#files(),
      socket: {
        listen: async () => undefined,
        // A socket is reachable only from its own machine.
        ask: (name) => directory.step(this, () => (this.#sees((id) => name === `lock-${id}`) ? 'lives' : 'refused')),
        close: async () => undefined,
      },
      marker: {
        holds: async (text) => directory.notes.get(machine)?.includes(text) === true,
        write: async (text) => void directory.notes.set(machine, text),
        remove: async () => {
          if (this.outcome === 'owner' || this.outcome === 'lost') directory.notes.delete(machine)
        },
      },
      machine: {
        now: () => directory.now - this.#sleptMs,
        wallTime: () => directory.now + this.#wallAheadMs,
        sleep: (ms) => new Promise((resolve) => directory.at(directory.now + ms, this, resolve)),
        every: (ms, tick) => this.#every(ms, tick),
        isRunning: (pid) => this.#sees((id) => id !== this.id && id.startsWith(`${pid}-`)),
      },
    })
    void this.#run()
  }

  pause(kind: Pause, ms: number): void {
    this.pausedUntil = Math.max(this.pausedUntil, this.#directory.now + ms)
    if (kind === 'sleeping machine') this.#sleptMs += ms
  }

  /**
   * Sets the wall clock offset. Ignored during a pause, because setting the clock back by the length of a suspend would
   * hide the suspend.
   */
  setClock(aheadMs: number): void {
    if (this.pausedUntil <= this.#directory.now) this.#wallAheadMs = aheadMs
  }

  async stop(): Promise<void> {
    this.#released ??= this.#claim.release()
    await this.#released
    this.isDead = true
  }

  async #run(): Promise<void> {
    const directory = this.#directory
    try {
      await this.#claim.take()
      this.outcome = 'owner'
      directory.heldBy = this
      for (;;) {
        const isOwn = await this.#claim.guard(() => directory.step(this, () => directory.heldBy === this))
        this.acknowledged += 1
        if (!isOwn) this.overtaken += 1
        if (this.#isBrief) break
        await new Promise<void>((resolve) =>
          directory.at(directory.now + directory.random.integer(0, 400), this, resolve),
        )
      }
    } catch (error) {
      if (!isRaftError(error, 'RAFT_LOCKED')) throw error
      this.outcome = error.outcome === 'unknown' ? 'lost' : 'refused'
    }
    await this.stop()
  }

  /** Returns whether a process with a matching id is running on this machine. */
  #sees(matches: (id: string) => boolean): boolean {
    return this.#directory.owners.some(({ id, machine, isDead }) => matches(id) && machine === this.machine && !isDead)
  }

  #every(ms: number, tick: () => void): () => void {
    let isOn = true
    const next = (): void => {
      if (!isOn) return
      tick()
      this.#directory.at(this.#directory.now + ms, this, next)
    }
    this.#directory.at(this.#directory.now + ms, this, next)
    return () => {
      isOn = false
    }
  }

  #files(): LockEnvironment['files'] {
    const directory = this.#directory
    const { files } = directory
    const step = <T>(effect: () => T): Promise<T> => directory.step(this, effect)
    return {
      names: () => step(() => [...files.keys()]),
      create: (name, text) => step(() => void files.set(name, { text })),
      read: async (name) => {
        const file = await step(() => files.get(name))
        return file === undefined ? null : await step(() => file.text)
      },
      renew: async (name, text, isOwn) => {
        // An open file can still be written after it was deleted.
        const file = await step(() => files.get(name))
        if (file === undefined || !isOwn(await step(() => file.text))) return false
        await step(() => {
          file.text = text
        })
        return true
      },
      remove: (name) => step(() => void files.delete(name)),
      close: async () => undefined,
    }
  }
}
