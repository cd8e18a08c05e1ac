// The jobs of one queue that wait or run, and which one begins next. Only the first job of a group is in the line, and
// only while the group has room, so finding the next job never skips over any.
import type { Job } from './job.js'
import { QUEUE_LIMITS } from './limits.js'
import { SortedBlocks } from './sorted-blocks.js'

interface Group {
  readonly waiting: SortedBlocks<Job>
  running: number
}

const inOrder = (one: Job, other: Job): number => one.priority - other.priority || one.place - other.place

export class ReadyQueue {
  readonly #usual = new SortedBlocks(inOrder)
  /**
   * Jobs that the next stall would fail. They run one at a time: a job that kills its process takes all others there with it, and they
   * would come back together and fail together.
   */
  readonly #suspects = new SortedBlocks(inOrder)
  #runningSuspects = 0
  readonly #groups = new Map<string, Group>()
  /** Those with a job that runs. */
  readonly #busy = new Set<Group>()
  #atOncePerGroup = 0

  /** Undefined when no job may begin. */
  get next(): Job | undefined {
    return (this.#runningSuspects === 0 ? this.#suspects.first : undefined) ?? this.#usual.first
  }

  /** 0 for no limit. */
  get atOncePerGroup(): number {
    return this.#atOncePerGroup
  }

  set atOncePerGroup(limit: number) {
    for (const group of this.#busy) this.#leave(this.#headOf(group))
    this.#atOncePerGroup = limit
    for (const group of this.#busy) this.#stand(this.#headOf(group))
  }

  /** Adds a waiting or running job to the counts, or removes it. */
  count(job: Job, by: 1 | -1): void {
    if (job.state === 'running' && isSuspect(job)) this.#runningSuspects += by
    if (job.group !== '') this.#countInGroup(job, by)
    else if (job.state === 'running') return
    else if (by === 1) this.#stand(job)
    else this.#leave(job)
  }

  #countInGroup(job: Job, by: 1 | -1): void {
    const group = this.#groups.get(job.group) ?? { waiting: new SortedBlocks(inOrder), running: 0 }
    this.#leave(this.#headOf(group))
    if (job.state === 'running') group.running += by
    else if (by === 1) group.waiting.add(job)
    else group.waiting.delete(job)
    this.#stand(this.#headOf(group))
    if (group.running > 0) this.#busy.add(group)
    else this.#busy.delete(group)
    if (group.running > 0 || group.waiting.first !== undefined) this.#groups.set(job.group, group)
    else this.#groups.delete(job.group)
  }

  #headOf({ waiting, running }: Group): Job | undefined {
    return this.#atOncePerGroup === 0 || running < this.#atOncePerGroup ? waiting.first : undefined
  }

  #stand(job: Job | undefined): void {
    if (job !== undefined) this.#lineOf(job).add(job)
  }

  #leave(job: Job | undefined): void {
    if (job !== undefined) this.#lineOf(job).delete(job)
  }

  #lineOf(job: Job): SortedBlocks<Job> {
    return isSuspect(job) ? this.#suspects : this.#usual
  }
}

function isSuspect({ stalls }: Job): boolean {
  return stalls >= QUEUE_LIMITS.stalls - 1
}
