// Tracks the waiting and running jobs of one queue, and picks the next to start. Only a group's first job is in the
// ready set, and only while the group is below its concurrency limit, so finding the next job never has to skip any.
import type { Job } from './job.js'
import { QUEUE_LIMITS } from './limits.js'
import { SortedBlocks } from './sorted-blocks.js'

interface Group {
  readonly waiting: SortedBlocks<Job>
  running: number
  /** The number of jobs that wait for a retry. */
  retrying: number
}

const inOrder = (one: Job, other: Job): number => one.priority - other.priority || one.place - other.place

export class ReadyQueue {
  readonly #usual = new SortedBlocks(inOrder)
  /**
   * Jobs that will be marked as failed if they stall once more. They run one at a time, because a job that crashes its
   * process also stalls every other job in that process. Otherwise those jobs would be retried alongside it and fail
   * with it.
   */
  readonly #suspects = new SortedBlocks(inOrder)
  #runningSuspects = 0
  readonly #groups = new Map<string, Group>()
  /** Groups with a job that is running or waits for a retry. */
  readonly #busy = new Set<Group>()
  #groupConcurrency = 0
  #isOrdered = false

  /** The next job to start, or undefined if none can. */
  get next(): Job | undefined {
    return (this.#runningSuspects === 0 ? this.#suspects.first : undefined) ?? this.#usual.first
  }

  /** Concurrency limit per group; 0 for no limit. */
  get atOncePerGroup(): number {
    return this.#groupConcurrency
  }

  /** Whether a job that waits for a retry holds back its group. */
  get isOrdered(): boolean {
    return this.#isOrdered
  }

  configure(limit: number, isOrdered: boolean): void {
    for (const group of this.#busy) this.#dequeue(this.#headOf(group))
    this.#groupConcurrency = limit
    this.#isOrdered = isOrdered
    for (const group of this.#busy) this.#enqueue(this.#headOf(group))
  }

  /** Adds an unfinished job to the counts, or removes it. */
  count(job: Job, by: 1 | -1): void {
    if (job.state === 'delayed' && (job.group === '' || job.failures === 0)) return
    if (job.state === 'running' && isSuspect(job)) this.#runningSuspects += by
    if (job.group !== '') this.#countInGroup(job, by)
    else if (job.state === 'running') return
    else if (by === 1) this.#enqueue(job)
    else this.#dequeue(job)
  }

  #countInGroup(job: Job, by: 1 | -1): void {
    const group = this.#groups.get(job.group) ?? { waiting: new SortedBlocks(inOrder), running: 0, retrying: 0 }
    this.#dequeue(this.#headOf(group))
    if (job.state === 'running') group.running += by
    else if (job.state === 'delayed') group.retrying += by
    else if (by === 1) group.waiting.add(job)
    else group.waiting.delete(job)
    this.#enqueue(this.#headOf(group))
    const isBusy = group.running + group.retrying > 0
    if (isBusy) this.#busy.add(group)
    else this.#busy.delete(group)
    if (isBusy || group.waiting.first !== undefined) this.#groups.set(job.group, group)
    else this.#groups.delete(job.group)
  }

  #headOf({ waiting, running, retrying }: Group): Job | undefined {
    if (this.#isOrdered && retrying > 0) return undefined
    return this.#groupConcurrency === 0 || running < this.#groupConcurrency ? waiting.first : undefined
  }

  #enqueue(job: Job | undefined): void {
    if (job !== undefined) this.#readySetOf(job).add(job)
  }

  #dequeue(job: Job | undefined): void {
    if (job !== undefined) this.#readySetOf(job).delete(job)
  }

  #readySetOf(job: Job): SortedBlocks<Job> {
    return isSuspect(job) ? this.#suspects : this.#usual
  }
}

function isSuspect({ stalls }: Job): boolean {
  return stalls >= QUEUE_LIMITS.stalls - 1
}
