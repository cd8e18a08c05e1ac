// The replicated rate-limit counters. Processes reserve one sequence number per request, and each counter records how
// many were reserved for a key in one of its windows. No number is issued twice, and none is freed when a process ends.
// Windows expire on the replicated clock; expiry requires no action, so the leader appends no log entry for it.
import { type BudgetUsage, countUsage, type StateLimits } from './budgets.js'
import { BUDGETS_VERSION, FEATURES } from './versions.js'
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { PartContext, StatePart } from './part.js'
import { SortedBlocks } from './queues/sorted-blocks.js'
import { RateRanks } from './rate-ranks.js'
import { type RateWindow, RateWindows } from './rate-windows.js'

/**
 * The capacity limits of the rate limiters. All nodes must enforce them identically, so changing one needs a new state
 * version.
 */
export const RATE_LIMITS = {
  /** Maximum number of limiters that have counters. */
  names: 1_000,
  /** Maximum number of counters across all limiters. From state version 4, `rateLimitBytes` may allow fewer. */
  counters: 100_000,
  keyLength: 64,
  /** Maximum count of request sequence numbers that one `draw` command can reserve. */
  want: 1_000_000,
  /** Maximum number of expired counters removed per rate limiter and log entry. Later entries remove the rest. */
  endsAtOnce: 1_000,
} as const

/** Measured memory of a rate-limit counter with the longest key, in bytes. */
const COUNTER_BYTES = 335
/**
 * The fraction of all counters that one limiter may use, so that a limiter full of blocked keys leaves space for other
 * limiters.
 */
const LIMITER_SHARE = 0.9
/**
 * Rate-limit windows that begin in the same log entry get ids this far apart. An entry has at most 256 commands, so the
 * ids stay below the next log index.
 */
const WINDOW_STEP = 1 / 256

/** Returns how many counters all limiters together may hold, from state version 4. */
export function maxCountersOf({ rateLimitBytes }: StateLimits): number {
  return Math.min(RATE_LIMITS.counters, Math.floor(rateLimitBytes / COUNTER_BYTES))
}

/** Counts `want` requests against the key's counter, and reserves a sequence number for each of them. */
interface Draw {
  readonly type: 'draw'
  readonly want: number
  /** The length of the rate-limit window, in ms. From state version 7, it also selects among the key's windows. */
  readonly windowMs: number
  /** If true, `windowMs` varies between the requests of one rule, and is used only to start a new window. */
  readonly isShared?: boolean
  readonly limit?: number
  /**
   * If this command is the first to take the count above `limit`, the rate-limit window ends this many ms later.
   * Ignored before state version 4.
   */
  readonly blockMs?: number
}

export type RateCommand = { readonly name: string; readonly key: string } & (
  | Draw
  /** Subtracts one request from the key's counter, if `window` is still one of its rate-limit windows. */
  | { readonly type: 'refund'; readonly window: number }
  /** Ends all windows of the key. */
  | { readonly type: 'reset' }
)

export type RateAnswer =
  | Drawn
  | { readonly type: 'noted' }
  /** The command was refused, because there are too many named rate limiters. */
  | { readonly type: 'full' }
  /** There is no space for another counter, because nearly all keys are blocked. From state version 4. */
  | { readonly type: 'crowded' }

/** The result of a `draw` command, which reserves `want` consecutive request numbers starting at `first`. */
interface Drawn {
  readonly type: 'drawn'
  readonly window: number
  readonly first: number
  readonly leftMs: number
  /** The name of the limiter that lost a counter to make space for the new counter. Only before state version 4. */
  readonly crowded?: string
}

/**
 * The counter of one rate-limit window. The same object is updated in place for the whole window, unless a snapshot
 * replaces the state or `blockMs` moves the window's end.
 */
export interface Counter extends RateWindow {
  readonly name: string
  /** The window's id: the index of the log entry that began it, plus a fraction if that entry began several windows. */
  readonly window: number
  /** When the rate-limit window ends, on the replicated clock. */
  readonly endsAt: number
  drawn: number
  /**
   * The `limit` of the last `draw` command, if it had one; from state version 4. The key is blocked once its count
   * (`drawn`) reaches this limit.
   */
  limit: number | undefined
}

interface Limiter {
  readonly byKey: RateWindows<Counter>
  readonly byEnd: SortedBlocks<Counter>
  readonly ranks: RateRanks<Counter>
}

/** The optional fields are `limit` and `windowMs`. If only the second is set, the first is `NO_LIMIT`. */
type Saved = readonly [name: string, key: string, window: number, endsAt: number, drawn: number, ...optional: number[]]

const NO_LIMIT = -1

export class Rates implements StatePart<RateCommand, RateAnswer> {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #limiters = new Map<string, Limiter>()
  readonly #fingerprint = new Fingerprint()
  #size = 0
  #lastWindow = -1
  /** Lower bound on the earliest expiry. Only an optimization: it doesn't affect which counters expire. */
  #firstEnd = Number.POSITIVE_INFINITY

