// The worker created by one `Queue.work` call. It advertises its concurrency each time that this process registers with
// the cluster, runs the jobs assigned to it, and reports their outcomes. It learns of a job when the local node applies
// the entry that assigns it.
import { isRaftError, RaftError } from '../../base/errors.js'
import { LogThrottle } from '../../node/platform/logger.js'
import { CALL_TIMEOUT_MS, type Engine } from '../engine/engine.js'
import type { Incarnation } from '../state/part.js'
import type { QueueAnswer, QueueCommand, CapacityCommand, RunEnd } from '../state/queues/commands.js'
import type { Job, Run } from '../state/queues/job.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'
import { cut } from './job-error.js'
import { RESULT_NOT_STORED } from './job-events.js'
import { JobRun } from './job-run.js'
import type { QueueLink } from './queue-link.js'
import type { Threads } from './threads.js'
import type { RunJob } from './types.js'

/**
 * How long closing waits for the outcomes of finished jobs to be applied, in ms. A job whose outcome isn't applied runs
 * again.
 */
const REPORT_TIMEOUT_MS = 1_000

const RESULT_DROPPED = 'A job is done, but its result could not be stored'
/** The length to which a job's error message is truncated if the command that reports it is too large. */
const SHORT_ERROR_CHARACTERS = 200

export interface WorkerPlan {
  readonly room: CapacityCommand
  readonly work: RunJob<unknown, unknown>
  /** The thread pool in which `work` runs the jobs, or null for the main thread. */
  readonly threads: Threads | null
  readonly closeMs: number
  /** Called when this worker has stopped and the cluster can no longer assign jobs to it. */
  readonly onGone: () => void
}

export class QueueWorker {
  readonly #engine: Engine
  readonly #plan: WorkerPlan
  readonly #stopping = new AbortController()
  readonly #throttle: LogThrottle
  /**
   * Runs by token, from assignment until the outcome is applied. The value is null before the job function starts and
   * after it returns.
   */
  readonly #runs = new Map<number, JobRun | null>()
  #busy = 0
  /** The concurrency to offer. It is less than the configured one while threads load their module slowly or not at all. */
  #capacity: number
  #incarnation: Incarnation | null = null
  #lastOffer: Promise<unknown> = Promise.resolve()
  #stopped: Promise<void> | null = null

  constructor(link: QueueLink, plan: WorkerPlan) {
    this.#engine = link.engine
    this.#plan = plan
    this.#capacity = plan.threads === null ? plan.room.room : 0
    this.#throttle = new LogThrottle(link.engine.clock)
    void this.#begin(link)
  }

