// Tracks each process's last heartbeat and whether it has closed, as observed in the log by this node. Every node
// tracks this, so a new leader doesn't start from scratch and a follower knows which processes are alive. None of it is
// replicated, and safety never depends on it.
import type { Clock } from '../../interfaces/clock.js'
import { BoundedMap } from '../../base/bounded-map.js'
import type { ClusterState } from '../state/cluster-state.js'

/** Maximum number of ids tracked; far more than any cluster has members. */
const MAX_REMEMBERED = 1_024

export class Presence {
  readonly #state: ClusterState
  readonly #clock: Clock
  readonly #last = new BoundedMap<string, { readonly at: number; readonly hasClosed: boolean }>(MAX_REMEMBERED)
  /** Time at which tracking began. Nothing is known about earlier heartbeats. */
  #since: number

  /** @param onChange - called when a process registers or closes */
  constructor(state: ClusterState, clock: Clock, onChange: () => void) {
    this.#state = state
    this.#clock = clock
    this.#since = clock.now()
    state.events.on('heard', (process) => {
      const record = state.processes.get(process)
      if (record === undefined) return
      this.#last.set(record.id, { at: clock.now(), hasClosed: false })
      if (record.beats === 0) onChange()
    })
    state.events.on('closed', (id) => {
      this.#last.set(id, { at: clock.now(), hasClosed: true })
      onChange()
    })
    state.events.on('restored', () => {
      this.#last.clear()
      this.#since = clock.now()
      for (const { id } of state.processes.all()) this.#last.set(id, { at: this.#since, hasClosed: false })
    })
  }

  /**
   * Returns whether the process is registered (it sends `hello` once it has caught up) and has neither closed nor been
   * declared dead.
   */
  isAlive(id: string): boolean {
    return this.#state.processes.of(id) !== undefined
  }

  hasClosed(id: string): boolean {
    return this.#last.get(id)?.hasClosed ?? false
  }

  /** Returns whether this node saw the process registered, and it has since been declared dead. */
  wasDeclaredDead(id: string): boolean {
    return this.#last.get(id)?.hasClosed === false && !this.isAlive(id)
  }

  /** Returns a lower bound on the time since the process's last heartbeat, in ms. */
  silentMs(id: string): number {
    return this.#clock.now() - (this.#last.get(id)?.at ?? this.#since)
  }
}
