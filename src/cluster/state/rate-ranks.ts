// Chooses the counter that a full rate limiter evicts, from state version 4. Counters are ranked by their count. A
// blocked one is never evicted, because that would give its client a new quota.
import { SortedBlocks } from './queues/sorted-blocks.js'

/** What the order of eviction depends on. It must not change while the counter is ranked. */
interface Ranked {
  readonly drawn: number
  readonly limit?: number | undefined
}

/**
 * The victim is the oldest counter of the lowest ranks that together hold this share of the limiter, so a counter lasts
 * until that share is newer. Otherwise, in a limiter full of higher counts, one new key could evict the previous one,
 * and no key would be limited.
 */
const LOW_SHARE = 0.1

export class RateRanks<Counter extends Ranked> {
  readonly #compare: (one: Counter, other: Counter) => number
  /** The counters that aren't blocked, by rank. The array has holes. */
  readonly #ranks: (SortedBlocks<Counter> | undefined)[] = []

  /** @param compare - the order of eviction, oldest first */
  constructor(compare: (one: Counter, other: Counter) => number) {
    this.#compare = compare
  }

  add(counter: Counter): void {
    if (isBlocked(counter)) return
    const rank = rankOf(counter)
    this.#ranks[rank] ??= new SortedBlocks(this.#compare)
    this.#ranks[rank].add(counter)
  }

  delete(counter: Counter): void {
    if (!isBlocked(counter)) this.#ranks[rankOf(counter)]?.delete(counter)
  }

  /**
   * Returns the counter to evict, or undefined if nearly all are blocked.
   * @param size - the number of the limiter's counters, including the blocked ones
   */
  victim(size: number): Counter | undefined {
    let low = 0
    let oldest: Counter | undefined
    for (const rank of this.#ranks) {
      const first = rank?.first
      if (rank === undefined || first === undefined) continue
      if (oldest === undefined || this.#compare(first, oldest) < 0) oldest = first
      low += rank.size
      if (low >= size * LOW_SHARE) return oldest
    }
    return undefined
  }
}

function isBlocked({ drawn, limit }: Ranked): boolean {
  return limit !== undefined && drawn >= limit
}

/** Counts below 8 have a rank each; above that, each power of two has one. */
function rankOf({ drawn }: Ranked): number {
  return drawn < 8 ? drawn : 36 - Math.clz32(Math.min(drawn, 2 ** 31))
}
