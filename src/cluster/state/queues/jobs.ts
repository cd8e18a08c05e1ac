// The jobs of all queues, and the indexes over them. Every change goes through `put` or `remove`, which keep the
// indexes, the counts and the digest consistent.
import type { StateEmitter } from '../events.js'
import { Fingerprint } from '../fingerprint.js'
import { type Job, sizeOf } from './job.js'
import { ENDED_JOB_BYTES, QUEUE_LIMITS, RETENTION_MS } from './limits.js'
import type { QueueTable } from './queue-table.js'
import { SortedBlocks } from './sorted-blocks.js'
import type { Workers } from './workers.js'

const byTime = (one: Job, other: Job): number => one.at - other.at || one.place - other.place

export class Jobs {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #workers: Workers
  readonly #delayed = new SortedBlocks(byTime)
  readonly #done = { jobs: new SortedBlocks(byTime), bytes: 0 }
  readonly #failed = { jobs: new SortedBlocks(byTime), bytes: 0 }
  readonly #fingerprint = new Fingerprint()
  /** Totals for the waiting, running and delayed jobs. */
  readonly open: { jobs: number; bytes: number } = { jobs: 0, bytes: 0 }

  constructor(queueEvent: StateEmitter['queueEvent'], workers: Workers) {
    this.#queueEvent = queueEvent
    this.#workers = workers
  }

  get digest(): string {
    return `${this.open.jobs}/${this.open.bytes}/${this.#done.bytes + this.#failed.bytes}/${this.#fingerprint.text}`
  }

  get firstDelayed(): Job | undefined {
    return this.#delayed.first
  }

  /** Returns the next finished job to evict, because of its age or the size limit. */
  firstToEvict(now: number): Job | undefined {
    const [done, failed] = [this.#done, this.#failed]
    // Evict a completed or a failed job, whichever group takes more space, so that a flood of completed jobs doesn't
    // push out the failed ones, or vice versa.
    if (done.bytes + failed.bytes > QUEUE_LIMITS.endedBytes)
      return (done.bytes >= failed.bytes ? done : failed).jobs.first
    if ((done.jobs.first?.at ?? now) + RETENTION_MS.done <= now) return done.jobs.first
    return (failed.jobs.first?.at ?? now) + RETENTION_MS.failed <= now ? failed.jobs.first : undefined
  }

  /** Stores the job, replacing any job with the same id, and emits a `job` event. */
  put(table: QueueTable, job: Job): void {
    this.load(table, job)
    this.#queueEvent('job', job)
  }

  /** Stores the job, like `put`, but doesn't emit a `job` event. */
  load(table: QueueTable, job: Job): void {
    const before = table.jobs.get(job.id)
    if (before !== undefined) this.#count(table, before, -1)
    table.jobs.set(job.id, job)
    this.#count(table, job, 1)
  }

  remove(table: QueueTable, job: Job): void {
    this.#count(table, job, -1)
    table.jobs.delete(job.id)
  }

  #count(table: QueueTable, job: Job, by: 1 | -1): void {
    const { state } = job
    table.counts[state] += by
    this.#fingerprint[by === 1 ? 'add' : 'remove'](job.queue, job.id, state, job.run?.token ?? job.place, job.stalls)
    const change = by === 1 ? 'add' : 'delete'
    if (state === 'done' || state === 'failed') {
      const ended = state === 'done' ? this.#done : this.#failed
      ended.jobs[change](job)
      ended.bytes += by * (sizeOf(job) + ENDED_JOB_BYTES)
      return
    }
    this.open.jobs += by
    this.open.bytes += by * sizeOf(job)
    if (state === 'delayed') this.#delayed[change](job)
    else table.readyQueue.count(job, by)
    this.#workers.count(job, by)
  }
}
