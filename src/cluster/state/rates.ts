// The replicated rate-limit counters. Processes reserve one sequence number per request, and each counter records how
// many were reserved for a key in its current window. No number is issued twice, and none is freed when a process ends.
// Windows expire on the replicated clock; expiry requires no action, so the leader appends no log entry for it.
import { Fingerprint } from './fingerprint.js'
import type { PartContext, StatePart } from './part.js'
import { SortedBlocks } from './queues/sorted-blocks.js'

/**
 * These limits are fixed, not configurable, because all nodes must reject the same commands and evict the same
 * counters.
 */
export const RATE_LIMITS = {
  /** Maximum number of limiters that have counters. */
  names: 1_000,
  /** Maximum number of counters across all limiters. */
  counters: 100_000,
  keyLength: 64,
  /** Maximum count of request sequence numbers that one `draw` command can reserve. */
  want: 1_000_000,
  /** Maximum number of expired counters removed per rate limiter and log entry. Later entries remove the rest. */
  endsAtOnce: 1_000,
} as const

export type RateCommand = { readonly name: string; readonly key: string } & (
  | /** Reserves `want` request sequence numbers from the key's counter. `windowMs` is used only if this starts a new rate-limit window. */
  { readonly type: 'draw'; readonly want: number; readonly windowMs: number }
  /** Subtracts one request from the key's counter, if `window` is still its current rate-limit window. */
  | { readonly type: 'refund'; readonly window: number }
  | { readonly type: 'reset' }
)

export type RateAnswer = Drawn | { readonly type: 'noted' } | { readonly type: 'full' }

/** The result of a `draw` command, which reserves `want` consecutive request numbers starting at `first`. */
export interface Drawn {
  readonly type: 'drawn'
  readonly window: number
  readonly first: number
  readonly leftMs: number
  /** The limiter whose counter was evicted to make space for this one. */
  readonly crowded?: string
}

/**
 * The rate-limit counter of one key. The same object is updated in place for the whole window, unless a snapshot
 * replaces the state.
 */
export interface Counter {
  readonly name: string
  readonly key: string
  /** Index of the entry that began the window. */
  readonly window: number
  /** When the rate-limit window ends, on the replicated clock. */
  readonly endsAt: number
  drawn: number
}

interface Limiter {
  readonly byKey: Map<string, Counter>
  readonly byEnd: SortedBlocks<Counter>
}

type Saved = readonly [name: string, key: string, window: number, endsAt: number, drawn: number]

export class Rates implements StatePart<RateCommand, RateAnswer> {
  readonly #limiters = new Map<string, Limiter>()
  readonly #fingerprint = new Fingerprint()
  #size = 0
  /** Lower bound on the earliest expiry. Only an optimization: it doesn't affect which counters expire. */
  #firstEnd = Number.POSITIVE_INFINITY

  /**
   * Returns the key's counter. Its window may already be over, because counters expire only when a log entry is
   * applied.
   */
  get(name: string, key: string): Readonly<Counter> | undefined {
    return this.#limiters.get(name)?.byKey.get(key)
  }

  get digest(): string {
    return this.#size === 0 ? '' : `${this.#size}/${this.#fingerprint.text}`
  }

  apply(command: RateCommand, _: unknown, context: PartContext): RateAnswer {
    const counter = this.#limiters.get(command.name)?.byKey.get(command.key)
    if (command.type === 'draw') return this.#draw(command, counter, context)
    if (counter === undefined) return { type: 'noted' }
    if (command.type === 'reset') this.#remove(counter)
    else if (command.window === counter.window && counter.drawn > 0) this.#count(counter, -1)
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
    const counters = [...this.#limiters.values()].flatMap(({ byKey }) => [...byKey.values()])
    return counters.map(savedOf)
  }

  load(record: object): void {
    const [name, key, window, endsAt, drawn] = record as Saved
    this.#add({ name, key, window, endsAt, drawn })
  }

  #draw(
    { name, key, want, windowMs }: Extract<RateCommand, { readonly type: 'draw' }>,
    before: Counter | undefined,
    { index, timestamp }: PartContext,
  ): RateAnswer {
    if (before !== undefined && timestamp < before.endsAt) {
      const first = before.drawn + 1
      this.#count(before, want)
      return { type: 'drawn', window: before.window, first, leftMs: before.endsAt - timestamp }
    }
    if (before !== undefined) this.#remove(before)
    if (!this.#limiters.has(name) && this.#limiters.size >= RATE_LIMITS.names) return { type: 'full' }
    const crowded = this.#size >= RATE_LIMITS.counters ? { crowded: this.#evictOne() } : {}
    this.#add({ name, key, window: index, endsAt: timestamp + windowMs, drawn: want })
    return { type: 'drawn', window: index, first: 1, leftMs: windowMs, ...crowded }
  }

  /**
   * Evicts a counter from the rate limiter that has the most counters, so that a flood of keys on one limiter doesn't
   * disable the other limiters. Returns that limiter's name.
   */
  #evictOne(): string {
    let [largest, most] = ['', 0]
    // Break ties by name, because insertion order may differ on a node that restored a snapshot.
    for (const [name, { byKey }] of this.#limiters) {
      if (byKey.size > most || (byKey.size === most && name < largest)) [largest, most] = [name, byKey.size]
    }
    const counter = this.#limiters.get(largest)?.byEnd.first
    if (counter !== undefined) this.#remove(counter)
    return largest
  }

  #add(counter: Counter): void {
    const limiter = this.#limiters.get(counter.name) ?? { byKey: new Map(), byEnd: new SortedBlocks(compareEnds) }
    this.#limiters.set(counter.name, limiter)
    limiter.byKey.set(counter.key, counter)
    limiter.byEnd.add(counter)
    this.#size += 1
    this.#firstEnd = Math.min(this.#firstEnd, counter.endsAt)
    this.#fingerprint.add(...savedOf(counter))
  }

  #remove(counter: Counter): void {
    const limiter = this.#limiters.get(counter.name)
    limiter?.byKey.delete(counter.key)
    limiter?.byEnd.delete(counter)
    if (limiter?.byKey.size === 0) this.#limiters.delete(counter.name)
    this.#size -= 1
    this.#fingerprint.remove(...savedOf(counter))
  }

  #count(counter: Counter, more: number): void {
    this.#fingerprint.remove(...savedOf(counter))
    counter.drawn += more
    this.#fingerprint.add(...savedOf(counter))
  }
}

function savedOf({ name, key, window, endsAt, drawn }: Counter): Saved {
  return [name, key, window, endsAt, drawn]
}

function compareEnds(one: Counter, other: Counter): number {
  return one.endsAt - other.endsAt || one.window - other.window
}
