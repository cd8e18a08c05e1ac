// The jobs of one stage (delayed, done or failed) in order of time, both within each queue and across all queues.
import type { Job } from './job.js'
import { SortedBlocks } from './sorted-blocks.js'

export const byTime = (one: Job, other: Job): number => one.at - other.at || one.place - other.place

export class JobIndex {
  readonly #queues = new Map<string, SortedBlocks<Job>>()
  /** The earliest job of each queue, sorted by time. */
  readonly #heads = new SortedBlocks(byTime)

  /** The earliest job of all queues. */
  get first(): Job | undefined {
    return this.#heads.first
  }

  of(queue: string): SortedBlocks<Job> {
    return this.#queues.get(queue) ?? new SortedBlocks(byTime)
  }

  firstOf(queue: string): Job | undefined {
    return this.#queues.get(queue)?.first
  }

  /**
   * Returns at most one job per queue: the earliest, if it is due by `now`. Sorted by time, and at most `limit` jobs.
   */
  dueHeads(now: number, limit: number): readonly Job[] {
    const due = this.#heads.countOf(({ at }) => at <= now)
    return this.#heads.slice(0, Math.min(due, limit))
  }

  /** Adds a job to the index (`by` is 1), or removes it (-1). */
  count(job: Job, by: 1 | -1): void {
    let jobs = this.#queues.get(job.queue)
    if (jobs === undefined) this.#queues.set(job.queue, (jobs = new SortedBlocks(byTime)))
    const before = jobs.first
    if (by === 1) jobs.add(job)
    else jobs.delete(job)
    const { first } = jobs
    if (first === before) return
    if (before !== undefined) this.#heads.delete(before)
    if (first === undefined) this.#queues.delete(job.queue)
    else this.#heads.add(first)
  }
}