  constructor(queueEvent: StateEmitter['queueEvent']) {
    this.#queueEvent = queueEvent
  }

  /**
   * Returns the key's counter for `windowMs`, or without that its longest. The window may already be over, because
   * counters expire only when a log entry is applied.
   */
  get(name: string, key: string, windowMs?: number): Readonly<Counter> | undefined {
    return this.#limiters.get(name)?.byKey.find(key, windowMs)
  }

  countersOf(name: string, key: string): readonly Readonly<Counter>[] {
    return this.#limiters.get(name)?.byKey.of(key) ?? []
  }

  get digest(): string {
    return this.#size === 0 ? '' : `${this.#size}/${this.#fingerprint.text}`
  }

  usage(limits: StateLimits): readonly BudgetUsage[] {
    const size = { bytes: this.#size * COUNTER_BYTES, items: this.#size }
    return [
      { name: 'rateLimits', ...size, maxBytes: limits.rateLimitBytes, maxItems: maxCountersOf(limits) },
      countUsage('rateLimiters', { items: this.#limiters.size, maxItems: RATE_LIMITS.names }),
    ]
  }

  apply(command: RateCommand, _: unknown, context: PartContext): RateAnswer {
    if (command.type === 'draw') return this.#blockIfOver(command, this.#draw(command, context), context)
    for (const counter of this.countersOf(command.name, command.key)) {
      if (command.type === 'reset') this.#remove(counter)
      else if (command.window === counter.window && counter.drawn > 0) this.#count(counter, -1, counter.limit)
    }
    return { type: 'noted' }
  }

  processEnded(): void {}

  nextDue(): null {
    return null
  }

  takeDue({ timestamp }: PartContext): void {
    if (timestamp < this.#firstEnd) return
    this.#firstEnd = Number.POSITIVE_INFINITY
    for (const { byEnd } of this.#limiters.values()) {
      for (let left: number = RATE_LIMITS.endsAtOnce; left > 0; left--) {
        if (byEnd.first === undefined || byEnd.first.endsAt > timestamp) break
        this.#remove(byEnd.first)
      }
      this.#firstEnd = Math.min(this.#firstEnd, byEnd.first?.endsAt ?? Number.POSITIVE_INFINITY)
    }
  }

  save(): readonly Saved[] {
    const counters = [...this.#limiters.values()].flatMap(({ byKey }) => byKey.all())
    return counters.map(savedOf)
  }

  load(record: object): void {
    const [name, key, window, endsAt, drawn, limit, windowMs] = record as Saved
    this.#add({ name, key, window, endsAt, drawn, limit: limit === NO_LIMIT ? undefined : limit, windowMs })
  }

  #draw(
    { name, key, want, windowMs, isShared, limit: givenLimit }: Extract<RateCommand, { readonly type: 'draw' }>,
    { index, timestamp, version, limits }: PartContext,
  ): RateAnswer {
    const limit = version >= BUDGETS_VERSION ? givenLimit : undefined
    // A window from an earlier version has no length, so it counts all of its key's rules until it ends.
    const length = version >= FEATURES.separateWindows.version && isShared !== true ? windowMs : undefined
    const before = this.get(name, key, length)
    if (before !== undefined && timestamp < before.endsAt) {
      const first = before.drawn + 1
      this.#count(before, want, limit)
      return { type: 'drawn', window: before.window, first, leftMs: before.endsAt - timestamp }
    }
    if (before !== undefined) this.#remove(before)
    if (!this.#limiters.has(name) && this.#limiters.size >= RATE_LIMITS.names) {
      this.#queueEvent('pressure', { budget: 'rateLimiters', action: 'refused', count: 1, owner: name })
      return { type: 'full' }
    }
    if (version >= BUDGETS_VERSION && !this.#makeSpace(name, maxCountersOf(limits))) {
      this.#queueEvent('pressure', { budget: 'rateLimits', action: 'refused', count: 1, owner: name })
      return { type: 'crowded' }
    }
    const isFull = version < BUDGETS_VERSION && this.#size >= RATE_LIMITS.counters
    const crowded = isFull ? { crowded: this.#evictFirstToEnd() } : {}
    // Give each rate-limit window a distinct id, although the commands of a batch share one log index. A snapshot is
    // never taken in the middle of a batch, so it needn't include `#lastWindow`.
    const window = Math.floor(this.#lastWindow) === index ? this.#lastWindow + WINDOW_STEP : index
    this.#lastWindow = window
    const byKey = this.#limiters.get(name)?.byKey
    const ownMs = byKey === undefined ? length : byKey.lengthFor(key, length)
    this.#add({ name, key, window, endsAt: timestamp + windowMs, drawn: want, limit, windowMs: ownMs })
    return { type: 'drawn', window, first: 1, leftMs: windowMs, ...crowded }
  }

  #blockIfOver(draw: Draw & RateCommand, answer: RateAnswer, { version, timestamp }: PartContext): RateAnswer {
    const { name, key, want, limit, blockMs } = draw
    if (blockMs === undefined || limit === undefined || version < FEATURES.blocks.version || answer.type !== 'drawn') {
      return answer
    }
    const counter = this.countersOf(name, key).find(({ window }) => window === answer.window)
    if (counter === undefined || answer.first > limit + 1 || answer.first + want <= limit + 1) return answer
    // Replace the counter object instead of updating it, so that each process discards its cached end of the window.
    this.#remove(counter)
    this.#add({ ...counter, endsAt: timestamp + blockMs })
    return { ...answer, leftMs: blockMs }
  }

  /**
   * Evicts a counter to make space for a new one, and returns whether there is space. If the total is above a lowered
   * `maxCounters`, it evicts two, so that the total shrinks.
   */
  #makeSpace(name: string, maxCounters: number): boolean {
    const hasShare = (): boolean => (this.#limiters.get(name)?.byKey.size ?? 0) >= maxCounters * LIMITER_SHARE
    const isFull = (): boolean => hasShare() || this.#size >= maxCounters
    const evict = (): boolean => (!hasShare() && this.#evictLowest(this.#largest())) || this.#evictLowest(name)
    if (!isFull()) return true
    if (evict()) {
      if (isFull()) evict()
      return true
    }
    // After `maxCounters` was lowered, one limiter's blocked keys can exceed it until they expire. The other limiters
    // must still get their share of counters.
    const ofOthers = this.#size - (this.#limiters.get(this.#largest())?.byKey.size ?? 0)
    return !hasShare() && this.#size > maxCounters && ofOthers + 1 <= maxCounters * (1 - LIMITER_SHARE)
  }

  #evictLowest(name: string): boolean {
    const limiter = this.#limiters.get(name)
    return this.#evict(limiter?.ranks.victim(limiter.byKey.size))
  }

  /**
   * Evicts by the rule before state version 4: the largest limiter loses the counter that expires first. Returns that
   * limiter's name.
   */
  #evictFirstToEnd(): string {
    const largest = this.#largest()
    this.#evict(this.#limiters.get(largest)?.byEnd.first)
    return largest
  }

  #evict(counter: Counter | undefined): boolean {
    if (counter === undefined) return false
    this.#remove(counter)
    this.#queueEvent('pressure', { budget: 'rateLimits', action: 'evicted', count: 1, owner: counter.name })
    return true
  }

  /**
   * Returns the limiter with the most counters. Evicting from it keeps a flood on one limiter from disabling the
   * others.
   */
  #largest(): string {
    let largest = ''
    let most = 0
    // Break ties by name, because insertion order may differ on a node that restored a snapshot.
    for (const [name, { byKey }] of this.#limiters) {
      if (byKey.size > most || (byKey.size === most && name < largest)) {
        largest = name
        most = byKey.size
      }
    }
    return largest
  }

  #add(counter: Counter): void {
    const limiter = this.#limiters.get(counter.name) ?? {
      byKey: new RateWindows<Counter>(),
      byEnd: new SortedBlocks(compareEnds),
      ranks: new RateRanks<Counter>(compareEnds),
    }
    this.#limiters.set(counter.name, limiter)
    limiter.byKey.add(counter)
    limiter.byEnd.add(counter)
    limiter.ranks.add(counter)
    this.#size += 1
    this.#firstEnd = Math.min(this.#firstEnd, counter.endsAt)
    this.#fingerprint.add(...savedOf(counter))
  }

  #remove(counter: Counter): void {
    const limiter = this.#limiters.get(counter.name)
    limiter?.byKey.delete(counter)
    limiter?.byEnd.delete(counter)
    limiter?.ranks.delete(counter)
    if (limiter?.byKey.size === 0) this.#limiters.delete(counter.name)
    this.#size -= 1
    this.#fingerprint.remove(...savedOf(counter))
  }

  #count(counter: Counter, more: number, limit: number | undefined): void {
    const ranks = this.#limiters.get(counter.name)?.ranks
    ranks?.delete(counter)
    this.#fingerprint.remove(...savedOf(counter))
    counter.drawn += more
    counter.limit = limit
    ranks?.add(counter)
    this.#fingerprint.add(...savedOf(counter))
  }
}

function savedOf({ name, key, window, endsAt, drawn, limit, windowMs }: Counter): Saved {
  if (windowMs !== undefined) return [name, key, window, endsAt, drawn, limit ?? NO_LIMIT, windowMs]
  return limit === undefined ? [name, key, window, endsAt, drawn] : [name, key, window, endsAt, drawn, limit]
}

function compareEnds(one: Counter, other: Counter): number {
  return one.endsAt - other.endsAt || one.window - other.window
}
