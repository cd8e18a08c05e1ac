// What the backend for BullMQ asks of the state, and the answers it gets. Data, options, results and progress are JSON
// that nothing here reads. No answer holds a job, because every node keeps answers until they are acknowledged.

export const STAGES = ['wait', 'prioritized', 'delayed', 'waiting-children', 'active', 'completed', 'failed'] as const
export type Stage = (typeof STAGES)[number]
export type EndStage = 'completed' | 'failed'

export interface JobName {
  readonly queue: string
  readonly id: string
}

/** What the failure of a child does to its parent. */
export const ON_FAILURE = ['waits', 'fails', 'continues', 'ignores', 'forgets'] as const

export interface Parent extends JobName {
  readonly onFailure: (typeof ON_FAILURE)[number]
}

export interface Deduplication {
  readonly id: string
  /** 0: until the job has finished. */
  readonly ttlMs: number
  readonly extends: boolean
  readonly replaces: boolean
  readonly reschedules: boolean
  readonly keepsLast: boolean
}

/** What a job takes from its options. Left out means 0 or false. */
export interface Template {
  readonly opts: string
  readonly priority?: number | undefined
  readonly isLifo?: boolean | undefined
}

export interface NewJob extends Template {
  readonly queue: string
  /** Left out: the next number of the queue. */
  readonly id?: string | undefined
  readonly name: string
  readonly data: string
  readonly timestamp: number
  readonly delay?: number | undefined
  readonly parent?: Parent | undefined
  readonly hasChildren?: boolean | undefined
  readonly deduplication?: Deduplication | undefined
}

/** A worker, a reader of events, or whatever else takes a job. `client` is a number that the process gives to no other. */
export interface ClientPlan {
  readonly client: number
  /** The name under which BullMQ lists it. */
  readonly name: string
  readonly workerName: string
  readonly maxStalls: number
  /** The jobs that may begin in a window, and its length. 0 for no limit. */
  readonly max: number
  readonly durationMs: number
}

/** Ends a run. */
export interface OfRun {
  readonly id: string
  /** 0: the caller has no lock. Omitted: matches any holder. */
  readonly run?: number | undefined
  /** The client that takes the next job in this entry. */
  readonly next?: number | undefined
  /** The worker of this run is given no more jobs until it asks. */
  readonly rests?: boolean | undefined
  readonly failedReason?: string | undefined
  readonly stacktrace?: string | undefined
}

export interface Finish extends OfRun {
  readonly type: 'finish'
  readonly stage: EndStage
  /** The result, or the reason. */
  readonly value: string
  readonly attempts: number
  /** Which finished jobs of the queue stay, and how many go at once for their age. Left out: all stay. */
  readonly keepCount?: number | undefined
  readonly keepMs?: number | undefined
  readonly keepLimit?: number | undefined
  /** Minutes of metrics. */
  readonly points?: number | undefined
}

export interface Schedule extends Template {
  readonly type: 'schedule'
  readonly id: string
  readonly name: string
  readonly data: string
  /** What is only shown again, as JSON. */
  readonly shown: string
  /** 0: the caller has computed `dueAt`. */
  readonly everyMs: number
  readonly dueAt: number
  readonly offsetMs: number
  readonly startAt: number
}

/** The job `after` of a scheduler has begun. */
export interface Repeat extends Template {
  readonly type: 'repeat'
  readonly id: string
  readonly after: string
  readonly dueAt: number
}

export type Fields = readonly (readonly [name: string, value: string])[]

export type BullRequest =
  /** All of them, or none if they don't fit. Each names its own queue. */
  | { readonly type: 'add'; readonly jobs: readonly NewJob[] }
  | ({ readonly type: 'open' } & ClientPlan)
  /** With `room` the client is given jobs from now on whenever it has fewer. Without, it takes one. */
  | { readonly type: 'take'; readonly client: number; readonly room?: number | undefined }
  /** It is given no more jobs, and returns those of these runs, which never began. */
  | { readonly type: 'rest'; readonly client: number; readonly runs: readonly number[]; readonly closes: boolean }
  | Finish
  | ({ readonly type: 'delay'; readonly delay: number; readonly isAttempt: boolean } & OfRun)
  | ({ readonly type: 'retry'; readonly isLifo: boolean } & OfRun)
  | ({ readonly type: 'return' } & OfRun)
  | ({ readonly type: 'await'; readonly child?: string | undefined } & OfRun)
  /** Nobody renewed the lock of this run. */
  | { readonly type: 'unlock'; readonly id: string; readonly run: number }
  /** Jobs without a lock wait again. */
  | { readonly type: 'recover'; readonly maxStalls: number }
  | { readonly type: 'data' | 'progress'; readonly id: string; readonly value: string }
  /** Adds the row, if there is one, and then keeps this many rows. */
  | { readonly type: 'log'; readonly id: string; readonly row?: string | undefined; readonly keep: number }
  | { readonly type: 'postpone'; readonly id: string; readonly delay: number }
  | { readonly type: 'prioritize'; readonly id: string; readonly priority: number; readonly isLifo: boolean }
  /** A job that is delayed or has finished waits again. */
  | {
      readonly type: 'revive'
      readonly id: string
      readonly stage: EndStage | 'delayed'
      readonly resetsMade: boolean
      readonly resetsStarted: boolean
    }
  | { readonly type: 'reviveAll'; readonly stage: EndStage | 'delayed'; readonly until: number }
  | { readonly type: 'remove'; readonly id: string; readonly withChildren: boolean }
  /** `prune` removes the children that are open, `detach` takes the job from its parent. */
  | { readonly type: 'prune' | 'detach'; readonly id: string }
  /** Removes the jobs that the caller has chosen, if they are still at these positions. */
  | { readonly type: 'drop'; readonly ids: readonly string[]; readonly places: readonly number[] }
  | { readonly type: 'obliterate'; readonly isForced: boolean }
  /** Ends a deduplication key: with `id`, only if that job has it. */
  | { readonly type: 'free'; readonly key: string; readonly id?: string | undefined }
  | Schedule
  | Repeat
  | { readonly type: 'unschedule'; readonly id: string }
  | { readonly type: 'meta'; readonly set: Fields; readonly unset: readonly string[] }
  | { readonly type: 'pause'; readonly isPaused: boolean }
  /** No job begins for that time. 0 ends the window. */
  | { readonly type: 'limit'; readonly forMs: number }
  | { readonly type: 'publish'; readonly fields: Fields }
  | { readonly type: 'trim'; readonly keep: number }

/** `now` is the caller's time, from which BullMQ counts delays and stamps jobs. */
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
  | FullBull

export type FullBull = 'queues' | 'clients' | 'schedulers' | 'openJobs' | 'openSize' | 'metaSize'

export interface Refused {
  readonly refused: Refusal
}

/** From `add`, for each job: its id, or null if that is the one which was given. */
export type AddedId = string | null | Refused

/** By the type of the command. All others answer with a number: a count, or 1 for yes. Those that take a job say for how many ms none may begin. */
export interface Outcomes {
  readonly add: readonly AddedId[]
  readonly recover: readonly string[]
  /** The positions in `ids` of those that stay. */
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
