// Decides how long a preferred voter must be healthy before it gets leadership back. The wait grows each time that it
// loses leadership, so that a voter that fails only while it leads doesn't disrupt the cluster repeatedly. Every node
// keeps its own record, because any node may be the next leader.
import { nextBackoffMs } from '../../core/handover-backoff.js'
import { BoundedMap } from '../../base/bounded-map.js'
import type { Engine } from '../engine/engine.js'

/** Factor by which a preferred voter's wait for leadership grows each time that it fails as leader. */
const FACTOR = 4
/**
 * The longest wait before a preferred voter leads again, in multiples of `aliveMs`. Leading for this long resets its
 * backoff.
 */
const LONGEST_WAIT = 60
/** Maximum number of voters whose waits are tracked; the oldest record is evicted. */
const MAX_TRACKED = 64

export class LeadershipBackoff {
  readonly #aliveMs: number
  readonly #waitsMs = new BoundedMap<string, number>(MAX_TRACKED)

  constructor({ node, state, clock, aliveMs }: Engine) {
    this.#aliveMs = aliveMs
    let last: { readonly id: string; readonly since: number } | null = null
    node.on('leader', (leader) => {
      if (leader === null || leader.id === last?.id) return
      if (last !== null && clock.now() - last.since >= LONGEST_WAIT * aliveMs) this.#waitsMs.set(last.id, aliveMs)
      if (last !== null) this.recordFailure(last.id)
      last = { id: leader.id, since: clock.now() }
    })
    // Reset a voter's backoff when it shuts down cleanly, because it may restart with the fault fixed.
    state.events.on('closed', (id) => {
      this.#waitsMs.set(id, aliveMs)
      if (last?.id === id) last = null
    })
  }

  /** Records that the voter lost leadership, or didn't take it when it was offered. */
  recordFailure(id: string): void {
    this.#waitsMs.set(id, nextBackoffMs(this.waitMs(id), { factor: FACTOR, maxMs: LONGEST_WAIT * this.#aliveMs }))
  }

  /** Returns how long the voter must have been healthy before it is offered leadership, in ms. */
  waitMs(id: string): number {
    return this.#waitsMs.get(id) ?? this.#aliveMs
  }
}
