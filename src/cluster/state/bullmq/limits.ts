// The bounds of BullMQ's queues. All nodes must apply them identically, so changing one needs a new version of the
// state machine. Sizes count characters, each of which takes one or two bytes.

export const BULL_LIMITS = {
  /** A queue stays until it is obliterated, because it counts the ids of its jobs. */
  queues: 10_000,
  /** Workers and readers of events, in all processes. */
  clients: 20_000,
  schedulers: 10_000,
  /** Jobs that haven't finished, in all queues. */
  openJobs: 1_000_000,
  /** Total for those jobs, schedulers, deduplication keys and metrics. */
  openSize: 268_435_456,
  /** Results of children may fill the queues up to this, or a full queue of flows could never drain. */
  openSizeWithResults: 536_870_912,
  /** Total for finished jobs. Beyond it the oldest are forgotten. */
  endedSize: 67_108_864,
  /** Length of a queue name with its prefix, a worker name, and job, scheduler and deduplication ids. */
  nameLength: 1_024,
  /** All settings of one queue. */
  metaSize: 4_096,
  /** The log of one job. Beyond either limit the oldest rows are dropped. */
  logRows: 1_000,
  logSize: 65_536,
  /** Of the completed jobs of one queue, and of the failed ones: ten weeks. */
  metricPoints: 100_800,
  /** Jobs that one worker has at a time. */
  jobsOfWorker: 10_000,
  /** Jobs that one entry promotes, retries, removes or forgets. The rest follow at later entries. */
  atOnce: 1_000,
} as const

/** What a small record counts for besides its strings, so that empty ones are bounded too. */
export const RECORD_SIZE = 100
export const POINT_SIZE = 8
