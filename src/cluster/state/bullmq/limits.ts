// The limits of the BullMQ queues. All nodes must enforce them identically, so changing one requires a new state
// machine version. Sizes are in characters, each of which takes one or two bytes.

export const BULL_LIMITS = {
  /** Maximum number of queues. A queue exists until it is obliterated or evicted (`queue-names.ts`). */
  queues: 10_000,
  /** Maximum number of workers and event readers, across all processes. */
  clients: 20_000,
  schedulers: 10_000,
  /**
   * Maximum number of unfinished jobs, across all queues. From state version 4, `StateLimits` replaces this limit,
   * `openSize`, `openSizeWithResults` and `endedSize`.
   */
  openJobs: 1_000_000,
  /** Maximum total size of unfinished jobs, schedulers, deduplication keys and metrics. */
  openSize: 268_435_456,
  /**
   * Higher size limit for storing children's results. Without this headroom, a full queue of flows could never drain.
   */
  openSizeWithResults: 536_870_912,
  /** Maximum total size of finished jobs. Beyond it, the oldest are evicted. */
  endedSize: 67_108_864,
  /** Maximum length of a prefixed queue name, a worker name, and job, scheduler and deduplication ids. */
  nameLength: 1_024,
  /** Maximum total size of one queue's settings. */
  metaSize: 4_096,
  /** Limits on one job's log. Beyond either, the oldest rows are dropped. */
  logRows: 1_000,
  logSize: 65_536,
  /** Maximum metrics data points per queue, for completed and failed jobs each: ten weeks. */
  metricPoints: 100_800,
  /** Maximum number of jobs assigned to one worker at a time. */
  jobsOfWorker: 10_000,
  /** Maximum number of jobs that one log entry promotes, retries, removes or evicts. Later entries handle the rest. */
  atOnce: 1_000,
  /**
   * Limits on a flow that is uploaded in parts. They bound the work of the single log entry that adds all of its jobs.
   */
  flowJobs: 25_000,
  flowBytes: 33_554_432,
  stagedParts: 16_384,
  /**
   * Maximum number of jobs that `removeOnComplete` or `removeOnFail` removes in one log entry, from state version 4.
   */
  trimmedAtOnce: 10_000,
  /** How long a scheduler's job is postponed when its queue is full of failed jobs, in ms. */
  postponedMs: 10_000,
} as const

/** Size overhead of a small record, excluding its strings, so that the number of empty records is bounded too. */
export const RECORD_SIZE = 100
export const POINT_SIZE = 8
