// Local rate-limit counters for use while the cluster is unavailable. Each request is counted once per member, as if
// all members had the same traffic. A process thus admits its share of the remaining quota without knowing the limit.
import type { Engine } from '../engine/engine.js'
import { RATE_LIMITS } from '../state/rates.js'

export interface Count {
  readonly count: number
  /** Time until the window ends. */
  readonly leftMs: number
}

interface LocalCounter {
  used: number
  /** End of the window, on this process's clock. */
  readonly endsAt: number
}

/** Number of counters evicted, oldest first, when the cluster's counter limit is reached: one tenth. */
const EVICTION_BATCH_SIZE = RATE_LIMITS.counters / 10
/** How long the number of cluster members is cached, in ms. */
const MEMBERS_MS = 1_000

export class FallbackCounts {
  readonly #engine: Engine
  /**
   * Local counters, by key. They are kept after an outage ends, so that a second outage in the same rate-limit window
   * doesn't give this process its share of the quota again.
   */
  readonly #counts = new Map<string, LocalCounter>()
  #lastEnd = 0
  #members = { count: 1, until: Number.NEGATIVE_INFINITY }

  constructor(engine: Engine) {
    this.#engine = engine
  }

  /** @param known - the cluster's counter as last seen by this process */
  hit(key: string, windowMs: number, known: Count | null): Count {
    const now = this.#engine.clock.now()
    const counter = this.#current(key) ?? this.#add(key, now + (known?.leftMs ?? windowMs))
    const count = (known?.count ?? 0) + counter.used * this.#memberCount(now) + 1
    counter.used += 1
    return { count, leftMs: counter.endsAt - now }
  }

  read(key: string, known: Count | null): Count | null {
    const now = this.#engine.clock.now()
    const counter = this.#current(key)
    if (counter === undefined) return known
    return { count: (known?.count ?? 0) + counter.used * this.#memberCount(now), leftMs: counter.endsAt - now }
  }

  /** Refunds one request. Returns false if there was none to refund. */
  refund(key: string): boolean {
    const counter = this.#current(key)
    if (counter === undefined || counter.used === 0) return false
    counter.used -= 1
    return true
  }

  reset(key: string): void {
    this.#counts.delete(key)
  }

  clearIfExpired(): void {
    if (this.#counts.size > 0 && this.#engine.clock.now() >= this.#lastEnd) this.#counts.clear()
  }

  #current(key: string): LocalCounter | undefined {
    const counter = this.#counts.get(key)
    return counter !== undefined && this.#engine.clock.now() < counter.endsAt ? counter : undefined
  }

  #add(key: string, endsAt: number): LocalCounter {
    this.#counts.delete(key)
    if (this.#counts.size >= RATE_LIMITS.counters) {
      for (const old of [...this.#counts.keys()].slice(0, EVICTION_BATCH_SIZE)) this.#counts.delete(old)
    }
    const counter = { used: 0, endsAt }
    this.#counts.set(key, counter)
    this.#lastEnd = Math.max(this.#lastEnd, endsAt)
    return counter
  }

  /** Returns the number of configured members. During an outage there is no way to know which of them are alive. */
  #memberCount(now: number): number {
    if (now >= this.#members.until) {
      const count = Math.max(1, this.#engine.node.status().configuration.members.length)
      this.#members = { count, until: now + MEMBERS_MS }
    }
    return this.#members.count
  }
}
