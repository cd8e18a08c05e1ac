// A job of BullMQ. A record is replaced and never changed, so that a snapshot may keep it.
import type { Incarnation } from '../part.js'
import type { JobName, NewJob, Parent, Stage } from './commands.js'

export interface BullRun {
  readonly number: number
  readonly process: Incarnation
  readonly client: number
  /** False once its process has said that nobody renewed the lock. */
  readonly isLocked: boolean
}

export interface BullJob extends JobName {
  readonly name: string
  readonly data: string
  readonly opts: string
  readonly timestamp: number
  readonly delay: number
  readonly priority: number
  readonly isLifo: boolean
  readonly parent: Parent | null
  /** Its deduplication key. */
  readonly key: string | null
  /** The scheduler that made it, and the delay that it was given then. */
  readonly scheduler: readonly [id: string, delay: number] | null
  readonly stage: Stage
  /** Orders its stage: the priority, or the date at which it is due, began to wait for children, or finished. */
  readonly rank: number
  /** Orders jobs of one rank. New with each move, and negative for one that went to the front. */
  readonly place: number
  /** Counts its changes, for the digest. */
  readonly revision: number
  /** Only while it is active. */
  readonly run: BullRun | null
  readonly attemptsMade: number
  readonly attemptsStarted: number
  readonly stalls: number
  /** Its last run ended with its process: the next worker reports the stall. */
  readonly isOrphan: boolean
  readonly processedOn: number | null
  readonly processedBy: string
  /** These are empty for none. */
  readonly progress: string
  readonly result: string
  readonly failedReason: string
  readonly stacktrace: string
  /** The next worker fails it with this reason, and doesn't run it. */
  readonly doom: string
  readonly logs: readonly string[]
  readonly logSize: number
  /** Of what it knows of its children. */
  readonly familySize: number
}

const NO_LOGS: readonly string[] = []

/** It has no place yet. */
export function newJob(given: NewJob, id: string): BullJob {
  const { queue, name, data, opts, timestamp, delay = 0, priority = 0, isLifo = false, parent } = given
  // biome-ignore format: one line for what was given, then what becomes of it
  return {
    queue, id, name, data, opts, timestamp, delay, priority, isLifo,
    parent: parentOf(parent), key: given.deduplication?.id ?? null, scheduler: null,
    stage: 'wait', rank: 0, place: 0, revision: 0, run: null, attemptsMade: 0, attemptsStarted: 0, stalls: 0, isOrphan: false,
    processedOn: null, processedBy: '', progress: '', result: '', failedReason: '', stacktrace: '', doom: '',
    logs: NO_LOGS, logSize: 0, familySize: 0,
  }
}

/** A copy, so that nothing is stored that isn't counted. */
export function parentOf(parent: Parent | undefined): Parent | null {
  return parent === undefined ? null : { queue: parent.queue, id: parent.id, onFailure: parent.onFailure }
}

/** The key by which BullMQ identifies a job across all queues. */
export function keyOf({ queue, id }: JobName): string {
  return `${queue}:${id}`
}

export function hasEnded({ stage }: BullJob): boolean {
  return stage === 'completed' || stage === 'failed'
}

/** The fields of the event that reports how it finished. */
export function endFieldsOf({ stage, result, failedReason }: BullJob): readonly string[] {
  return [...(stage === 'completed' ? ['returnvalue', result] : ['failedReason', failedReason]), 'prev', 'active']
}

/** What it counts towards a bound. */
export function sizeOf(job: BullJob): number {
  const { id, name, data, opts, parent, key, scheduler, progress, result, failedReason, stacktrace } = job
  const given = id.length + name.length + data.length + opts.length + (key?.length ?? 0) + (scheduler?.[0].length ?? 0)
  const notes = progress.length + result.length + failedReason.length + stacktrace.length + job.doom.length
  const family = job.familySize + (parent === null ? 0 : parent.queue.length + parent.id.length)
  return given + notes + family + job.logSize + job.processedBy.length
}
