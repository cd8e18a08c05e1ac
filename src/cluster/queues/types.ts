/// <reference lib="esnext.disposable" preserve="true" />
// The public types of queues, and what each call promises.
import type { CallOptions } from '../../node/options/call-options.js'
import type { Frozen, Plain } from '../value-types.js'

/** A durable queue of jobs, the same in all processes. Calls that write reject with `RAFT_VERSION` until every member knows queues. */
export interface Queue<Data, Result> {
  /** As it was given to `cluster.queue`. */
  readonly name: string
  /**
   * Resolves when a majority has the job on disk. It is added once, also if the leader changes meanwhile.
   * @throws RaftError RAFT_OVERLOADED: the queues are full. RAFT_TOO_LARGE. RAFT_TIMEOUT: add it again with the same `id`
   */
  add<Given = Data>(data: Plain<Data, Given>, options?: AddOptions): Promise<AddedJob<Result>>
  /** Runs jobs in this process until `stop()`. A URL names a module whose default export runs them, in worker threads. */
  work(run: RunJob<Data, Result> | URL, options?: WorkOptions): Working
  /** As far as this process has heard. Undefined if there is none, or it is forgotten. */
  get(id: string): JobInfo<Data, Result> | undefined
  /** The jobs in that state, in the order in which their ids came. It looks at each job of the queue until it has `limit` of them. */
  list(state: JobState, limit?: number): readonly JobInfo<Data, Result>[]
  /** How many jobs are in each state, as far as this process has heard. */
  readonly counts: Readonly<Record<JobState, number>>
  /** From any process. A job that waits is gone; one that runs gets its `signal` aborted, and isn't tried again. False: it has ended, or there is none. */
  cancel(id: string): Promise<boolean>
  /** Runs a failed job once more. False: it hasn't failed. */
  retry(id: string): Promise<boolean>
  /**
   * Adds a job again and again. There is one schedule of this name, however many processes say so, and the rule that was given last counts.
   * It stays until `unschedule`. A run is left out while the last one still waits, and missed runs are made up for by one.
   */
  schedule<Given = Data>(
    name: string,
    rule: ScheduleRule,
    data: Plain<Data, Given>,
    options?: JobOptions,
  ): Promise<void>
  /** False: there was none. */
  unschedule(name: string): Promise<boolean>
  /** No job begins anywhere until `resume`. Those that run go on. */
  pause(): Promise<void>
  /** Jobs begin again. */
  resume(): Promise<void>
  /**
   * Each change of a job that this process hears of. It ends by `break`, by its signal, and when the cluster is closed.
   * @throws RaftError RAFT_OVERLOADED from the loop: 100,000 changes, or 64 MiB of them, were left unread
   */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<JobInfo<Data, Result>>
}

/** How a job is run. */
export interface JobOptions {
  /** How many runs may fail before the job has. @defaultValue 5 */
  readonly attempts?: number | undefined
  /** Pause before the second run, ms. Each further pause is four times as long, up to an hour. @defaultValue 1_000 */
  readonly retryMs?: number | undefined
  /** After that time `signal` aborts, and this run has failed, ms. @defaultValue none */
  readonly timeoutMs?: number | undefined
  /** A whole number. Smaller ones run first, equal ones in the order of adding. @defaultValue 0 */
  readonly priority?: number | undefined
  /** Jobs with the same text share the limit `atOncePerGroup`. */
  readonly group?: string | undefined
}

/** Options of `add` of a queue. */
export interface AddOptions extends JobOptions {
  /** Nothing is added while a job of this id waits, runs, or is done and remembered. A failed one is replaced. @defaultValue a new one */
  readonly id?: string | undefined
  /** It begins after that time, ms. @defaultValue 0 */
  readonly inMs?: number | undefined
}

