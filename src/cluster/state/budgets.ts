// The budgets of the replicated state. Each kind of data has its own, so that none can starve another.

/** The limits that are in force at a log entry, from state version 4. They are the same on every node. */
export interface StateLimits {
  /** Total size of the keys and values of the application's own maps. */
  readonly mapBytes: number
  /** Total size of the sessions of `sessionStore`. */
  readonly sessionBytes: number
  /** Total size of the entries of `keyvStore`. */
  readonly cacheBytes: number
  /** Total size of the rate-limit counters. */
  readonly rateLimitBytes: number
  /** Number of unfinished and failed jobs. It applies to `cluster.queue` and to BullMQ separately, as do the next two. */
  readonly jobs: number
  /** Total size of the unfinished and failed jobs, and of the schedules. */
  readonly jobBytes: number
  /** Total size of the jobs that succeeded. */
  readonly doneJobBytes: number
  /** Estimated heap size of the whole state. */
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

export type BudgetName =
  | 'maps'
  | 'sessions'
  | 'cache'
  | 'rateLimits'
  | 'jobs'
  | 'doneJobs'
  | 'bullmqJobs'
  | 'bullmqDoneJobs'
  | 'memory'

/** How full one budget is. */
export interface BudgetUsage {
  readonly name: BudgetName
  readonly bytes: number
  readonly maxBytes: number
  /** The number of keys, counters or jobs. */
  readonly items: number
  /** Null if only the bytes are limited. */
  readonly maxItems: number | null
}

/** Items that one log entry evicted or refused because a budget was full. */
export interface BudgetPressure {
  readonly budget: BudgetName
  readonly action: 'evicted' | 'refused'
  readonly count: number
  /** The name of the map, limiter or queue. */
  readonly owner: string
}
