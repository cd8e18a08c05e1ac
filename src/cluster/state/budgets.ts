// The budgets of the replicated state. Each kind of data has its own size limit, so that one kind can't crowd out
// another.

/**
 * The storage limits in force when a log entry is applied. They are enforced from state version 4, and are the same on
 * every node.
 */
export interface StateLimits {
  /** Maximum total size of the keys and values of the application's own maps. */
  readonly mapBytes: number
  /** Maximum memory for the sessions of `sessionStore`: their keys and values, plus an overhead per session. */
  readonly sessionBytes: number
  /** Maximum memory for the entries of `keyvStore`. It applies to the budgets `cache` and `keyv` separately. */
  readonly cacheBytes: number
  /** Maximum memory for the rate-limit counters. */
  readonly rateLimitBytes: number
  /**
   * Maximum number of unfinished and failed jobs. Like `jobBytes` and `doneJobBytes`, it applies to `cluster.queue` and
   * BullMQ separately.
   */
  readonly jobs: number
  /** Maximum total size of the unfinished and failed jobs, and of the schedules. */
  readonly jobBytes: number
  /** Maximum total size of the jobs that succeeded. */
  readonly doneJobBytes: number
  /**
   * Maximum estimated memory for the application's own data. Sessions, caches and rate limits don't count, so that web
   * traffic can't exhaust this limit.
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
  | 'keyv'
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

/** The current usage and limits of one budget, such as sessions or jobs. */
export interface BudgetUsage {
  readonly name: BudgetName
  readonly bytes: number
  /** The budget's limit in bytes; null if only the number of items is limited. */
  readonly maxBytes: number | null
  /** The number of keys, counters or jobs. */
  readonly items: number
  /** The budget's limit on the number of items; null if only the bytes are limited. */
  readonly maxItems: number | null
}

/** Returns the usage record for a budget that limits only the number of items, not their bytes. */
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
  /** The name of the map, rate limiter or queue whose items were evicted or refused. */
  readonly owner: string
}
