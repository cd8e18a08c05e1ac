// Manages the systems of a run. Each is started once, and all are stopped together. Only one runs at a time: the others
// are paused, because even idle systems have timers that compete for CPU time and caches.

/** Windows can't pause a process. */
export const CAN_PAUSE = process.platform !== 'win32'

interface Pausable extends AsyncDisposable {
  pause(): void
  resume(): void
}

interface Place {
  readonly directory: string
}

export class Systems<Name extends string, S extends Pausable> implements AsyncDisposable {
  readonly #started = new Map<Name, S>()
  readonly #start: (name: Name, place: Place) => Promise<S>

  constructor(start: (name: Name, place: Place) => Promise<S>) {
    this.#start = start
  }

  /** Starts a system, runs `use`, and then pauses the system. */
  async start(name: Name, place: Place, use: (system: S) => Promise<void>): Promise<void> {
    const system = await this.#start(name, place)
    this.#started.set(name, system)
    await use(system).finally(() => pause(system))
  }

  /** Resumes a system until `use` is done. It may have to elect a leader first. */
  async resume(name: Name, use: (system: S) => Promise<void>): Promise<void> {
    const system = this.#started.get(name)
    if (system === undefined) throw new Error(`${name} is not started`)
    resume(system)
    await use(system).finally(() => pause(system))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const all = [...this.#started.values()]
    // Resume first: some systems are shut down by a request, which a paused process can't handle.
    for (const system of all) resume(system)
    await Promise.all(all.map((system) => system[Symbol.asyncDispose]()))
  }
}

function pause(system: Pausable): void {
  if (CAN_PAUSE) system.pause()
}

function resume(system: Pausable): void {
  if (CAN_PAUSE) system.resume()
}
