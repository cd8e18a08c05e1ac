// Converts jobs to their public form, and notifies the local callers of `result` and `watch` of job changes.
import { RaftError } from '../../base/errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import type { Engine } from '../engine/engine.js'
import { failureOfClose } from '../engine/stream.js'
import { bytesOfKept, type KeptBytes, keptBytes, storedValue } from '../state/stored-value.js'
import type { Job } from '../state/queues/job.js'
import { checkResultOptions } from './checks.js'
import type { JobInfo } from './types.js'
import { QueueWatcher } from './watcher.js'

type Info = JobInfo<unknown, unknown>
type JobName = Pick<Job, 'queue' | 'id' | 'number'>

/**
 * Placeholder for a job result that couldn't be stored. Before state version 4 it is the only sign of the loss, because
 * the reason isn't stored. `msgpackCodec` never writes these bytes, and decodes them as undefined.
 */
export const RESULT_NOT_STORED: Uint8Array = Uint8Array.of(0xd4, 0, 0)
const KEPT_NOT_STORED = keptBytes(RESULT_NOT_STORED)

/** Returns the error of the job's last failed run, or why the result of a done job wasn't stored. */
function errorOf({ error, result, eviction }: Job): Job['error'] {
  if (eviction === 'idOnly') return { message: 'it was evicted, because a budget of the cluster is full', stack: '' }
  return error ?? (result === KEPT_NOT_STORED ? { message: "the worker's log has the reason", stack: '' } : null)
}

export function valueOf(kept: KeptBytes): unknown {
  return kept.length === 0 ? undefined : storedValue(bytesOfKept(kept)).value
}

export class JobEvents {
  readonly #engine: Engine
  /**
   * Pending `result` calls, by job number. Each captures the final job itself, because a finished job may be evicted or
   * replaced immediately.
   */
  readonly #awaited = new Map<number, Set<{ end: Job | null | undefined }>>()
  readonly #watchers = new Map<string, Set<QueueWatcher<Info>>>()

  constructor(engine: Engine) {
    this.#engine = engine
    engine.state.events.on('job', (job) => this.#onJobChanged(job, false))
    engine.state.events.on('cancelled', (job) => this.#onJobChanged(job, true))
    const { closeSignal } = engine.liveness
    closeSignal.addEventListener('abort', () => {
      for (const all of this.#watchers.values()) for (const watcher of all) watcher.end(failureOfClose(closeSignal))
    })
  }

  infoOf(job: Job, isCancelled: boolean = job.run?.recall === 'cancelled'): Info {
    const { id, failures, stalls, addedAt, at } = job
    const error = errorOf(job)
    const run = job.run?.recall === null && !isCancelled ? job.run : null
    const state = isCancelled ? 'cancelled' : job.run?.recall === 'replaced' ? 'waiting' : job.state
    const by = run === null ? undefined : this.#engine.state.processes.get(run.process)?.id
    return {
      id,
      state,
      data: valueOf(job.data),
      failures,
      stalls,
      addedAt,
      ...(state === 'delayed' && { dueAt: at }),
      ...((state === 'done' || state === 'failed') && { endedAt: at }),
      ...(by !== undefined && { by }),
      ...(run !== null && run.progress.length > 0 && { progress: valueOf(run.progress) }),
      ...(job.result.length > 0 && error === null && { result: valueOf(job.result) }),
      ...(error !== null && { error: { ...error } }),
    }
  }

  /** @throws RaftError, the same as `AddedJob.result` */
  async resultOf(name: JobName, options: CallOptions): Promise<unknown> {
    checkResultOptions(options)
    const what = `job '${name.id}' of queue '${name.queue}'`
    const own: { end: Job | null | undefined } = { end: undefined }
    const all = this.#awaited.getOrInsert(name.number, new Set())
    all.add(own)
    const check = (): Job | null | undefined => (own.end === undefined ? this.#endOf(name) : own.end)
    const job = await this.#engine.liveness.waiters
      .until(check, { ...options, what: () => `${what}${this.#describeWait(name)}`, topic: all })
      .finally(() => {
        all.delete(own)
        if (all.size === 0) this.#awaited.delete(name.number)
      })
    if (job === null) throw new RaftError('RAFT_JOB_FAILED', `${what} was cancelled, or has been evicted or removed`)
    const error = errorOf(job)
    if (job.state === 'done' && error === null) return valueOf(job.result)
    const { message = '', stack = '' } = error ?? {}
    // The job succeeded, so don't throw RAFT_JOB_FAILED, which would lead the caller to add the job again.
    if (job.state === 'done') {
      throw new RaftError('RAFT_INVALID_OPTION', `${what} is done, but its result could not be stored: ${message}`)
    }
    const cause = Object.assign(new Error(message), { stack: stack || message })
    throw new RaftError('RAFT_JOB_FAILED', `${what} has failed: ${message}`, { cause })
  }

  /** Watches a queue. Changes are buffered from this call onward, not from the first `next`. */
  watch(queue: string, signal: AbortSignal | undefined): AsyncIterable<Info> {
    const { closeSignal } = this.#engine.liveness
    const all = this.#watchers.get(queue) ?? new Set()
    const leave = (): void => {
      const wasWatching = all.delete(watcher)
      if (wasWatching && all.size === 0) this.#watchers.delete(queue)
    }
    const watcher = new QueueWatcher(queue, (job, isCancelled) => this.infoOf(job, isCancelled), leave)
    this.#watchers.set(queue, all.add(watcher))
    if (closeSignal.aborted) watcher.end(failureOfClose(closeSignal))
    else watcher.endOnAbort(signal)
    return watcher
  }

  #describeWait({ queue, id }: JobName): string {
    const table = this.#engine.state.parts.queues.table(queue)
    const state = table?.jobs.get(id)?.state
    if (table === undefined || state !== 'waiting') return `, which is ${state ?? 'gone'}`
    return table.isPaused
      ? ', which is paused'
      : table.workers.size === 0
        ? ', which has no worker'
        : ', which is waiting'
  }

  /** Returns the finished job, null if it no longer exists, or undefined if it hasn't finished. */
  #endOf({ queue, id, number }: JobName): Job | null | undefined {
    const job = this.#engine.state.parts.queues.table(queue)?.jobs.get(id)
    if (job?.number !== number || job.run?.recall === 'cancelled') return null
    return job.state === 'done' || job.state === 'failed' ? job : undefined
  }

  #onJobChanged(job: Job, isCancelled: boolean): void {
    const awaiting = this.#awaited.size > 0 ? this.#awaited.get(job.number) : undefined
    if (awaiting !== undefined && (isCancelled || job.state === 'done' || job.state === 'failed')) {
      for (const each of awaiting) each.end = isCancelled ? null : job
      this.#engine.liveness.waiters.changed(awaiting)
    }
    if (this.#watchers.size === 0) return
    for (const watcher of this.#watchers.get(job.queue) ?? []) watcher.push(job, isCancelled)
  }
}
