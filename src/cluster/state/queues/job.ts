// A job of a queue, and what becomes of it when a run ends. A record is replaced and never changed, so that a snapshot and a watcher may
// keep it. Data, result and progress stay bytes: nothing here reads them.
import { type KeptBytes, keptBytes } from '../stored-value.js'
import type { Incarnation } from '../part.js'
import type { JobTemplate, RunEnd } from './commands.js'
import { DEFAULT_ATTEMPTS, DEFAULT_RETRY_MS, LONGEST_RETRY_MS, QUEUE_LIMITS, RETRY_GROWTH } from './limits.js'

export type JobStage = 'waiting' | 'delayed' | 'running' | 'done' | 'failed'

export interface Run {
  readonly process: Incarnation
  readonly worker: number
  readonly token: number
  /** Empty for none. */
  readonly progress: KeptBytes
  /** The run is to stop. `replaced`: the job was added again after that, and the record is that of the new one. */
  readonly recall: 'cancelled' | 'replaced' | null
  /**
   * The job has stalled before, and this process hasn't said yet that it begins. Until then its end is not counted: where several
   * processes die together, the job goes from one dead worker to the next.
   */
  readonly isPending?: true
}

export interface Job {
  readonly queue: string
  readonly id: string
  /** Distinguishes it from earlier and later jobs of its id. */
  readonly number: number
  readonly data: KeptBytes
  readonly attempts: number
  readonly retryMs: number
  /** 0 for none. */
  readonly timeoutMs: number
  readonly priority: number
  /** Empty for none. */
  readonly group: string
  /** Log time, ms since 1970. */
  readonly addedAt: number
  readonly state: JobStage
  /** Orders jobs that are otherwise equal. It stays while the job runs: one that comes back is at the front again. */
  readonly place: number
  /** Log time at which a delayed job is due, or at which the job ended. */
  readonly at: number
  readonly failures: number
  readonly stalls: number
  /** Only while it runs. */
  readonly run: Run | null
  /** Empty for none. */
  readonly result: KeptBytes
  /** Of the last run that failed. */
  readonly error: { readonly message: string; readonly stack: string } | null
}

/** When something happens: log time in whole ms, and a number that is greater than all before it. */
export interface Moment {
  readonly now: number
  readonly number: number
}

const LOW_DIGITS = 5
const LOW_HALF: number = 36 ** LOW_DIGITS

/** For a job that was added without one. */
export function idOf(number: number): string {
  // In two halves: V8 converts a number above 2^31 twenty times more slowly.
  const high = Math.floor(number / LOW_HALF)
  const low = (number - high * LOW_HALF).toString(36)
  return high === 0 ? low : high.toString(36) + low.padStart(LOW_DIGITS, '0')
}

export function newJob(
  { queue, id }: Pick<Job, 'queue' | 'id'>,
  given: JobTemplate & { readonly inMs?: number | undefined },
  { now, number }: Moment,
): Job {
  const { inMs = 0, attempts = DEFAULT_ATTEMPTS, retryMs = DEFAULT_RETRY_MS } = given
  return {
    queue,
    id,
    number,
    data: keptBytes(given.data),
    attempts,
    retryMs,
    timeoutMs: given.timeoutMs ?? 0,
    priority: given.priority ?? 0,
    group: given.group ?? '',
    addedAt: now,
    state: inMs > 0 ? 'delayed' : 'waiting',
    place: number,
    at: inMs > 0 ? now + inMs : 0,
    failures: 0,
    stalls: 0,
    run: null,
    result: '',
    error: null,
  }
}

/** The job after its run; null if it was cancelled. */
export function afterRun(job: Job, end: RunEnd, { now, number }: Moment): Job | null {
  const recall = job.run?.recall
  if (recall === 'cancelled') return null
  if (recall === 'replaced') return { ...job, run: null, state: job.at > now ? 'delayed' : 'waiting' }
  if (end.how === 'returned') return { ...job, run: null, state: 'waiting' }
  if (end.how === 'done') {
    const result = end.result === undefined ? '' : keptBytes(end.result)
    return { ...job, run: null, state: 'done', place: number, at: now, result, error: null }
  }
  if (end.how === 'stalled') {
    const stalls = job.stalls + 1
    if (stalls < QUEUE_LIMITS.stalls) return { ...job, run: null, state: 'waiting', stalls }
    const error = { message: `its process ended ${stalls} times while it ran`, stack: '' }
    return { ...job, run: null, state: 'failed', place: number, at: now, stalls, error }
  }
  const error = { message: end.error ?? '', stack: end.stack ?? '' }
  const failed = { ...job, run: null, place: number, failures: job.failures + 1, error }
  if (end.isFinal || failed.failures >= job.attempts) return { ...failed, state: 'failed', at: now }
  return { ...failed, state: 'delayed', at: now + pauseOf(job) }
}

/** By multiplying, because engines may round a power differently. A first pause above the longest stays what it is. */
function pauseOf({ retryMs, failures }: Job): number {
  let pauseMs = retryMs
  for (let left = failures; left > 0 && pauseMs > 0 && pauseMs < LONGEST_RETRY_MS; left--) {
    pauseMs = Math.min(LONGEST_RETRY_MS, pauseMs * RETRY_GROWTH)
  }
  return pauseMs
}

/** What it counts towards a bound in bytes. Progress doesn't: the number of jobs that run is bounded. */
export function sizeOf({ id, data, group, result, error }: Job): number {
  return (
    id.length + data.length + group.length + result.length + (error ? error.message.length + error.stack.length : 0)
  )
}
