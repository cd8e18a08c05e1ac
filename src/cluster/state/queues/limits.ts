// The bounds and defaults of queues. All nodes must apply them identically, so changing one needs a new version of the
// state machine.

/** The version of ClusterState that has queues. */
export const QUEUES_VERSION = 2

export const QUEUE_LIMITS = {
  /** Those with a job, a worker or a schedule, or that are paused. */
  queues: 1_000,
  schedules: 10_000,
  /** Jobs that wait, run or are delayed, in all queues. */
  openJobs: 1_000_000,
  /** Total for those jobs and the schedules. */
  openBytes: 268_435_456,
  /** Total for jobs that are done or failed, in all queues. Beyond it the oldest are forgotten. */
  endedBytes: 67_108_864,
  /** The data or the result of a job, so that its command fits the default `limits.commandBytes`. */
  valueBytes: 1_000_000,
  /** The progress of a job in bytes, and its error in characters. */
  noteSize: 8_192,
  /** Jobs that one process runs at a time: so the end of a process is bounded work. */
  jobsOfProcess: 1_000,
  /** Per kind and entry. The rest follow at later entries. */
  dueAtOnce: 1_000,
  /** A job fails once its process has ended this many times while running it. */
  stalls: 3,
} as const

export const DEFAULT_ATTEMPTS = 5
export const DEFAULT_RETRY_MS = 1_000
/** Each pause before a retry is that many times as long as the last one, up to the longest. */
export const RETRY_GROWTH = 4
export const LONGEST_RETRY_MS = 3_600_000

/** How long jobs that have ended are remembered, ms. */
export const REMEMBERED_MS = { done: 86_400_000, failed: 2_592_000_000 } as const
/** What an ended job counts for besides its strings and bytes, so that empty ones are bounded too. */
export const ENDED_JOB_BYTES = 400

/** Numbers continue from log time in µs, so that ids and tokens keep increasing across a restored backup. */
export const NUMBERS_PER_MS = 1_000
/** In the year 2223. If a clock is set later than that, they only increment: beyond 2^53, adding 1 changes nothing. */
const LAST_TIMED_NUMBER = 8e15

export function numberAfter(last: number, logTime: number): number {
  return Math.max(last + 1, Math.min(logTime * NUMBERS_PER_MS, LAST_TIMED_NUMBER))
}
