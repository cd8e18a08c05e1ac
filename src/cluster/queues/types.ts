/// <reference lib="esnext.disposable" preserve="true" />
// The public types of queues, and what each call guarantees.
import type { CallOptions } from '../../node/options/call-options.js'
import type { Frozen, Plain } from '../value-types.js'

/**
 * A durable queue of jobs, the same in all processes. Calls that write reject with `RAFT_VERSION` until every member
 * supports queues.
 */
export interface Queue<Data, Result> {
  /** The name passed to `cluster.queue`. */
  readonly name: string
  /**
   * Resolves when a majority has the job on disk. It is added once, even if the leader changes meanwhile.
   * @throws RaftError RAFT_OVERLOADED: the queues are full. RAFT_TOO_LARGE. RAFT_TIMEOUT: add it again with the same `id`
   */
  add<Given = Data>(data: Plain<Data, Given>, options?: AddOptions): Promise<AddedJob<Result>>
  /** Runs jobs in this process until `stop()`. A URL names a module whose default export runs them, in worker threads. */
  work(run: RunJob<Data, Result> | URL, options?: WorkOptions): Working
  /** The job, as far as this process knows. Undefined if there is none, or it has been forgotten. */
  get(id: string): JobInfo<Data, Result> | undefined
  /**
   * The jobs in that state, in the order in which their ids were added. Scans the queue's jobs until it has found
   * `limit` of them.
   */
  list(state: JobState, limit?: number): readonly JobInfo<Data, Result>[]
  /** How many jobs are in each state, as far as this process knows. */
  readonly counts: Readonly<Record<JobState, number>>
  /**
   * Cancels a job from any process. A waiting job is removed; a running one has its `signal` aborted and isn't retried.
   * Resolves with false if the job has ended or doesn't exist.
   */
  cancel(id: string): Promise<boolean>
  /** Runs a failed job once more. Resolves with false if it hasn't failed. */
  retry(id: string): Promise<boolean>
  /**
   * Adds a job repeatedly. There is only one schedule with this name, however many processes declare it, and the latest
   * rule wins. It stays until `unschedule`. A run is skipped while the previous one is still waiting, and missed runs
   * are made up for by a single run.
   */
  schedule<Given = Data>(
    name: string,
    rule: ScheduleRule,
    data: Plain<Data, Given>,
    options?: JobOptions,
  ): Promise<void>
  /** Resolves with false if there was no such schedule. */
  unschedule(name: string): Promise<boolean>
  /** No job starts in any process until `resume`. Running jobs continue. */
  pause(): Promise<void>
  /** Lets jobs start again. */
  resume(): Promise<void>
  /**
   * Yields each job change that this process sees. It ends on `break`, when its signal aborts, or when the cluster is
   * closed.
   * @throws RaftError RAFT_OVERLOADED from the loop: 100,000 changes, or 64 MiB of them, were left unread
   */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<JobInfo<Data, Result>>
}

/** How a job is run. */
export interface JobOptions {
  /** How many runs may fail before the job counts as failed. @defaultValue 5 */
  readonly attempts?: number | undefined
  /** Pause before the second run, ms. Each further pause is four times as long, up to an hour. @defaultValue 1_000 */
  readonly retryMs?: number | undefined
  /** After this time `signal` aborts and the run fails, ms. @defaultValue none */
  readonly timeoutMs?: number | undefined
  /** An integer. Lower values run first, and equal ones in the order they were added. @defaultValue 0 */
  readonly priority?: number | undefined
  /** Jobs with the same group share the limit `atOncePerGroup`. */
  readonly group?: string | undefined
}

/** Options of `add` of a queue. */
export interface AddOptions extends JobOptions {
  /**
   * Nothing is added while a job with this id is waiting, running, or done and still remembered. A failed one is
   * replaced.
   * @defaultValue a new one
   */
  readonly id?: string | undefined
  /** The job starts after this delay, ms. @defaultValue 0 */
  readonly inMs?: number | undefined
}

