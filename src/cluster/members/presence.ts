// When each process was last heard, and whether it has closed, as this node has seen it in the log. Every node knows
// that, so a new leader doesn't start from scratch, and a follower can tell who is there. Nothing of it is replicated,
// and safety never depends on it.
import type { Clock } from '../../interfaces/clock.js'
import { BoundedMap } from '../../node/platform/bounded-map.js'
import type { ClusterState } from '../state/cluster-state.js'

/** Far more than a cluster has members. */
const MAX_REMEMBERED = 1_024

export class Presence {
  readonly #state: ClusterState
  readonly #clock: Clock
  readonly #last = new BoundedMap<string, { readonly at: number; readonly hasClosed: boolean }>(MAX_REMEMBERED)
  /** What came before is not known. */
  #since: number

  /** @param onChange - a process has come or closed */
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
    })
  }

  /** It has said hello, which it does when it has caught up, and has neither closed nor been declared dead. */
  isAlive(id: string): boolean {
    return this.#state.processes.of(id) !== undefined
  }

  hasClosed(id: string): boolean {
    return this.#last.get(id)?.hasClosed ?? false
  }

  /** At least this long, ms. */
  silentMs(id: string): number {
    return this.#clock.now() - (this.#last.get(id)?.at ?? this.#since)
  }
}
