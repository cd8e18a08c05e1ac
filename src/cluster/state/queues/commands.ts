// The commands that processes send to the queues, and their results. No result contains job data, because every node
// retains results until they are acknowledged; a process reads the job from its local state instead.

/** A job's data and options. An omitted option takes its default. */
export interface JobTemplate {
  readonly data: Uint8Array
  readonly attempts?: number | undefined
  readonly retryMs?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly priority?: number | undefined
  readonly group?: string | undefined
}

export interface AddCommand extends JobTemplate {
  readonly type: 'add'
  readonly queue: string
  readonly id?: string | undefined
  /** The job's deduplication key. Ignored if `id` is set, and before state version 5. */
  readonly key?: string | undefined
  readonly inMs?: number | undefined
  /** Set on the jobs that a schedule adds, whose ids are generated too. Never part of a log entry. */
  readonly isScheduled?: true
}

/**
 * Sets a worker's capacity (`room`): its concurrency, or 0 when it stops. `worker` is a number that is unique within
 * the process.
 */
export interface CapacityCommand {
  readonly type: 'room'
  readonly queue: string
  readonly worker: number
  readonly room: number
  /** Concurrency limits that apply to the whole queue from now on. Ignored if `room` is 0. */
  readonly atOnceInAll?: number | undefined
  readonly atOncePerGroup?: number | undefined
  /** Whether a job that is waiting for a retry blocks the later jobs of its group. Ignored before state version 4. */
  readonly isOrdered?: true | undefined
}

/**
 * Identifies a run. A command whose token isn't the job's current one has no effect, so late or duplicate commands are
 * harmless.
 */
interface OfRun {
  readonly queue: string
  readonly id: string
  readonly token: number
}

/** How a run ended. */
export type RunEnd =
  /** The job succeeded. `error` is set if its result couldn't be stored; that reason is kept from state version 4. */
  | { readonly how: 'done'; readonly result?: Uint8Array | undefined; readonly error?: string }
  /** The job threw. With `isFinal`, it fails regardless of its remaining attempts. */
  | { readonly how: 'failed'; readonly error?: string; readonly stack?: string; readonly isFinal?: boolean }
  /** The job was returned to the queue because its worker stopped. This doesn't count as a failure or a stall. */
  | { readonly how: 'returned' }
  /** The process running the job lost contact with the cluster, possibly because the job crashed or blocked it. */
  | { readonly how: 'stalled' }

type FinishCommand = { readonly type: 'finish' } & OfRun & RunEnd

export interface ScheduleCommand extends JobTemplate {
  readonly type: 'schedule'
  readonly queue: string
  readonly name: string
  /**
   * The schedule's fixed interval, in ms. If omitted, the proposing process is asked to compute the date of each run.
   */
  readonly everyMs?: number | undefined
}

/** Retries or deletes a batch of a queue's failed jobs, oldest first. Requires state version 4. */
export interface FailedJobsCommand {
  readonly type: 'retryFailed' | 'deleteFailed'
  readonly queue: string
  /**
   * Only jobs that had failed by this sequence number are affected, so that a series of batches ends even if retried
   * jobs fail again. The first batch omits this field; later batches use the value that the first one returned.
   */
  readonly upTo?: number | undefined
}

export type QueueCommand =
  | FailedJobsCommand
  | AddCommand
  | CapacityCommand
  | FinishCommand
  /** Reports progress. Also confirms that a pending run has started. */
  | ({ readonly type: 'progress'; readonly progress: Uint8Array } & OfRun)
  /** `remove` is like `cancel`, but also deletes a finished job. It requires state version 5. */
  | { readonly type: 'cancel' | 'remove' | 'retry'; readonly queue: string; readonly id: string }
  | { readonly type: 'pause'; readonly queue: string; readonly isPaused: boolean }
  | ScheduleCommand
  /**
   * `unschedule` removes a schedule. `knows` only records that the proposing process, which has just registered again,
   * can compute the schedule's run dates.
   */
  | { readonly type: 'unschedule' | 'knows'; readonly queue: string; readonly name: string }
  /**
   * Supplies the date of a schedule's next run. `question` is the number of the cluster's request for that date.
   * `dueAt` is omitted if there are no more runs.
   */
  | {
      readonly type: 'date'
      readonly queue: string
      readonly name: string
      readonly question: number
      readonly dueAt?: number | undefined
    }

/**
 * A limit that a queue command can exceed. From state version 4, `jobs`, `jobBytes` and `memory` replace `openJobs` and
 * `openBytes`. `ids` means that the ids of done jobs fill `doneJobBytes`.
 */
export type QueueLimit = 'queues' | 'schedules' | 'openJobs' | 'openBytes' | 'jobs' | 'jobBytes' | 'memory' | 'ids'

export interface Batch {
  readonly type: 'batch'
  readonly count: number
  readonly upTo: number
  readonly hasMore: boolean
}

export interface Added {
  readonly type: 'added'
  readonly id: string
  readonly number: number
  readonly isNew: boolean
}

export type QueueAnswer =
  | Added
  | Batch
  | { readonly type: 'room'; readonly room: number }
  /** `yes` if the command changed the state, `no` if it had no effect. */
  | { readonly type: 'yes' | 'no' }
  | { readonly type: 'full'; readonly limit: QueueLimit }
