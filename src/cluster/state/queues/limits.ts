// The limits and defaults of queues. All nodes must apply them identically, so changing one requires a new state
// machine version.
import { FEATURES } from '../versions.js'

export const QUEUE_LIMITS = {
  /**
   * Maximum number of queues. A queue counts while it has a job, a worker or a schedule, or is paused. From state
   * version 5, a queue that has only evictable jobs is evicted for a new one.
   */
  queues: 1_000,
  schedules: 10_000,
  /** Maximum number of waiting, running and delayed jobs, across all queues, before version 4. */
  openJobs: 1_000_000,
  /** Maximum total size of the unfinished jobs and the schedules, before version 4. */
  openBytes: 268_435_456,
  /** Maximum total size of done and failed jobs, across all queues, before version 4. Beyond it, the oldest are evicted. */
  endedBytes: 67_108_864,
  /** Maximum size of a job's data or result, chosen so that its command fits the default `limits.commandBytes`. */
  valueBytes: 1_000_000,
  /** Maximum size of a job's progress value (in bytes) and of its error text (in characters). */
  noteSize: 8_192,
  /** Maximum number of concurrent jobs per process, which bounds the cleanup work when a process ends. */
  jobsOfProcess: 1_000,
  /**
   * Maximum number of items that are handled while one log entry is applied; later entries handle the rest. It applies
   * separately to delayed jobs, due schedules, evictions, and failed jobs to retry or delete.
   */
  dueAtOnce: 1_000,
  /** A job fails once its process has ended this many times while running it. */
  stalls: 3,
  /** From state version 6, a schedule's runs are skipped while this many earlier ones wait for a retry. */
  retryingRuns: 100,
} as const

/**
 * Extra capacity above `limits.jobs` and `limits.jobBytes` that only small queues may use, as a fraction of each limit.
 */
export const QUEUE_RESERVE = 0.25
/** The fraction of `limits.memoryBytes` that a large queue must leave free. */
export const MEMORY_RESERVE = 0.1
/** The size to which a job's error message is truncated if the full error doesn't fit the budgets, in bytes. */
export const SHORT_ERROR_BYTES = 100

export const DEFAULT_ATTEMPTS = 5
export const DEFAULT_RETRY_MS = 1_000
/** Backoff factor: each retry delay is this many times the previous one, up to `LONGEST_RETRY_MS`. */
export const RETRY_GROWTH = 4
export const LONGEST_RETRY_MS = 3_600_000

/** How long finished jobs are retained, in ms. */
export const RETENTION_MS = { done: 86_400_000, failed: 2_592_000_000 } as const
/**
 * Size overhead of a finished job, excluding its strings and bytes, so that the number of empty jobs is bounded too.
 */
export const ENDED_JOB_BYTES = 400

/** Returns whether eviction spares the ids that callers chose, so that their jobs can't run a second time. */
export function keepsIds(version: number): boolean {
  return version >= FEATURES.keptJobIds.version
}

/**
 * Sequence numbers are at least the current timestamp in µs, so that job ids and fencing tokens keep increasing after a
 * backup is restored.
 */
export const NUMBERS_PER_MS = 1_000
/**
 * Cap on sequence numbers derived from the timestamp, reached in the year 2223. If the clock is later than that, the
 * numbers just increase by 1. This keeps them below 2^53, beyond which adding 1 has no effect.
 */
const LAST_TIMED_NUMBER = 8e15

export function numberAfter(last: number, logTime: number): number {
  return Math.max(last + 1, Math.min(logTime * NUMBERS_PER_MS, LAST_TIMED_NUMBER))
}