  /**
   * Handles a job that the state has assigned to a worker with this number. Ignores it if that worker is in another
   * process.
   */
  onAssigned(job: Job, run: Run): void {
    if (run.process !== this.#incarnation) return
    if (!this.#runs.has(run.token)) void this.#take(job, run)
    else if (run.recall !== null) this.cancelled(run)
  }

  cancelled({ token }: Run): void {
    this.#runs.get(token)?.abort(new RaftError('RAFT_ABORTED', 'the job was cancelled'), { how: 'returned' })
  }

  /** Rereads this worker's jobs after a snapshot restore, which may have skipped assignments or cancellations. */
  resync(): void {
    if (this.#incarnation === null) return
    for (const job of this.#engine.state.parts.queues.jobsOf(this.#incarnation)) {
      if (job.run?.worker === this.#plan.room.worker) this.onAssigned(job, job.run)
    }
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  /** Whether the worker has unfinished runs that closing must wait for. */
  get isBusy(): boolean {
    return this.#runs.size > 0
  }

  /**
   * Gives the running jobs time to finish. Any that remain are aborted and returned to the queue when the incarnation
   * ends.
   */
  async drain(): Promise<void> {
    void this.stop()
    await this.#until(() => this.#busy === 0, this.#plan.closeMs)
    await this.#until(() => this.#runs.size === this.#busy, REPORT_TIMEOUT_MS)
  }

  /** Abandons the remaining runs and terminates the threads, after the cluster has closed. */
  leave(): void {
    for (const run of this.#runs.values()) run?.leave()
    this.#plan.threads?.close()
  }

  async #begin(link: QueueLink): Promise<void> {
    const { threads, room } = this.#plan
    const { signal } = this.#stopping
    if (threads !== null) {
      threads.onChange = () => this.#onThreadsChanged(threads)
      threads.prepare(1)
      await this.#until(() => this.#capacity > 0 || signal.aborted)
    }
    const register = (incarnation: Incarnation): Promise<void> => {
      this.#incarnation = incarnation
      return this.#offer(incarnation)
    }
    await link.inEachIncarnation(register, signal, room.isOrdered)
  }

  /** Keeps the cluster from assigning jobs that no thread can run, so that other processes get them. */
  #onThreadsChanged(threads: Threads): void {
    const before = this.#capacity
    this.#capacity = Math.min(threads.capacity, this.#plan.room.room)
    // The offer rejects only if the worker stops or the cluster closes.
    if (this.#capacity !== before && this.#incarnation !== null) this.#offer(this.#incarnation).catch(() => {})
    this.#engine.liveness.waiters.changed(this)
  }

  async #offer(incarnation: Incarnation): Promise<void> {
    const { state, liveness: own } = this.#engine
    const { signal } = this.#stopping
    const { room } = this.#plan
    const isWorthAsking = (): true | undefined =>
      state.processes.get(incarnation) === undefined ||
      state.parts.queues.hasCapacityFor(incarnation, room.queue, state.versionInForce) ||
      undefined
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const capacity = this.#capacity
      const answer = await this.#sendCapacity(incarnation, capacity)
      if (answer === null || (answer.type === 'room' && answer.room === capacity)) return
      if (isFirst) this.#warnOfReducedCapacity(answer)
      // Wait until it is worth requesting the full concurrency again. This is rechecked on each heartbeat.
      await own.waiters.until(isWorthAsking, { what: 'room', signal })
    }
  }

  /**
   * Tells the cluster how many jobs this worker can run (the `room` command; 0 stops the worker). These commands are
   * sent one at a time: if a retried one were applied after the stop, jobs would be assigned to a stopped worker.
   */
  #sendCapacity(incarnation: Incarnation, room: number): Promise<QueueAnswer | null> {
    const sent = this.#lastOffer.then(() =>
      this.#engine.proposeUntilApplied(incarnation, 'queues', { ...this.#plan.room, room }),
    )
    this.#lastOffer = sent.catch(() => {})
    return sent
  }

  #warnOfReducedCapacity(answer: QueueAnswer): void {
    const { queues, jobsOfProcess } = QUEUE_LIMITS
    const fields = { node: this.#engine.node.id, queue: this.#plan.room.queue }
    const text =
      answer.type === 'room'
        ? `A worker runs only ${answer.room} jobs at a time, because a process runs up to ${jobsOfProcess} in all: lower the concurrency of the others`
        : `A worker takes no jobs, because there are ${queues} queues already: use fewer`
    this.#engine.logger.warn(fields, text)
  }

  async #stop(): Promise<void> {
    this.#stopping.abort()
    const { threads, onGone } = this.#plan
    const sent = this.#incarnation === null ? null : this.#sendCapacity(this.#incarnation, 0)
    const gone = Promise.resolve(sent)
      .then(() => this.#until(() => this.#runs.size === 0))
      .finally(onGone)
    await this.#until(() => this.#busy === 0)
    // If the whole cluster is closing, don't terminate the worker threads yet: they get a little more time to finish.
    if (!this.#engine.liveness.isClosed) threads?.close()
    await this.#engine.liveness.waiters.settled(gone, { timeoutMs: CALL_TIMEOUT_MS })
  }

  /** Waits for the condition or the timeout. Also resolves when the cluster closes. */
  async #until(condition: () => boolean, timeoutMs?: number): Promise<void> {
    const options = { what: 'jobs', topic: this, timeoutMs }
    await this.#engine.liveness.waiters.until(() => condition() || undefined, options).catch(() => {})
  }

  async #take(job: Job, run: Run): Promise<void> {
    const { waiters } = this.#engine.liveness
    this.#runs.set(run.token, null)
    this.#busy += 1
    // Yield, so that the job doesn't start inside `apply`.
    await Promise.resolve()
    const isReady = run.isPending !== true && this.#engine.liveness.lease.isValid && this.#plan.threads === null
    const end = await (isReady ? this.#perform(job, run) : this.#performWhenReady(job, run))
    this.#runs.set(run.token, null)
    this.#busy -= 1
    if (this.#stopped !== null) waiters.changed(this)
    if (end.how === 'failed') this.#logFailure(job, end)
    if (end.how === 'done' && end.error !== undefined) this.#logDropped(job, RESULT_DROPPED, end.error)
    try {
      await this.#engine.proposeUntilApplied(run.process, 'queues', finishOf(job, run, end))
    } catch (error) {
      await this.#finishShortened(job, run, { end, error })
    }
    this.#runs.delete(run.token)
    if (this.#stopped !== null) waiters.changed(this)
  }

  #isWanted({ queue, id }: Job, { token }: Run): boolean {
    const { liveness, state } = this.#engine
    const now = state.parts.queues.table(queue)?.jobs.get(id)?.run
    return now?.token === token && now.recall === null && !this.#stopping.signal.aborted && !liveness.isClosed
  }

  async #performWhenReady(job: Job, run: Run): Promise<RunEnd> {
    const { liveness } = this.#engine
    const { threads } = this.#plan
    const isWanted = (): boolean => this.#isWanted(job, run)
    if (run.isPending && isWanted()) await this.#confirmStart(job, run)
    // Don't start without a valid lease, because the cluster may declare this process dead.
    const canStart = (): boolean => liveness.lease.isValid && threads?.prepare(this.#busy) !== false
    const isDecided = (): boolean =>
      !isWanted() || canStart() || (liveness.lease.isValid && threads?.isDegraded === true)
    while (!isDecided()) {
      const options = { what: 'an answer', signal: this.#stopping.signal, topic: this }
      await liveness.waiters.until(() => isDecided() || undefined, options).catch(() => {})
    }
    if (!isWanted() || canStart()) return await this.#perform(job, run)
    // Wait until the lower capacity is applied, or the job would come straight back.
    await liveness.waiters.settled(this.#lastOffer, { signal: this.#stopping.signal })
    return { how: 'returned' }
  }

  /** Runs the job's handler. Call this only while this process's lease is valid. */
  #perform(job: Job, run: Run): RunEnd | Promise<RunEnd> {
    if (!this.#isWanted(job, run)) return { how: 'returned' }
    const jobRun = new JobRun(this.#engine, job, run, (reason) =>
      this.#logDropped(job, "A job's progress could not be stored", reason),
    )
    this.#runs.set(run.token, jobRun)
    return this.#engine.track(jobRun.perform(this.#plan.work))
  }

  async #confirmStart({ queue, id }: Job, { process, token }: Run): Promise<void> {
    const sent = this.#engine.proposeUntilApplied(process, 'queues', {
      type: 'progress',
      queue,
      id,
      token,
      progress: new Uint8Array(0),
    })
    await this.#engine.liveness.waiters.settled(sent, { signal: this.#stopping.signal })
  }

  /**
   * Finishes a run whose result or error exceeds a lowered `limits.commandBytes`, by dropping the result or truncating
   * the error. The run still counts as the success or failure that it was.
   */
  async #finishShortened(job: Job, run: Run, { end, error }: { end: RunEnd; error: unknown }): Promise<void> {
    if (!isRaftError(error, 'RAFT_TOO_LARGE')) throw error
    if (end.how === 'done') this.#logDropped(job, RESULT_DROPPED, error.message)
    await this.#engine.release(run.process, 'queues', finishOf(job, run, shortened(end, error.message)))
  }

