// Estimates the latency to each peer from its shortest recent round trip. `RoundTrip` paces a peer that is catching up,
// and `HeartbeatLatency` feeds the status.
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'

/** A peer that is catching up may have one more message in flight for each this many ms of round-trip time. */
const MS_PER_MESSAGE = 25

/** Age at which the round trip is measured again, since the route may have become slower, in ms. */
const MEMORY_MS = 10_000

/**
 * Decides how many messages may be in flight to a peer that is catching up, based on its round-trip time. A
 * high-latency link can take more at no cost. On a low-latency link, more would only add load on the peer, its disk and
 * the store reader, and delay the up-to-date peers.
 */
export class RoundTrip {
  /** The message being timed: its end position, its send time, and whether it was the only one in flight. */
  #timed: { readonly end: number; readonly atMs: number; readonly isAlone: boolean } | null = null
  #shortestMs = Number.POSITIVE_INFINITY
  #measuredAtMs = Number.NEGATIVE_INFINITY

  /**
   * Starts timing a message that carries data up to position `end`, unless an earlier one is still being timed.
   * `isAlone` means that no other message is in flight.
   */
  sent(end: number, { nowMs, isAlone }: { readonly nowMs: number; readonly isAlone: boolean }): void {
    if (isAlone) this.#timed = null
    this.#timed ??= { end, atMs: nowMs, isAlone }
  }

  /**
   * Records that the peer has acknowledged everything up to `end`, and updates the round-trip estimate. A message that
   * was queued behind others may only lower the estimate. Otherwise queueing delay would raise the estimate, which
   * would enlarge the window and lengthen the queue further.
   */
  answered(end: number, nowMs: number): void {
    if (this.#timed === null || end < this.#timed.end) return
    const { atMs, isAlone } = this.#timed
    this.#timed = null
    if (isAlone && this.#isOld(nowMs)) {
      this.#shortestMs = nowMs - atMs
      this.#measuredAtMs = nowMs
    } else {
      this.#shortestMs = Math.min(this.#shortestMs, nowMs - atMs)
    }
  }

  /** Cancels the timing, because the message will be resent and its response would be ambiguous. */
  cancelTiming(): void {
    this.#timed = null
  }

  /** Returns the number of messages that may be in flight. It is 1 while there is no recent measurement. */
  window(nowMs: number): number {
    return this.#isOld(nowMs) ? 1 : 1 + Math.floor(this.#shortestMs / MS_PER_MESSAGE)
  }

  #isOld(nowMs: number): boolean {
    return nowMs - this.#measuredAtMs >= MEMORY_MS
  }
}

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
