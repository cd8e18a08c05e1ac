// One queue of BullMQ: its jobs in the order of each stage, its clients, schedulers and keys, and its queue-wide
// settings.
import type { Incarnation } from '../part.js'
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { type ClientPlan, type EndStage, type JobName, type Stage, STAGES } from './commands.js'
import type { BullJob } from './job.js'

export interface Client extends ClientPlan {
  readonly table: BullTable
  readonly process: Incarnation
  /** It is given jobs while it has fewer. */
  room: number
  /** When it came, or was last given a job. */
  turn: number
  /** It is only kept until its runs have ended. */
  isClosed: boolean
  /** The ids of its jobs, by the numbers of their runs. */
  readonly runs: Map<number, string>
}

export interface Scheduler extends JobName {
  readonly name: string
  readonly data: string
  readonly shown: string
  /** 0: the dates come from the workers, which know the pattern and the time zone. */
  readonly everyMs: number
  readonly offsetMs: number | null
  /** Of its latest job. */
  readonly jobId: string
  readonly dueAt: number
  /** Its jobs so far. */
  readonly count: number
}

/** A deduplication key. */
export interface Key {
  readonly queue: string
  readonly key: string
  readonly jobId: string
  /** Log time at which it ends; 0: with its job. */
  readonly until: number
  readonly number: number
  /** Added when the job that holds the key has finished. */
  readonly next: BullJob | null
}

export const KINDS = ['unprocessed', 'processed', 'ignored', 'failed'] as const
export type Kind = (typeof KINDS)[number]

export interface Child extends JobName {
  /** Its result, or why it failed. */
  readonly value: string
}

/** The children of one job, by their keys, in the order in which they took on that kind. */
export type Family = Readonly<Record<Kind, Map<string, Child>>>

interface Metrics {
  readonly count: number
  /** The date and the count at the last point. */
  readonly lastAt: number
  readonly lastCount: number
  /** Jobs in each minute, the latest first. */
  readonly points: readonly number[]
}

/** Replaced and never changed. */
export interface Head extends Readonly<Record<EndStage, Metrics | null>> {
  readonly lastId: number
  readonly meta: ReadonlyMap<string, string>
  /** The jobs that have begun in the window of the rate limit, and the log time at which it ends. */
  readonly begun: number
  readonly windowEnd: number
}

export const NEW_HEAD: Head = { lastId: 0, meta: new Map(), begun: 0, windowEnd: 0, completed: null, failed: null }

const inOrder = (one: BullJob, other: BullJob): number => one.rank - other.rank || one.place - other.place
const byDate = (one: Scheduler, other: Scheduler): number =>
  one.dueAt - other.dueAt || Number(one.id > other.id) - Number(one.id < other.id)

export class BullTable {
  readonly name: string
  head: Head = NEW_HEAD
  readonly jobs: Map<string, BullJob> = new Map()
  readonly stages = Object.fromEntries(STAGES.map((stage) => [stage, new SortedBlocks(inOrder)])) as Readonly<
    Record<Stage, SortedBlocks<BullJob>>
  >
  /** Active jobs without a lock. */
  readonly unlocked: SortedBlocks<BullJob> = new SortedBlocks(inOrder)
  /** By the id of the parent. */
  readonly families: Map<string, Family> = new Map()
  readonly clients: Set<Client> = new Set()
  /** Those with room for a job. The one that has waited longest is first. */
  readonly free: SortedBlocks<Client> = new SortedBlocks((one, other) => one.turn - other.turn)
  readonly schedulers: Map<string, Scheduler> = new Map()
  readonly schedulersByDate: SortedBlocks<Scheduler> = new SortedBlocks(byDate)
  readonly keys: Map<string, Key> = new Map()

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

  /** The job that begins next, unless a rate limit holds it back. */
  get next(): BullJob | undefined {
    const job = this.stages.wait.first ?? this.stages.prioritized.first
    return job === undefined || this.isPaused || this.isMaxed ? undefined : job
  }

  /** Nothing would be lost by dropping it. */
  get isEmpty(): boolean {
    const { lastId, meta, windowEnd } = this.head
    return (
      this.jobs.size + this.clients.size + this.schedulers.size + this.keys.size + lastId + meta.size + windowEnd === 0
    )
  }

  /** The jobs that may begin in a window: the limit of the queue, or else that of the worker. 0 for no limit. */
  maxOr(own: number): number {
    return Number(this.head.meta.get('max') ?? own) || 0
  }

  /** For how long no job may begin under that limit, ms. */
  limitedMs(max: number, logTime: number): number {
    const { begun, windowEnd } = this.head
    return max > 0 && begun >= max ? Math.max(0, windowEnd - logTime) : 0
  }

  /** Whether it is the latest job of a scheduler, which would end without it. */
  isScheduled({ id, scheduler }: BullJob): boolean {
    return scheduler !== null && this.schedulers.get(scheduler[0])?.jobId === id
  }
}
