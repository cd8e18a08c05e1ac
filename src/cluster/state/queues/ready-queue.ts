// Tracks the waiting and running jobs of one queue, and picks the next to start. Only a group's first job is in the
// ready set, and only while the group is below its concurrency limit, so finding the next job never has to skip any.
import type { Job } from './job.js'
import { QUEUE_LIMITS } from './limits.js'
import { SortedBlocks } from './sorted-blocks.js'

interface Group {
  readonly waiting: SortedBlocks<Job>
  running: number
  /** The number of the group's jobs that are waiting for a retry. */
  retrying: number
  /** The group's waiting jobs that have run before. In an ordered queue they go first, regardless of priority. */
  begun?: SortedBlocks<Job>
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
  /**
   * The groups with a job that is running or has run. A change of `groupConcurrency` or `ordered` affects which job
   * runs next only in these groups.
   */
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

  /** Whether a job that is waiting for a retry blocks the later jobs of its group. */
  get isOrdered(): boolean {
    return this.#isOrdered
  }

  configure(limit: number, isOrdered: boolean): void {
    for (const group of this.#busy) this.#dequeue(this.#headOf(group))
    this.#groupConcurrency = limit
    this.#isOrdered = isOrdered
    for (const group of this.#busy) this.#enqueue(this.#headOf(group))
  }

  /** Adds an unfinished job to this queue's dispatch order and group counts (`by` is 1), or removes it (-1). */
  count(job: Job, by: 1 | -1): void {
    if (job.state === 'delayed' && (job.group === '' || job.failures === 0)) return
    if (job.state === 'running' && isSuspect(job)) this.#runningSuspects += by
    if (job.group !== '') this.#countInGroup(job, by)
    else if (job.state === 'running') return
    else if (by === 1) this.#enqueue(job)
    else this.#dequeue(job)
  }

  #countInGroup(job: Job, by: 1 | -1): void {
    const group: Group = this.#groups.get(job.group) ?? { waiting: new SortedBlocks(inOrder), running: 0, retrying: 0 }
    this.#dequeue(this.#headOf(group))
    if (job.state === 'running') group.running += by
    else if (job.state === 'delayed') group.retrying += by
    else {
      const change = by === 1 ? 'add' : 'delete'
      group.waiting[change](job)
      if (hasBegun(job)) (group.begun ??= new SortedBlocks(inOrder))[change](job)
    }
    this.#enqueue(this.#headOf(group))
    const isBusy = group.running + group.retrying > 0 || group.begun?.first !== undefined
    if (isBusy) this.#busy.add(group)
    else this.#busy.delete(group)
    if (isBusy || group.waiting.first !== undefined) this.#groups.set(job.group, group)
    else this.#groups.delete(job.group)
  }

  #headOf({ waiting, running, retrying, begun }: Group): Job | undefined {
    if (this.#isOrdered && retrying > 0) return undefined
    if (this.#groupConcurrency !== 0 && running >= this.#groupConcurrency) return undefined
    return (this.#isOrdered ? begun?.first : undefined) ?? waiting.first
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

/**
 * Returns whether the job has already run: it was interrupted, or it failed and is being retried in its original queue
 * position. Returns false for a failed job that the application has retried, because that job gets a new position.
 */
function hasBegun({ stalls, failures, place, number }: Job): boolean {
  return stalls > 0 || (failures > 0 && place === number)
}

function isSuspect({ stalls }: Job): boolean {
  return stalls >= QUEUE_LIMITS.stalls - 1
}
