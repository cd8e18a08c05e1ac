// Chooses which counter a full rate limiter evicts, from state version 4. Counters are ranked by their count. A blocked
// key's counter is never evicted, because that would give its client a new quota.
import { SortedBlocks } from './queues/sorted-blocks.js'

/** The fields of a counter that decide its eviction order. They must not change while the counter is in the ranking. */
interface Ranked {
  readonly drawn: number
  readonly limit?: number | undefined
}

/**
 * The fraction of a limiter's counters that are candidates for eviction: those with the lowest counts. The oldest
 * candidate is evicted. Always evicting the very lowest count would let each new key evict the previous new key, so
 * that no new key would ever be rate-limited.
 */
const LOW_SHARE = 0.1

export class RateRanks<Counter extends Ranked> {
  readonly #compare: (one: Counter, other: Counter) => number
  /** The counters that aren't blocked, indexed by rank (see `rankOf`). The array is sparse. */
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

/** Returns a counter's eviction rank: one rank for each count below 8, and one for each power of two above that. */
function rankOf({ drawn }: Ranked): number {
  return drawn < 8 ? drawn : 36 - Math.clz32(Math.min(drawn, 2 ** 31))
}
