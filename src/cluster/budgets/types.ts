// The public types of the option `limits` and of `cluster.usage`. docs/reference/limits.md explains both.
import type { BudgetName } from '../state/budgets.js'

/**
 * Limits on the data that the cluster stores. For each limit, the lowest value among the members with a disk applies to
 * the whole cluster. So to lower a limit, restart one member with the new value; to raise it, restart all of them.
 */
export interface ClusterLimits {
  /**
   * Estimated memory of the application's own data in each process: maps, jobs, locks and `once` keys. Beyond it,
   * writes that add data are refused with RAFT_OVERLOADED.
   * @defaultValue 40% of the usable memory (what the heap and container limits allow, minus 64 MiB); at least 1,280 MiB
   * with a heap of 2 GiB
   */
  readonly memoryBytes?: number | undefined
  /**
   * Maximum total size of the keys and values of the application's maps. It can't be set above the default.
   * @defaultValue 256 MiB
   */
  readonly mapBytes?: number | undefined
  /**
   * Maximum memory for all sessions. Beyond it, sessions are evicted.
   * @defaultValue 128 MiB, or 15% of `memoryBytes` if that is less
   */
  readonly sessionBytes?: number | undefined
  /**
   * Maximum memory for the entries of all default Keyv stores, beyond which writes are refused. Those with
   * `evict: true` get as much again, beyond which the oldest entries are evicted.
   * @defaultValue 64 MiB, or 6% of `memoryBytes` if that is less
   */
  readonly cacheBytes?: number | undefined
  /**
   * Maximum memory for all rate-limit counters. It can't be set above 32 MiB.
   * @defaultValue 32 MiB, or 4% of `memoryBytes` if that is less
   */
  readonly rateLimitBytes?: number | undefined
  /**
   * Maximum number of unfinished and failed jobs. It can't be set above the default. It applies to `cluster.queue` and
   * to BullMQ separately, as do `jobBytes` and `doneJobBytes`.
   * @defaultValue 1,000,000
   */
  readonly jobs?: number | undefined
  /**
   * Maximum total size of unfinished and failed jobs and of schedules. It can't be set above the default.
   * @defaultValue 256 MiB
   */
  readonly jobBytes?: number | undefined
  /**
   * Maximum total size of the jobs that succeeded. Beyond it, they are evicted, except for the ids that callers chose.
   * @defaultValue 64 MiB, or 10% of `memoryBytes` if that is less
   */
  readonly doneJobBytes?: number | undefined
}

/** The current usage and limits of one budget, such as sessions or jobs. */
export interface Usage {
  /**
   * The fraction of the byte limit or of the item limit that is used, whichever fraction is higher. It exceeds 1 if a
   * limit was lowered below what is stored.
   */
  readonly ratio: number
  readonly bytes: number
  /** The budget's limit in bytes; null if it has none. */
  readonly maxBytes: number | null
  /** The number of keys, counters, jobs or names. */
  readonly items: number
  /** The budget's limit on the number of items; null if it has none. */
  readonly maxItems: number | null
  /** How many items the cluster has evicted since this process joined it. */
  readonly evicted: number
  /** How many items the cluster has refused since this process joined it. */
  readonly refused: number
}

/** What `cluster.usage` returns: each budget by its name. */
export type ClusterUsage = Readonly<Record<BudgetName, Usage>>
