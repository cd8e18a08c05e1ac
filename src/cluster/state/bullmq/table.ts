// One BullMQ queue: its jobs, sorted per stage, its clients, schedulers and deduplication keys, and its queue-wide
// settings. Snapshots contain clients, schedulers, keys, children and `Head` under the names of their fields
// (records.ts), so those names can't change.
import type { Incarnation } from '../part.js'
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { type ClientPlan, type EndStage, type JobName, type Stage, STAGES } from './commands.js'
import type { BullJob } from './job.js'

export interface Client extends ClientPlan {
  readonly table: BullTable
  readonly process: Incarnation
  /** The client's capacity: it is assigned jobs while it has fewer than this. */
  room: number
  /** Sequence number of the client's registration or latest assignment, for round-robin dispatch. */
  turn: number
  /** A closed client is kept only until its runs have ended. */
  isClosed: boolean
  /** The ids of the client's jobs, by run number. */
  readonly runs: Map<number, string>
}

export interface Scheduler extends JobName {
  readonly name: string
  readonly data: string
  /** The fields that `getJobScheduler` displays, such as `pattern` and `tz`, as JSON. */
  readonly shown: string
  /** The scheduler's repeat interval in ms. 0 for a cron pattern, whose due times the workers compute and supply. */
  readonly everyMs: number
  readonly offsetMs: number | null
  /** The id and due time of the scheduler's latest job. */
  readonly jobId: string
  readonly dueAt: number
  /** Number of jobs created so far. */
  readonly count: number
}

/** A deduplication key. */
export interface Key {
  readonly queue: string
  readonly key: string
  readonly jobId: string
  /** When the deduplication key expires on the replicated clock, or 0 if it lasts until its job finishes. */
  readonly until: number
  readonly number: number
  /** A held-back duplicate, which is added when the job that holds the key finishes. */
  readonly next: BullJob | null
}

export const KINDS = ['unprocessed', 'processed', 'ignored', 'failed'] as const
export type Kind = (typeof KINDS)[number]

export interface Child extends JobName {
  /** The child's return value or failure reason. */
  readonly value: string
}

/**
 * A parent job's children, grouped by status and then keyed by job key. Each group is in the order in which the
 * children reached that status.
 */
export type Family = Readonly<Record<Kind, Map<string, Child>>>

interface Metrics {
  readonly count: number
  /** The time and the job count at the last data point. */
  readonly lastAt: number
  readonly lastCount: number
  /** Jobs per minute, latest first. */
  readonly points: readonly number[]
}

/** The queue-wide values of a table. Replaced rather than mutated. */
export interface Head extends Readonly<Record<EndStage, Metrics | null>> {
  readonly lastId: number
  readonly meta: ReadonlyMap<string, string>
  /** The number of jobs started in the current rate-limit window, and when that window ends on the replicated clock. */
  readonly begun: number
  readonly windowEnd: number
}

/** A number of jobs, their size as the budgets count it, and their estimated heap usage in bytes. */
export interface Totals {
  jobs: number
  size: number
  heap: number
}

export type Ids = Omit<Totals, 'jobs'>

export const NEW_HEAD: Head = { lastId: 0, meta: new Map(), begun: 0, windowEnd: 0, completed: null, failed: null }

export const inOrder = (one: BullJob, other: BullJob): number => one.rank - other.rank || one.place - other.place
const byDate = (one: Scheduler, other: Scheduler): number =>
  one.dueAt - other.dueAt || Number(one.id > other.id) - Number(one.id < other.id)

export class BullTable {
  readonly name: string
  head: Head = NEW_HEAD
  readonly jobs: Map<string, BullJob> = new Map()
  readonly stages = Object.fromEntries(STAGES.map((stage) => [stage, new SortedBlocks(inOrder)])) as Readonly<
    Record<Stage, SortedBlocks<BullJob>>
  >
  /** Active jobs whose locks have expired. */
  readonly unlocked: SortedBlocks<BullJob> = new SortedBlocks(inOrder)
  /** Children, by parent id. */
  readonly families: Map<string, Family> = new Map()
  readonly clients: Set<Client> = new Set()
  /** Clients with spare capacity, longest-waiting first. */
  readonly free: SortedBlocks<Client> = new SortedBlocks((one, other) => one.turn - other.turn)
  readonly schedulers: Map<string, Scheduler> = new Map()
  readonly schedulersByDate: SortedBlocks<Scheduler> = new SortedBlocks(byDate)
  readonly keys: Map<string, Key> = new Map()
  /** The unfinished and failed jobs. `size` and `heap` also include schedulers, deduplication keys and metrics. */
  readonly unevictable: Totals = { jobs: 0, size: 0, heap: 0 }
  /** The completed jobs with generated ids. */
  readonly completedWithoutOwnId: SortedBlocks<BullJob> = new SortedBlocks(inOrder)
  /** The completed jobs with their own ids that have more than those to lose. */
  readonly completedWithData: SortedBlocks<BullJob> = new SortedBlocks(inOrder)
  /** The part of the completed jobs that is never evicted from state version 7: the ids that callers chose. */
  readonly ids: Ids = { size: 0, heap: 0 }
  completedSize = 0
  /** `completedSize` without `ids`. */
  evictableSize = 0
  failedHeap = 0
  /** Whether the table is in `Store.touched`. */
  isTouched = false

  constructor(name: string) {
    this.name = name
  }

  get isPaused(): boolean {
    return this.head.meta.has('paused')
  }

  get isMaxed(): boolean {
    const limit = this.head.meta.get('concurrency')
    return limit !== undefined && this.stages.active.size >= Number(limit)
  }

  /** The next job to start, ignoring the rate limit. */
  get next(): BullJob | undefined {
    const job = this.stages.wait.first ?? this.stages.prioritized.first
    return job === undefined || this.isPaused || this.isMaxed ? undefined : job
  }

  /** Whether the table holds no state and can be dropped. */
  get isEmpty(): boolean {
    const { lastId, meta, windowEnd } = this.head
    const hasRecords = this.jobs.size > 0 || this.clients.size > 0 || this.schedulers.size > 0 || this.keys.size > 0
    return !hasRecords && lastId === 0 && meta.size === 0 && windowEnd === 0
  }

  /** Returns how many jobs may start per window: the queue's limit if set, otherwise the worker's. 0 means no limit. */
  jobsPerWindow(workerLimit: number): number {
    return Number(this.head.meta.get('max') ?? workerLimit) || 0
  }

  /** Returns the time until a job may start under the limit `max`, in ms. */
  limitedMs(max: number, logTime: number): number {
    const { begun, windowEnd } = this.head
    return max > 0 && begun >= max ? Math.max(0, windowEnd - logTime) : 0
  }

  /** Returns whether the job is a scheduler's latest, without which the scheduler would stop. */
  isScheduled({ id, scheduler }: BullJob): boolean {
    return scheduler !== null && this.schedulers.get(scheduler[0])?.jobId === id
  }
}
