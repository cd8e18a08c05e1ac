// The commands that the BullMQ backend sends to the state, and their results. Job data, options, return values and
// progress are opaque JSON here. No result contains a job, because every node retains results until they are
// acknowledged.

export const STAGES = ['wait', 'prioritized', 'delayed', 'waiting-children', 'active', 'completed', 'failed'] as const
export type Stage = (typeof STAGES)[number]
export type EndStage = 'completed' | 'failed'

export interface JobName {
  readonly queue: string
  readonly id: string
}

/** How a child's failure affects its parent. */
export const ON_FAILURE = ['waits', 'fails', 'continues', 'ignores', 'forgets'] as const

export interface Parent extends JobName {
  readonly onFailure: (typeof ON_FAILURE)[number]
}

export interface Deduplication {
  readonly id: string
  /** Lifetime of the deduplication key, in ms; 0 means until its job finishes. */
  readonly ttlMs: number
  readonly extends: boolean
  readonly replaces: boolean
  readonly reschedules: boolean
  readonly keepsLast: boolean
}

/** The job fields derived from its options. An omitted field means 0 or false. */
export interface Template {
  readonly opts: string
  readonly priority?: number | undefined
  readonly isLifo?: boolean | undefined
}

export interface NewJob extends Template {
  readonly queue: string
  /** If omitted, the queue's next sequence number is used. */
  readonly id?: string | undefined
  readonly name: string
  readonly data: string
  readonly timestamp: number
  readonly delay?: number | undefined
  readonly parent?: Parent | undefined
  readonly hasChildren?: boolean | undefined
  readonly deduplication?: Deduplication | undefined
}

/**
 * The settings of a client: a worker, an event reader, or anything else that fetches jobs. `client` is a number that is
 * unique within the process.
 */
export interface ClientPlan {
  readonly client: number
  /** The name shown in BullMQ's client list. */
  readonly name: string
  readonly workerName: string
  readonly maxStalls: number
  /** Rate limit: the number of jobs that may start per window (0 for no limit), and the window's length. */
  readonly max: number
  readonly durationMs: number
}

/** Fields common to the commands that end a run. */
export interface OfRun {
  readonly id: string
  /**
   * Number of the job run whose lock the caller holds. 0 if the caller holds no lock; omitted to end the run whichever
   * worker holds the lock.
   */
  readonly run?: number | undefined
  /** The client that fetches its next job in the same log entry. */
  readonly next?: number | undefined
  /** If true, the worker that ran this job is assigned no more jobs until it next asks for one. */
  readonly rests?: boolean | undefined
  readonly failedReason?: string | undefined
  readonly stacktrace?: string | undefined
}

export interface Finish extends OfRun {
  readonly type: 'finish'
  readonly stage: EndStage
  /** The job's return value, or its failure reason. */
  readonly value: string
  readonly attempts: number
  /**
   * Retention of the queue's finished jobs: maximum count, maximum age, and how many expired jobs to remove at a time.
   * If omitted, all are kept.
   */
  readonly keepCount?: number | undefined
  readonly keepMs?: number | undefined
  readonly keepLimit?: number | undefined
  /** Number of one-minute metrics data points to keep. */
  readonly points?: number | undefined
}

export interface Schedule extends Template {
  readonly type: 'schedule'
  readonly id: string
  readonly name: string
  readonly data: string
  /** The scheduler's display-only fields, as JSON. */
  readonly shown: string
  /** The scheduler's repeat interval in ms, or 0 if the caller has computed the next due time (`dueAt`) itself. */
  readonly everyMs: number
  readonly dueAt: number
  readonly offsetMs: number
  readonly startAt: number
}

/** Adds a job scheduler's next job. Sent when the scheduler's previous job, whose id is `after`, has started. */
export interface Repeat extends Template {
  readonly type: 'repeat'
  readonly id: string
  readonly after: string
  readonly dueAt: number
}

export type Fields = readonly (readonly [name: string, value: string])[]

