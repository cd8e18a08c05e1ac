// The public types of the option `limits` and of `cluster.usage`. docs/reference/limits.md explains both.
import type { BudgetName } from '../state/budgets.js'

/**
 * The limits of what the cluster stores. Of the values of all members with a disk, the lowest applies to all. So a
 * lower value takes effect with the first process that has it, and a higher one with the last.
 */
export interface ClusterLimits {
  /**
   * Estimated memory of the application's own data in each process: maps, jobs, locks and `once` keys. Beyond it,
   * writes that add data are refused with RAFT_OVERLOADED.
   * @defaultValue two fifths of what the heap limit and the container leave after 64 MiB; at least 1,280 MiB with a heap of 2 GiB
   */
  readonly memoryBytes?: number | undefined
  /** Total size of the keys and values of the application's maps, up to the default. @defaultValue 256 MiB */
  readonly mapBytes?: number | undefined
  /** Memory of all sessions. Beyond it, some are evicted. @defaultValue 128 MiB, or 15% of `memoryBytes` if that is less */
  readonly sessionBytes?: number | undefined
  /** Memory of all Keyv entries. Beyond it, the oldest are evicted. @defaultValue 64 MiB, or 6% of `memoryBytes` if that is less */
  readonly cacheBytes?: number | undefined
  /** Memory of all rate-limit counters, up to 32 MiB. @defaultValue 32 MiB, or 4% of `memoryBytes` if that is less */
  readonly rateLimitBytes?: number | undefined
  /**
   * Number of unfinished and failed jobs, up to the default. It applies to `cluster.queue` and to BullMQ separately, as
   * do `jobBytes` and `doneJobBytes`.
   * @defaultValue 1,000,000
   */
  readonly jobs?: number | undefined
  /** Total size of unfinished and failed jobs and of schedules, up to the default. @defaultValue 256 MiB */
  readonly jobBytes?: number | undefined
  /**
   * Total size of the jobs that succeeded, up to 64 MiB. Beyond it, the oldest are evicted.
   * @defaultValue 64 MiB, or 10% of `memoryBytes` if that is less
   */
  readonly doneJobBytes?: number | undefined
}

/** How full one budget is. */
export interface Usage {
  /** The used share of the limit that is closest. It exceeds 1 if a limit was lowered below what is stored. */
  readonly ratio: number
  readonly bytes: number
  /** Null if the bytes aren't limited. */
  readonly maxBytes: number | null
  /** The number of keys, counters, jobs or names. */
  readonly items: number
  /** Null if the items aren't limited. */
  readonly maxItems: number | null
  /** How many items the cluster has evicted since this process joined it. */
  readonly evicted: number
  /** How many items the cluster has refused since this process joined it. */
  readonly refused: number
}

/** What `cluster.usage` returns: each budget by its name. */
export type ClusterUsage = Readonly<Record<BudgetName, Usage>>
