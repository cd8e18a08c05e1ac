// One replicated queue: its jobs, workers and schedules, and its queue-wide settings.
import type { Incarnation } from '../part.js'
import type { JobTemplate } from './commands.js'
import { DeduplicationKeys } from './deduplication-keys.js'
import type { Job, JobStage } from './job.js'
import { byTime } from './job-index.js'
import { keepsIds, QUEUE_LIMITS } from './limits.js'
import { ReadyQueue } from './ready-queue.js'
import { ScheduledRuns } from './scheduled-runs.js'
import { SortedBlocks } from './sorted-blocks.js'

/** A worker, created by one `work` call in a process. */
export interface Worker {
  readonly table: QueueTable
  readonly process: Incarnation
  readonly worker: number
  /** Capacity: the maximum number of concurrent jobs, or 0 once the worker has stopped. */
  room: number
  /** Sequence number of the worker's registration or latest assignment, for round-robin dispatch. */
  turn: number
  /** The ids of the worker's running jobs. */
  readonly jobs: Set<string>
}

/** A schedule's record. Replaced rather than mutated, like a job's. */
export interface Schedule {
  readonly queue: string
  readonly name: string
  readonly template: JobTemplate
  /** The schedule's fixed interval in ms, or 0 if a process computes the date of each run. */
  readonly everyMs: number
  /**
   * Identifies the cluster's current request for the next run date. It changes whenever the schedule does, so that
   * stale responses are ignored.
   */
  readonly question: number
  /** The schedule's next run is its first date after this time on the replicated clock. */
  readonly after: number
  /** When the next run is due, on the replicated clock; 0 while waiting for a process to compute that date. */
  readonly dueAt: number
  /**
   * The processes that have the function that computes this schedule's run dates. The first in the list declared the
   * schedule most recently, and is asked for each date.
   */
  readonly knownTo: readonly Incarnation[]
  /** The id of the schedule's latest job; empty if there is none. */
  readonly lastJob: string
}

/** What a set of jobs or schedules uses of the budgets: job count, size in bytes, and memory. */
export interface Amount {
  jobs: number
  bytes: number
  heapBytes: number
}

export function noAmount(): Amount {
  return { jobs: 0, bytes: 0, heapBytes: 0 }
}

export class QueueTable {
  readonly name: string
  readonly jobs: Map<string, Job> = new Map()
  readonly counts: Record<JobStage, number> = { waiting: 0, delayed: 0, running: 0, done: 0, failed: 0 }
  readonly readyQueue: ReadyQueue = new ReadyQueue()
  readonly keys: DeduplicationKeys = new DeduplicationKeys(this.readyQueue)
  /** All waiting jobs, longest-waiting first. Used only by `queue.list`, not for dispatching. */
  readonly waiting: SortedBlocks<Job> = new SortedBlocks(byTime)
  readonly workers: Set<Worker> = new Set()
  /** Workers with spare capacity, longest-waiting first. */
  readonly free: SortedBlocks<Worker> = new SortedBlocks((one, other) => one.turn - other.turn)
  readonly schedules: Map<string, Schedule> = new Map()
  readonly scheduledRuns: ScheduledRuns = new ScheduledRuns()
  /** The totals of this queue's unfinished jobs, failed jobs and schedules. */
  readonly held: Amount = noAmount()
  /** The totals of this queue's done jobs. */
  readonly done: Amount = noAmount()
  /** The part of `done` that is never evicted from state version 7: the ids that callers chose. */
  readonly ids: Amount = noAmount()
  /** The done jobs with generated ids, oldest first. */
  readonly doneWithoutOwnId: SortedBlocks<Job> = new SortedBlocks(byTime)
  /** Whether the current command has changed the queue, so that it may have jobs to dispatch. */
  isTouched = false
  isPaused = false
  /** Concurrency limit across all processes; 0 for no limit. */
  atOnceInAll = 0

  constructor(name: string) {
    this.name = name
  }

  /** Whether the queue may start another job: it is neither paused nor at its concurrency limit. */
  get isOpen(): boolean {
    return !this.isPaused && (this.atOnceInAll === 0 || this.counts.running < this.atOnceInAll)
  }

  /** How many jobs can run concurrently, across all processes. */
  get slots(): number {
    let slots = 0
    for (const { room, jobs } of this.workers) slots += Math.max(room, jobs.size)
    return this.atOnceInAll === 0 ? slots : Math.min(slots, this.atOnceInAll)
  }

  /** Returns the job with this id, or without an id the job that this deduplication key matches. */
  jobWith(id: string | undefined, key: string, version: number): Job | undefined {
    if (id !== undefined) return this.jobs.get(id)
    return key === '' ? undefined : this.keys.queuedWith(key, version)
  }

  /**
   * Updates the number of jobs in a stage. Each field is accessed by name, because a computed key is much slower in V8.
   */
  countStage(stage: JobStage, by: 1 | -1): void {
    const { counts } = this
    if (stage === 'running') counts.running += by
    else if (stage === 'done') counts.done += by
    else if (stage === 'waiting') counts.waiting += by
    else counts[stage] += by
  }

  /** Returns the worker that can start this new job immediately; undefined if the job may have to wait. */
  workerFor({ state, group, key }: Job): Worker | undefined {
    const isNext = state === 'waiting' && group === '' && key === '' && this.readyQueue.next === undefined
    return isNext && this.isOpen ? this.free.first : undefined
  }

  /** Returns whether only done jobs keep the table from being dropped, and one log entry can evict them all. */
  isEvictable(version: number): boolean {
    if (this.ids.jobs > 0 && keepsIds(version)) return false
    const isUnused = this.held.jobs + this.workers.size + this.schedules.size === 0 && !this.isPaused
    return isUnused && this.jobs.size <= QUEUE_LIMITS.dueAtOnce
  }

  /** Whether the table can be dropped. The concurrency limits aren't lost, because every worker supplies them again. */
  get isEmpty(): boolean {
    return this.jobs.size + this.workers.size + this.schedules.size === 0 && !this.isPaused
  }
}
