// Local rate-limit counters for use while the cluster is unavailable. Each request is counted once per member, as if
// all members had the same traffic. A process thus admits its share of the remaining quota without knowing the limit.
import { ClusterBudgets } from '../budgets/cluster-budgets.js'
import type { Engine } from '../engine/engine.js'
import { type RateWindow, RateWindows } from '../state/rate-windows.js'
import { maxCountersOf } from '../state/rates.js'

export interface Count {
  readonly count: number
  /** Time until the window ends. */
  readonly leftMs: number
}

interface LocalCounter extends RateWindow {
  used: number
  /** Whether the key has reached its rate limit. */
  isBlocked: boolean
  /** End of the window, on this process's clock. */
  readonly endsAt: number
}

/** The fraction of the counters to evict in one go, so that a flood of new keys doesn't cause a sort for every key. */
const EVICTED_SHARE = 0.1
/**
 * How long evictions pause after an attempt found too few counters to evict (blocked keys are never evicted), in ms.
 */
const CROWDED_MS = 1_000
/** How long the number of cluster members is cached, in ms. */
const MEMBERS_MS = 1_000

export class FallbackCounts {
  readonly #engine: Engine
  readonly #name: string
  /**
   * The local counters. They are kept after an outage ends, so that a second outage in the same rate-limit window
   * doesn't give this process its share of the quota again.
   */
  #counts = new RateWindows<LocalCounter>()
  #lastEnd = 0
  #crowdedUntil = Number.NEGATIVE_INFINITY
  #members = { count: 1, until: Number.NEGATIVE_INFINITY }

  constructor(engine: Engine, name: string) {
    this.#engine = engine
    this.#name = name
  }

  /** @param known - the cluster's counter as last seen by this process */
  hit(
    window: RateWindow,
    { limit, windowMs }: { readonly limit: number; readonly windowMs: number },
    known: Count | null,
  ): Count {
    const now = this.#engine.clock.now()
    const counter = this.#current(window) ?? this.#add(window, now + (known?.leftMs ?? windowMs))
    const members = this.#memberCount(now)
    const count = (known?.count ?? 0) + counter.used * members + 1
    counter.used += 1
    counter.isBlocked = count + members > limit
    return { count, leftMs: counter.endsAt - now }
  }

  read(window: RateWindow, known: Count | null): Count | null {
    const now = this.#engine.clock.now()
    const counter = this.#current(window)
    if (counter === undefined) return known
    return { count: (known?.count ?? 0) + counter.used * this.#memberCount(now), leftMs: counter.endsAt - now }
  }

  /** Refunds one request. Returns false if there was none to refund. */
  refund(window: RateWindow): boolean {
    const counter = this.#current(window)
    if (counter === undefined || counter.used === 0) return false
    counter.used -= 1
    return true
  }

  reset(key: string): void {
    for (const counter of this.#counts.of(key)) this.#counts.delete(counter)
  }

  clearIfExpired(): void {
    if (this.#counts.size > 0 && this.#engine.clock.now() >= this.#lastEnd) this.#counts = new RateWindows()
  }

  #current({ key, windowMs }: RateWindow): LocalCounter | undefined {
    const now = this.#engine.clock.now()
    for (const counter of this.#counts.of(key)) if (counter.endsAt <= now) this.#counts.delete(counter)
    return this.#counts.find(key, windowMs)
  }

  /**
   * Creates a local counter for a key. If there is no space, the counter isn't stored, so the key's requests aren't
   * limited.
   */
  #add({ key, windowMs }: RateWindow, endsAt: number): LocalCounter {
    const { limits, monitor } = ClusterBudgets.of(this.#engine)
    const maxCounters = maxCountersOf(limits)
    const counter = { key, windowMs: this.#counts.lengthFor(key, windowMs), used: 0, isBlocked: false, endsAt }
    if (this.#counts.size >= maxCounters && !this.#evict(Math.ceil(maxCounters * EVICTED_SHARE))) {
      monitor.record({ budget: 'rateLimits', action: 'refused', count: 1, owner: this.#name })
      return counter
    }
    this.#counts.add(counter)
    this.#lastEnd = Math.max(this.#lastEnd, endsAt)
    return counter
  }

  /**
   * Removes expired counters, and then those with the lowest counts, but never a blocked key's. Returns whether any was
   * removed.
   */
  #evict(wanted: number): boolean {
    const now = this.#engine.clock.now()
    if (now < this.#crowdedUntil) return false
    const before = this.#counts.size
    for (const counter of this.#counts.all()) if (counter.endsAt <= now) this.#counts.delete(counter)
    const missing = Math.max(0, wanted - (before - this.#counts.size))
    const open = this.#counts.all().filter(({ isBlocked }) => !isBlocked)
    // If nearly all keys are blocked, evict nothing: each new key would otherwise evict the previous key and reset its
    // count.
    if (open.length < missing) this.#crowdedUntil = now + CROWDED_MS
    else if (missing > 0) {
      open.sort((one, other) => one.used - other.used)
      for (const counter of open.slice(0, missing)) this.#counts.delete(counter)
      const pressure = { budget: 'rateLimits', action: 'evicted', count: missing, owner: this.#name } as const
      ClusterBudgets.of(this.#engine).monitor.record(pressure)
    }
    return this.#counts.size < before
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
