// One run of a job in this process: the argument of the job function, its abort signal, and its outcome. The first
// abort reason determines the outcome, whatever the function does afterwards, because a function that returns early on
// abort has not done the job.
import { isRaftError, RaftError } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { Engine } from '../engine/engine.js'
import type { RunEnd } from '../state/queues/commands.js'
import type { Job, Run } from '../state/queues/job.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'
import { bytesOf } from './checks.js'
import { failureOf } from './job-error.js'
import { RESULT_NOT_STORED, valueOf } from './job-events.js'
import type { RunJob, RunningJob } from './types.js'

/**
 * How long a job function may ignore its aborted signal before it is abandoned and its thread, if any, is terminated,
 * in ms.
 */
export const ABORT_GRACE_MS = 5_000
/** Minimum interval between two log entries that report a job's progress, in ms. */
const PROGRESS_MS = 200
const DONE: RunEnd = { how: 'done' }

/** Stands in for a result or a progress value that couldn't be copied out of its worker thread. */
export class UncloneableValue {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }
}

/** Thrown instead of an error if a job's thread has ended before the job began. The job returns to the queue. */
export const NOT_STARTED: symbol = Symbol('not started')

const RUN = Symbol('run')

export class JobRun {
  /**
   * Defines `job.signal` as an own property, so that `{ ...job }` copies it. All jobs share one getter, or V8 would put
   * each job object in slow dictionary mode.
   */
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: { readonly [RUN]: JobRun }): AbortSignal {
      return this[RUN].#signal()
    },
  }

  readonly job: Job
  readonly #run: Run
  readonly #engine: Engine
  readonly #onBadProgress: (reason: string) => void
  /** Created lazily, when the job function reads its signal: it costs more than the rest of a run combined. */
  #controller: AbortController | null = null
  #aborted: { readonly reason: RaftError; readonly end: RunEnd } | null = null
  #until = Number.POSITIVE_INFINITY
  #timer: Timer | null = null
  #progressTimer: Timer | null = null
  #nextProgress: Uint8Array | null = null
  #settle: ((end: RunEnd) => void) | null = null

  /** @param onBadProgress - called when a progress value is dropped because it can't be stored */
  constructor(engine: Engine, job: Job, run: Run, onBadProgress: (reason: string) => void) {
    this.#onBadProgress = onBadProgress
    this.#engine = engine
    this.job = job
    this.#run = run
  }

  /** Runs the job function and resolves with the outcome. Call this only while the lease is valid. Never rejects. */
  perform(work: RunJob<unknown, unknown>): Promise<RunEnd> {
    const { liveness, clock } = this.#engine
    const forget = liveness.lease.hold((reason) =>
      this.abort(reason, { how: liveness.isClosed ? 'returned' : 'stalled' }),
    )
    if (this.job.timeoutMs > 0) {
      this.#until = clock.now() + this.job.timeoutMs
      this.#timer = clock.schedule(this.#until, () => this.#timeOut())
    }
    return new Promise<RunEnd>((resolve) => {
      this.#settle = (end) => {
        this.#settle = null
        forget()
        this.#timer?.cancel()
        this.#progressTimer?.cancel()
        resolve(end)
      }
      void this.#call(work)
    })
  }

  abort(reason: RaftError, end: RunEnd): void {
    if (this.#aborted !== null || this.#settle === null) return
    const { liveness, clock } = this.#engine
    this.#aborted = { reason, end }
    this.#controller?.abort(reason)
    this.#timer?.cancel()
    this.#timer = liveness.isClosed ? null : clock.schedule(clock.now() + ABORT_GRACE_MS, () => this.#settle?.(end))
  }

  /** Abandons the run after the cluster has closed, so that it doesn't keep the program alive. */
  leave(): void {
    this.#settle?.({ how: 'returned' })
  }

  async #call(work: RunJob<unknown, unknown>): Promise<void> {
    let end: RunEnd
    try {
      const result = await work(this.#runningJob())
      end = this.#aborted?.end ?? doneWith(result)
    } catch (error) {
      end = this.#aborted?.end ?? (error === NOT_STARTED ? { how: 'returned' } : failureOf(error))
    }
    this.#settle?.(end)
  }

  #runningJob(): RunningJob<unknown> {
    const { id, data, failures } = this.job
    const progress = (value: unknown): void => this.#progress(value)
    const job = { id, data: valueOf(data), attempt: failures + 1, token: this.#run.token, progress }
    Object.defineProperty(job, RUN, { value: this })
    return Object.defineProperty(job, 'signal', JobRun.#SIGNAL) as RunningJob<unknown>
  }

  #signal(): AbortSignal {
    if (this.#controller === null) {
      const { liveness, clock } = this.#engine
      this.#controller = liveness.lease.controller(() => {
        if (clock.now() >= this.#until) this.#timeOut()
      })
      if (this.#aborted !== null) this.#controller.abort(this.#aborted.reason)
    }
    return this.#controller.signal
  }

  #timeOut(): void {
    const error = `it took longer than its timeoutMs of ${this.job.timeoutMs}`
    this.abort(new RaftError('RAFT_TIMEOUT', `the job is aborted, because ${error}`), { how: 'failed', error })
  }

  #progress(value: unknown): void {
    if (this.#settle === null || this.#aborted !== null) return
    try {
      this.#nextProgress = storableBytesOf('the progress of a job', value, QUEUE_LIMITS.noteSize)
    } catch (error) {
      // Report an invalid progress value instead of throwing, which would fail the job halfway through its work.
      return this.#onBadProgress(failureOf(error).error ?? '')
    }
    if (this.#progressTimer === null) this.#sendProgress()
  }

  #sendProgress(): void {
    const { clock } = this.#engine
    const progress = this.#nextProgress
    this.#nextProgress = null
    this.#progressTimer =
      progress === null ? null : clock.schedule(clock.now() + PROGRESS_MS, () => this.#sendProgress())
    if (progress === null) return
    const { queue, id } = this.job
    const { process, token } = this.#run
    // Ignore other errors: the next progress update or the run's outcome supersedes this one.
    this.#engine
      .proposeIn(process, 'queues', { type: 'progress', queue, id, token, progress })
      .catch((error: unknown) => {
        if (isRaftError(error, 'RAFT_TOO_LARGE')) this.#onBadProgress(error.message)
      })
  }
}

function doneWith(result: unknown): RunEnd {
  try {
    return result === undefined ? DONE : { how: 'done', result: storableBytesOf('what the job returned', result) }
  } catch (error) {
    // Report the job as done even though its result can't be stored, because failing it would repeat work that has
    // succeeded.
    return { how: 'done', result: RESULT_NOT_STORED, error: failureOf(error).error ?? '' }
  }
}

function storableBytesOf(what: string, value: unknown, most?: number): Uint8Array {
  if (value instanceof UncloneableValue) throw new Error(`${what} cannot leave its thread: ${value.reason}`)
  return bytesOf(what, value, most)
}