  #logDropped({ queue, id }: Job, text: string, reason: string): void {
    if (this.#throttle.allows(text)) {
      this.#engine.logger.warn({ node: this.#engine.node.id, queue, job: id, reason }, text)
    }
  }

  #logFailure({ queue, id, failures, attempts }: Job, { error, stack, isFinal }: RunEnd & { how: 'failed' }): void {
    const isLast = isFinal === true || failures + 1 >= attempts
    const text = isLast ? 'A job has failed' : 'A job threw an error, and will be tried again'
    const fields = { node: this.#engine.node.id, queue, job: id, attempt: failures + 1, reason: error }
    if (this.#throttle.allows(`${text} ${error}`)) {
      this.#engine.logger.warn({ ...fields, ...(stack && { stack }) }, text)
    }
  }
}

function finishOf({ queue, id }: Job, { token }: Run, end: RunEnd): QueueCommand {
  const isPlain = end.how === 'done' && end.result === undefined
  return isPlain ? { type: 'finish', queue, id, token, how: 'done' } : { type: 'finish', queue, id, token, ...end }
}

/** Returns a run's outcome with its result dropped or its error truncated. */
function shortened(end: RunEnd, reason: string): RunEnd {
  if (end.how === 'failed') {
    return { how: 'failed', error: cut(end.error ?? '', SHORT_ERROR_CHARACTERS), isFinal: end.isFinal === true }
  }
  if (end.how !== 'done') return end
  return { how: 'done', result: RESULT_NOT_STORED, error: cut(end.error ?? reason, SHORT_ERROR_CHARACTERS) }
}
