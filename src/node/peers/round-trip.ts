// How far away a peer is, measured by its shortest recent round trip: `RoundTrip` paces a peer that is catching up, and `AnswerTimes` feeds
// the status.
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'

/** One more message may be in flight for each multiple of this in the shortest round trip, ms. */
const MS_PER_MESSAGE = 25

/** After this time the round trip is measured again, ms: the route can get longer. */
const MEMORY_MS = 10_000

/**
 * How many messages may be in flight to a peer that has to catch up. Over a long distance more of them cost nothing. Over a short one they
 * would only keep the peer, its disk and the reader of the store busier, and peers that keep up would have to wait.
 */
export class RoundTrip {
  /** The message whose answer is timed: where it ends, when it was sent, and whether nothing was in flight ahead of it. */
  #timed: { readonly end: number; readonly atMs: number; readonly isAlone: boolean } | null = null
  #shortestMs = Number.POSITIVE_INFINITY
  #measuredAtMs = Number.NEGATIVE_INFINITY

  /** A message that ends at `end` is sent. `isAlone`: no earlier one is unanswered. */
  sent(end: number, { nowMs, isAlone }: { readonly nowMs: number; readonly isAlone: boolean }): void {
    if (isAlone) this.#timed = null
    this.#timed ??= { end, atMs: nowMs, isAlone }
  }

  /**
   * The peer has everything up to `end`. A message that was queued after others takes longer: it may lower the measured time, but never
   * begin a new measurement, or the window would grow with the queue that it creates.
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

  /** What was sent will be sent again, so its answer can't be timed. */
  forget(): void {
    this.#timed = null
  }

  /** How many messages may be in flight: one until an answer was timed, and again when that was too long ago. */
  window(nowMs: number): number {
    return this.#isOld(nowMs) ? 1 : 1 + Math.floor(this.#shortestMs / MS_PER_MESSAGE)
  }

  #isOld(nowMs: number): boolean {
    return nowMs - this.#measuredAtMs >= MEMORY_MS
  }
}

/** The shortest time of two such spans counts, the current one and the one before it, ms. */
const SPAN_MS = 5_000
/** More than a cluster has members. */
const MAX_PEERS = 128

interface Times {
  readonly since: number
  readonly shortestBefore: number
  shortest: number
}

/**
 * How long each peer takes to answer a heartbeat. An answer may have to wait for a write on the peer, so the shortest time of the last few
 * seconds counts.
 */
export class AnswerTimes {
  readonly #times = new BoundedMap<NodeId, Times>(MAX_PEERS)

  /** The peer answered, at `now`, a heartbeat that was sent at `sentAt`. That time is meaningless if it comes from an earlier run of this node. */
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

  /** Null for a peer that has not answered lately. */
  shortestMs(peer: NodeId, now: number): number | null {
    const held = this.#times.get(peer)
    if (held === undefined || now - held.since >= 2 * SPAN_MS) return null
    return Math.min(held.shortest, held.shortestBefore)
  }
}
