// What processes ask of the queues, and the answers they get. No answer holds the data of a job, because every node
// keeps answers until they are acknowledged: a process reads the job from its own state.

/** What a job is made of. Left out means the default. */
export interface JobTemplate {
  readonly data: Uint8Array
  readonly attempts?: number | undefined
  readonly retryMs?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly priority?: number | undefined
  readonly group?: string | undefined
}

export interface AddCommand extends JobTemplate {
  readonly type: 'add'
  readonly queue: string
  readonly id?: string | undefined
  readonly inMs?: number | undefined
}

/** A worker says how many jobs it runs at a time; 0 when it stops. `worker` is a number that the process gives to no other. */
export interface RoomCommand {
  readonly type: 'room'
  readonly queue: string
  readonly worker: number
  readonly room: number
  /** They apply to the whole queue from now on, unless `room` is 0. */
  readonly atOnceInAll?: number | undefined
  readonly atOncePerGroup?: number | undefined
}

/** Names a run. It does nothing if the token isn't the job's, so it may come late or twice. */
interface OfRun {
  readonly queue: string
  readonly id: string
  readonly token: number
}

/** How a run ended. */
export type RunEnd =
  | { readonly how: 'done'; readonly result?: Uint8Array | undefined }
  /** `isFinal`: regardless of remaining attempts. */
  | { readonly how: 'failed'; readonly error?: string; readonly stack?: string; readonly isFinal?: boolean }
  /** Its worker stopped, and the job is not to blame. */
  | { readonly how: 'returned' }
  /** Its process lost touch with the cluster, perhaps because of the job. */
  | { readonly how: 'stalled' }

type FinishCommand = { readonly type: 'finish' } & OfRun & RunEnd

export interface ScheduleCommand extends JobTemplate {
  readonly type: 'schedule'
  readonly queue: string
  readonly name: string
  /** Left out: the process that proposes this knows the rule, and is asked for each date. */
  readonly everyMs?: number | undefined
}

export type QueueCommand =
  | AddCommand
  | RoomCommand
  | FinishCommand
  /** Also says that a pending run begins. */
  | ({ readonly type: 'progress'; readonly progress: Uint8Array } & OfRun)
  | { readonly type: 'cancel' | 'retry'; readonly queue: string; readonly id: string }
  | { readonly type: 'pause'; readonly queue: string; readonly isPaused: boolean }
  | ScheduleCommand
  /** `knows`: a new life of a process that knows the rule, which changes nothing else. */
  | { readonly type: 'unschedule' | 'knows'; readonly queue: string; readonly name: string }
  /** Answers the question of that number with the date of the next run; left out when there is none. */
  | {
      readonly type: 'date'
      readonly queue: string
      readonly name: string
      readonly question: number
      readonly dueAt?: number | undefined
    }

export type FullQueues = 'queues' | 'schedules' | 'openJobs' | 'openBytes'

export interface Added {
  readonly type: 'added'
  readonly id: string
  readonly number: number
  readonly isNew: boolean
}

export type QueueAnswer =
  | Added
  | { readonly type: 'room'; readonly room: number }
  /** Whether the command has changed anything. */
  | { readonly type: 'yes' | 'no' }
  | { readonly type: 'full'; readonly limit: FullQueues }
