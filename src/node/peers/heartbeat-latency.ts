// Estimates the latency to each peer from its shortest recent heartbeat round trip, for the status.
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../../base/bounded-map.js'

/** Length of a measurement window, in ms. The minimum is taken over the current and the previous window. */
const SPAN_MS = 5_000
/** Maximum number of peers tracked. Exceeds the maximum cluster size. */
const MAX_PEERS = 128

interface Times {
  readonly since: number
  readonly shortestBefore: number
  shortest: number
}

/**
 * Tracks each peer's heartbeat round-trip time. A response may be delayed by a write on the peer, so the minimum over
 * the last few seconds is used.
 */
export class HeartbeatLatency {
  readonly #times = new BoundedMap<NodeId, Times>(MAX_PEERS)

  /**
   * Records a response at `now` to a heartbeat sent at `sentAt`. Ignores impossible times, which come from an earlier
   * incarnation of this node.
   */
  answered(peer: NodeId, sentAt: number, now: number): void {
    if (sentAt < 0 || sentAt > now) return
    const held = this.#times.get(peer)
    const age = held === undefined ? Number.POSITIVE_INFINITY : now - held.since
    if (held !== undefined && age < SPAN_MS) {
      held.shortest = Math.min(held.shortest, now - sentAt)
      return
    }
    const shortestBefore = held === undefined || age >= 2 * SPAN_MS ? Number.POSITIVE_INFINITY : held.shortest
    this.#times.set(peer, { since: now, shortestBefore, shortest: now - sentAt })
  }

  /** Returns the peer's shortest recent round trip; null if it hasn't responded recently. */
  shortestMs(peer: NodeId, now: number): number | null {
    const held = this.#times.get(peer)
    if (held === undefined || now - held.since >= 2 * SPAN_MS) return null
    return Math.min(held.shortest, held.shortestBefore)
  }
}