/** What `add` resolves with. */
export interface AddedJob<Result> {
  /** The one that was given, or a new one. */
  readonly id: string
  /** False: a job of this id was there already. */
  readonly added: boolean
  /**
   * Resolves with what the job returned, in whatever process. Without `timeoutMs` it waits as long as that takes.
   * @throws RaftError RAFT_JOB_FAILED: it has failed, with its last error as `cause`, or was cancelled or is forgotten. RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   */
  result(options?: CallOptions): Promise<Result>
}

/** Runs one job. If it throws, the job is tried again. What it does after its signal has aborted doesn't count. */
export type RunJob<Data, Result> = (job: RunningJob<Data>) => Promise<Result> | Result

/** One run of a job. */
export interface RunningJob<Data> {
  /** Greater than that of every earlier run of any queue. Don't compare it with the tokens of locks. */
  readonly token: number
  /** Aborts when the job is cancelled or out of time, at a close, and before another process can have the job. As that of a lock, it reads the clock when it is asked. */
  readonly signal: AbortSignal
  /** The same in each run: give it to services that ignore a repeated request. */
  readonly id: string
  /** Frozen. */
  readonly data: Frozen<Data>
  /** 1, and one more for each run that has failed. */
  readonly attempt: number
  /** For `watch` and `get`, up to 8 KiB. What comes faster than five times a second is left out, except the last one. */
  readonly progress: (value: unknown) => void
}

/** Options of `work`. */
export interface WorkOptions {
  /** Jobs at a time in this process, up to 1,000. @defaultValue 10; with a URL, the number of processors less one */
  readonly atOnce?: number | undefined
  /** Jobs at a time in all processes together. The worker that began last decides. @defaultValue no limit */
  readonly atOnceInAll?: number | undefined
  /** The same for the jobs of one `group`. @defaultValue no limit */
  readonly atOncePerGroup?: number | undefined
  /** How long `cluster.close()` waits for jobs that run, ms. Then they are aborted and go to another process. @defaultValue 5_000 */
  readonly closeMs?: number | undefined
}

/** What `work` returns. */
export interface Working extends AsyncDisposable {
  /** Takes no further job. Resolves when those that run here have ended, so a job must not await it. */
  stop(): Promise<void>
}

/** When a schedule adds its jobs. `next` returns the first date after the one that it is given, or null for no more. */
export type ScheduleRule = { readonly everyMs: number } | { readonly next: (after: Date) => Date | null }

/** Where a job is. One that waits for its retry is `delayed`. */
export type JobState = 'waiting' | 'delayed' | 'running' | 'done' | 'failed'

/** A job at one moment. */
export interface JobInfo<Data, Result> {
  /** The one that was given, or a new one. A job of a schedule has its name, `@`, and the time at which it was due in ms. */
  readonly id: string
  /** `cancelled` is the last that is heard of a job. */
  readonly state: JobState | 'cancelled'
  /** Frozen. */
  readonly data: Frozen<Data>
  /** How many runs have failed. */
  readonly failures: number
  /** How often its process ended, or lost the cluster, while it ran. */
  readonly stalls: number
  /** Log time, ms since 1970. */
  readonly addedAt: number
  /** While it is delayed: when it is due. */
  readonly dueAt?: number
  /** When it was done or failed. */
  readonly endedAt?: number
  /** While it runs: the id of its process. */
  readonly by?: string
  /** While it runs: what it told last. */
  readonly progress?: unknown
  /** When it is done. */
  readonly result?: Result
  /** Of its last run that failed, until it is done. */
  readonly error?: { readonly message: string; readonly stack: string }
}

/** One line of `cluster.queues()`. */
export interface QueueSummary {
  /** Of the queue. */
  readonly name: string
  /** How many jobs are in each state. */
  readonly counts: Readonly<Record<JobState, number>>
  /** How many jobs its workers can run at a time, in all processes together; 0 if nobody works on it. */
  readonly room: number
  /** Since `pause`. */
  readonly isPaused: boolean
}
