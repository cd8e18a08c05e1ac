// One replicated queue: its jobs, workers and schedules, and its queue-wide settings.
import type { Incarnation } from '../part.js'
import type { JobTemplate } from './commands.js'
import type { Job, JobStage } from './job.js'
import { ReadyQueue } from './ready-queue.js'
import { SortedBlocks } from './sorted-blocks.js'

/** One call of `work` in a process. */
export interface Worker {
  readonly table: QueueTable
  readonly process: Incarnation
  readonly worker: number
  /** Jobs at a time; 0 once it has stopped. */
  room: number
  /** When it began, or was last given a job. */
  turn: number
  /** The ids of the jobs that it runs. */
  readonly jobs: Set<string>
}

/** Replaced and never changed, like a job. */
export interface Schedule {
  readonly queue: string
  readonly name: string
  readonly template: JobTemplate
  /** 0: the dates come from a process. */
  readonly everyMs: number
  /** New with each change, so that only the answer to the latest question for a date counts. */
  readonly question: number
  /** Log time after which the next run comes. */
  readonly after: number
  /** Log time of the next run; 0 while a process is asked for it. */
  readonly dueAt: number
  /** The processes that know its rule. The first one gave it last, and is asked. */
  readonly knownTo: readonly Incarnation[]
  /** The id of its last job; empty for none. */
  readonly lastJob: string
}

export class QueueTable {
  readonly name: string
  readonly jobs: Map<string, Job> = new Map()
  readonly counts: Record<JobStage, number> = { waiting: 0, delayed: 0, running: 0, done: 0, failed: 0 }
  readonly line: ReadyQueue = new ReadyQueue()
  readonly workers: Set<Worker> = new Set()
  /** Those with room for a job. The one that has waited longest is first. */
  readonly free: SortedBlocks<Worker> = new SortedBlocks((one, other) => one.turn - other.turn)
  readonly schedules: Map<string, Schedule> = new Map()
  isPaused = false
  /** 0 for no limit. */
  atOnceInAll = 0

  constructor(name: string) {
    this.name = name
  }

  /** Whether a job may begin, if there is one and a worker for it. */
  get isOpen(): boolean {
    return !this.isPaused && (this.atOnceInAll === 0 || this.counts.running < this.atOnceInAll)
  }

  /** Nothing would be lost by dropping it: a worker brings its limits along. */
  get isEmpty(): boolean {
    return this.jobs.size + this.workers.size + this.schedules.size === 0 && !this.isPaused
  }
}
