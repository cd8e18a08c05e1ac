// Decides how long a preferred voter must be healthy before it gets leadership back. The wait grows each time that it
// loses leadership, so that a voter that fails only while it leads doesn't disrupt the cluster again and again. Every
// node keeps its own count, because any of them may be the next leader.
import { BoundedMap } from '../../node/platform/bounded-map.js'
import type { Engine } from '../engine/engine.js'

/** Factor by which the wait grows with each failure. */
const FACTOR = 4
/** The longest wait, as a multiple of `aliveMs`. Leading for this long also clears a voter's earlier failures. */
const LONGEST_WAIT = 60
/** Maximum number of ids tracked; the oldest is evicted. */
const MAX_TRACKED = 64

export class LeadershipBackoff {
  readonly #aliveMs: number
  readonly #failures = new BoundedMap<string, number>(MAX_TRACKED)

  constructor({ node, state, clock, aliveMs }: Engine) {
    this.#aliveMs = aliveMs
    let last: { readonly id: string; readonly since: number } | null = null
    node.on('leader', (leader) => {
      if (leader === null || leader.id === last?.id) return
      if (last !== null && clock.now() - last.since >= LONGEST_WAIT * aliveMs) this.#failures.set(last.id, 0)
      if (last !== null) this.recordFailure(last.id)
      last = { id: leader.id, since: clock.now() }
    })
    // A clean shutdown is no failure, and the next start may run a fixed program.
    state.events.on('closed', (id) => {
      this.#failures.set(id, 0)
      if (last?.id === id) last = null
    })
  }

  /** Records that the voter lost leadership, or didn't take it when it was offered. */
  recordFailure(id: string): void {
    this.#failures.set(id, (this.#failures.get(id) ?? 0) + 1)
  }

  /** Returns how long the voter must have been healthy, in ms. */
  waitMs(id: string): number {
    return Math.min(FACTOR ** (this.#failures.get(id) ?? 0), LONGEST_WAIT) * this.#aliveMs
  }
}
