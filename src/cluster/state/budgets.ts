// The budgets of the replicated state. Each kind of data has its own, so that none can starve another.

/** The limits that are in force at a log entry, from state version 4. They are the same on every node. */
export interface StateLimits {
  /** Total size of the keys and values of the application's own maps. */
  readonly mapBytes: number
  /** Memory of the sessions of `sessionStore`: their keys and values, and an overhead for each. */
  readonly sessionBytes: number
  /** Memory of the entries of `keyvStore`. */
  readonly cacheBytes: number
  /** Memory of the rate-limit counters. */
  readonly rateLimitBytes: number
  /** Number of unfinished and failed jobs. It applies to `cluster.queue` and to BullMQ separately, as do the next two. */
  readonly jobs: number
  /** Total size of the unfinished and failed jobs, and of the schedules. */
  readonly jobBytes: number
  /** Total size of the jobs that succeeded. */
  readonly doneJobBytes: number
  /**
   * Estimated memory of the application's own data. Sessions, caches and rate limits don't count, so that visitors
   * can't use it up.
   */
  readonly memoryBytes: number
}

const MIB = 1024 * 1024

export const DEFAULT_LIMITS: StateLimits = {
  mapBytes: 256 * MIB,
  sessionBytes: 128 * MIB,
  cacheBytes: 64 * MIB,
  rateLimitBytes: 32 * MIB,
  jobs: 1_000_000,
  jobBytes: 256 * MIB,
  doneJobBytes: 64 * MIB,
  memoryBytes: Number.MAX_SAFE_INTEGER,
}

export const LIMIT_NAMES: readonly (keyof StateLimits)[] = Object.keys(DEFAULT_LIMITS) as (keyof StateLimits)[]

/** The budgets and fixed bounds that `cluster.usage` reports. docs/reference/limits.md describes them. */
export type BudgetName =
  | 'maps'
  | 'sessions'
  | 'cache'
  | 'legacy'
  | 'rateLimits'
  | 'jobs'
  | 'doneJobs'
  | 'bullmqJobs'
  | 'bullmqDoneJobs'
  | 'memory'
  | 'mapNames'
  | 'rateLimiters'
  | 'locks'
  | 'roles'
  | 'once'
  | 'queues'
  | 'schedules'
  | 'bullmqQueues'
  | 'bullmqSchedulers'

/** How full one budget is. */
export interface BudgetUsage {
  readonly name: BudgetName
  readonly bytes: number
  /** Null if only the items are limited. */
  readonly maxBytes: number | null
  /** The number of keys, counters or jobs. */
  readonly items: number
  /** Null if only the bytes are limited. */
  readonly maxItems: number | null
}

/** Returns the usage of a bound that limits only a number of items. */
export function countUsage(
  name: BudgetName,
  { items, maxItems }: { readonly items: number; readonly maxItems: number },
): BudgetUsage {
  return { name, bytes: 0, maxBytes: null, items, maxItems }
}

/** Items that one log entry evicted or refused because a budget was full. */
export interface BudgetPressure {
  readonly budget: BudgetName
  readonly action: 'evicted' | 'refused'
  readonly count: number
  /** The name of the map, limiter or queue. */
  readonly owner: string
}