/** What `add` resolves with. */
export interface AddedJob<Result> {
  /** The id that was given, or a generated one. */
  readonly id: string
  /** False if a job with this id already existed. */
  readonly added: boolean
  /**
   * Resolves with the job's return value, whichever process ran it. Without `timeoutMs` it waits indefinitely.
   * @throws RaftError RAFT_JOB_FAILED: it has failed, with its last error as `cause`, or was cancelled or has been
   *   forgotten. RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  result(options?: CallOptions): Promise<Result>
}

/** Runs one job. If it throws, the job is retried. What it does after its signal has aborted doesn't count. */
export type RunJob<Data, Result> = (job: RunningJob<Data>) => Promise<Result> | Result

/** One run of a job. */
export interface RunningJob<Data> {
  /** Greater than the token of every earlier run in any queue. Don't compare it with lock tokens. */
  readonly token: number
  /**
   * Aborts when the job is cancelled or times out, on close, and before another process can get the job. Like a lock's
   * signal, it reads the clock when it is checked.
   */
  readonly signal: AbortSignal
  /** The same in every run, so you can use it as an idempotency key. */
  readonly id: string
  /** Frozen. */
  readonly data: Frozen<Data>
  /** Starts at 1 and increases with each failed run. */
  readonly attempt: number
  /**
   * Reports progress for `watch` and `get`, up to 8 KiB. Updates beyond five a second are dropped, except the last one.
   */
  readonly progress: (value: unknown) => void
}

/** Options of `work`. */
export interface WorkOptions {
  /**
   * Maximum concurrent jobs in this process, up to 1,000.
   * @defaultValue 10; with a URL, the number of processors minus one
   */
  readonly atOnce?: number | undefined
  /** Maximum concurrent jobs across all processes. The worker that started last decides. @defaultValue no limit */
  readonly atOnceInAll?: number | undefined
  /** The same for the jobs of one `group`. @defaultValue no limit */
  readonly atOncePerGroup?: number | undefined
  /**
   * How long `cluster.close()` waits for running jobs, ms. Then they are aborted and go to another process.
   * @defaultValue 5_000
   */
  readonly closeMs?: number | undefined
}

/** What `work` returns. */
export interface Working extends AsyncDisposable {
  /** Stops taking jobs. Resolves when the jobs running here have ended, so a job must not await it. */
  stop(): Promise<void>
}

/**
 * When a schedule adds its jobs. `next` returns the first date after the one that it is given, or null if there are no
 * more.
 */
export type ScheduleRule = { readonly everyMs: number } | { readonly next: (after: Date) => Date | null }

/** The state of a job. A job waiting for a retry is `delayed`. */
export type JobState = 'waiting' | 'delayed' | 'running' | 'done' | 'failed'

/** A job at one moment. */
export interface JobInfo<Data, Result> {
  /**
   * The id that was given, or a generated one. For a scheduled job, it is the schedule's name, `@`, and the due time in
   * ms.
   */
  readonly id: string
  /** `cancelled` is the last state reported for a job. */
  readonly state: JobState | 'cancelled'
  /** Frozen. */
  readonly data: Frozen<Data>
  /** How many runs have failed. */
  readonly failures: number
  /** How often its process ended, or lost contact with the cluster, while it ran. */
  readonly stalls: number
  /** Log time, ms since 1970. */
  readonly addedAt: number
  /** While it is delayed: when it is due. */
  readonly dueAt?: number
  /** When it finished or failed. */
  readonly endedAt?: number
  /** While it runs: the id of its process. */
  readonly by?: string
  /** While it runs: the last progress it reported. */
  readonly progress?: unknown
  /** Present once it is done. */
  readonly result?: Result
  /** The error of its last failed run, kept until the job is done. */
  readonly error?: { readonly message: string; readonly stack: string }
}

/** One entry of `cluster.queues()`. */
export interface QueueSummary {
  /** The name of the queue. */
  readonly name: string
  /** How many jobs are in each state. */
  readonly counts: Readonly<Record<JobState, number>>
  /** How many jobs its workers can run at a time, across all processes; 0 if it has no workers. */
  readonly room: number
  /** Whether it has been paused with `pause`. */
  readonly isPaused: boolean
}
