// Decides how long a preferred voter must be healthy before it gets leadership back. The wait grows each time that it
// loses leadership, so that a voter that fails only while it leads doesn't disrupt the cluster repeatedly. Every node
// keeps its own count, because any node may be the next leader.
import { BoundedMap } from '../../base/bounded-map.js'
import type { Engine } from '../engine/engine.js'

/** Factor by which a preferred voter's wait for leadership grows each time that it fails as leader. */
const FACTOR = 4
/**
 * The longest wait before a preferred voter leads again, in multiples of `aliveMs`. Leading for this long resets its
 * backoff.
 */
const LONGEST_WAIT = 60
/** Maximum number of voters whose failures are tracked; the oldest record is evicted. */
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
    // Reset a voter's backoff when it shuts down cleanly, because it may restart with the fault fixed.
    state.events.on('closed', (id) => {
      this.#failures.set(id, 0)
      if (last?.id === id) last = null
    })
  }

  /** Records that the voter lost leadership, or didn't take it when it was offered. */
  recordFailure(id: string): void {
    this.#failures.set(id, (this.#failures.get(id) ?? 0) + 1)
  }

  /** Returns how long the voter must have been healthy before it is offered leadership, in ms. */
  waitMs(id: string): number {
    return Math.min(FACTOR ** (this.#failures.get(id) ?? 0), LONGEST_WAIT) * this.#aliveMs
  }
}