export type BullRequest =
  /** Adds all the jobs, or none if they exceed a limit. Each job names its own queue. */
  | { readonly type: 'add'; readonly jobs: readonly NewJob[] }
  /**
   * Like `add`, for jobs that were uploaded in parts under these keys (see `staged-jobs.ts`). Requires state version 4.
   */
  | { readonly type: 'addStaged'; readonly keys: readonly string[] }
  | ({ readonly type: 'open' } & ClientPlan)
  /**
   * Requests jobs. With `room` (the client's capacity), the client is assigned jobs whenever it has fewer than `room`
   * of them. Without `room`, it fetches one job.
   */
  | { readonly type: 'take'; readonly client: number; readonly room?: number | undefined }
  /** Stops assigning jobs to the client, and returns the jobs of these runs, which never started, to the queue. */
  | { readonly type: 'rest'; readonly client: number; readonly runs: readonly number[]; readonly closes: boolean }
  | Finish
  | ({ readonly type: 'delay'; readonly delay: number; readonly isAttempt: boolean } & OfRun)
  | ({ readonly type: 'retry'; readonly isLifo: boolean } & OfRun)
  | ({ readonly type: 'return' } & OfRun)
  | ({ readonly type: 'await'; readonly child?: string | undefined } & OfRun)
  /** Reports that this run's lock expired without being renewed. */
  | { readonly type: 'unlock'; readonly id: string; readonly run: number }
  /** Moves active jobs whose locks have expired back to waiting. */
  | { readonly type: 'recover'; readonly maxStalls: number }
  | { readonly type: 'data' | 'progress'; readonly id: string; readonly value: string }
  /** Appends `row`, if given, to the job's log and then trims the log to `keep` rows. */
  | { readonly type: 'log'; readonly id: string; readonly row?: string | undefined; readonly keep: number }
  | { readonly type: 'postpone'; readonly id: string; readonly delay: number }
  | { readonly type: 'prioritize'; readonly id: string; readonly priority: number; readonly isLifo: boolean }
  /** Moves a delayed or finished job back to waiting. */
  | {
      readonly type: 'revive'
      readonly id: string
      readonly stage: EndStage | 'delayed'
      readonly resetsMade: boolean
      readonly resetsStarted: boolean
    }
  | { readonly type: 'reviveAll'; readonly stage: EndStage | 'delayed'; readonly until: number }
  | { readonly type: 'remove'; readonly id: string; readonly withChildren: boolean }
  /** `prune` removes the job's unprocessed children; `detach` removes the job from its parent. */
  | { readonly type: 'prune'; readonly id: string }
  | { readonly type: 'detach'; readonly id: string }
  /**
   * Removes the listed jobs. A job is kept if it has moved since the caller selected it, that is, if its position no
   * longer matches `places`.
   */
  | { readonly type: 'drop'; readonly ids: readonly string[]; readonly places: readonly number[] }
  | { readonly type: 'obliterate'; readonly isForced: boolean }
  /** Removes a deduplication key; with `id`, only if that job holds it. */
  | { readonly type: 'free'; readonly key: string; readonly id?: string | undefined }
  | Schedule
  | Repeat
  | { readonly type: 'unschedule'; readonly id: string }
  | { readonly type: 'meta'; readonly set: Fields; readonly unset: readonly string[] }
  | { readonly type: 'pause'; readonly isPaused: boolean }
  /** Prevents jobs from starting for `forMs`. A value of 0 ends the rate-limit window. */
  | { readonly type: 'limit'; readonly forMs: number }
  | { readonly type: 'publish'; readonly fields: Fields }
  | { readonly type: 'trim'; readonly keep: number }

/** `now` is the caller's wall-clock time, which BullMQ uses for delays and job timestamps. */
export type BullCommand = BullRequest & { readonly queue: string; readonly now: number }
export type Asked<Type extends BullRequest['type']> = BullCommand & { readonly type: Type }

export type Refusal =
  | 'noJob'
  | 'noLock'
  | 'otherLock'
  | 'otherStage'
  | 'openChildren'
  | 'failedChildren'
  | 'noParent'
  | 'otherParent'
  | 'ofScheduler'
  | 'idTaken'
  | 'slotsTaken'
  | 'notPaused'
  | 'hasActive'
  | 'noClient'
  | 'evicted'
  | BullLimit

/**
 * A limit that a BullMQ command can exceed. From state version 4, `jobs`, `jobBytes` and `memory` replace `openJobs`
 * and `openSize`. `ids` means that the ids of completed jobs fill `doneJobBytes`.
 */
export type BullLimit = 'queues' | 'clients' | 'schedulers' | 'openJobs' | 'openSize' | 'metaSize' | BullBudget
export type BullBudget = 'jobs' | 'jobBytes' | 'memory' | 'ids'

/**
 * Placeholder for a return value that couldn't be stored. It parses as JSON null, but its leading space distinguishes
 * it from a job that really returned null.
 */
export const RESULT_NOT_STORED = ' null'

export interface Refused {
  readonly refused: Refusal
}

/** The result of `add` for one job: its id, or null if that is the id that the caller supplied. */
export type AddedId = string | null | Refused

/**
 * Result types by command type. All other commands return a number: a count, or 1 for success. Commands that fetch a
 * job return the remaining rate-limit delay, in ms.
 */
export interface Outcomes {
  readonly add: readonly AddedId[]
  readonly addStaged: readonly AddedId[]
  readonly recover: readonly string[]
  /** Indexes into `ids` of the jobs that were not removed. */
  readonly drop: readonly number[]
  readonly schedule: readonly [id: string, delay: number]
  readonly repeat: string | null
}

export type Outcome = Outcomes[keyof Outcomes] | number | Refused
export interface BullAnswer {
  readonly type: 'bullmq'
  readonly outcome: Outcome
}

export function isRefused(outcome: unknown): outcome is Refused {
  return typeof outcome === 'object' && outcome !== null && 'refused' in outcome
}
