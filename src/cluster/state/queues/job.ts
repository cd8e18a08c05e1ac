// The record of a queue job, and its transitions when a run ends. Records are replaced rather than mutated, so
// snapshots and watchers can hold on to them. Data, result and progress are opaque bytes here.
import { type KeptBytes, keptBytes } from '../stored-value.js'
import type { Incarnation } from '../part.js'
import type { AddCommand, JobTemplate, RunEnd } from './commands.js'
import {
  DEFAULT_ATTEMPTS,
  DEFAULT_RETRY_MS,
  keepsIds,
  LONGEST_RETRY_MS,
  QUEUE_LIMITS,
  RETRY_GROWTH,
  SHORT_ERROR_BYTES,
} from './limits.js'

const DUE_TIME = /@\d+$/

export type JobStage = 'waiting' | 'delayed' | 'running' | 'done' | 'failed'

/**
 * What eviction leaves of a done job. `whole`: its id was generated, so nothing remains. `keepsId`: the caller chose
 * the id, which remains. `idOnly`: the job has been evicted, and this record only keeps its id in use.
 */
export type EvictionKind = 'whole' | 'keepsId' | 'idOnly'

export interface Run {
  readonly process: Incarnation
  readonly worker: number
  readonly token: number
  /** The last reported progress; empty if there is none. */
  readonly progress: KeptBytes
  /**
   * Set when the run has been cancelled. `replaced` means that a new job with the same id was added afterwards, so the
   * enclosing job record already describes the new job.
   */
  readonly recall: 'cancelled' | 'replaced' | null
  /**
   * Set if the job has stalled before and its new process hasn't yet confirmed starting it. If that process dies before
   * confirming, no stall is counted. Otherwise, when several processes die together, the job would collect a stall from
   * each dead worker that it is passed to.
   */
  readonly isPending?: true
}

export interface Job {
  readonly queue: string
  readonly id: string
  /** A unique number that distinguishes this job from other jobs that had, or will have, the same id. */
  readonly number: number
  readonly data: KeptBytes
  readonly attempts: number
  readonly retryMs: number
  /** Time limit for one run of the job, in ms; 0 for no limit. */
  readonly timeoutMs: number
  readonly priority: number
  /** Empty if the job has no group. */
  readonly group: string
  /** The deduplication key; empty if the job has none. */
  readonly key: string
  readonly eviction: EvictionKind
  /** When the job was added, on the replicated clock, in ms since the epoch. */
  readonly addedAt: number
  readonly state: JobStage
  /**
   * Tie-breaker between otherwise equal jobs. It is kept while the job runs, so a returned job goes back to the front.
   */
  readonly place: number
  /** When a delayed job is due, or when a finished job ended, on the replicated clock. */
  readonly at: number
  readonly failures: number
  readonly stalls: number
  /** The current run; null unless the job is running. */
  readonly run: Run | null
  /** The encoded return value; empty if there is none. */
  readonly result: KeptBytes
  /** The error of the last failed run. For a done job, the reason why its result wasn't stored. */
  readonly error: { readonly message: string; readonly stack: string } | null
}

/** A point in time: the replicated clock in whole ms, and a strictly increasing sequence number. */
export interface Moment {
  readonly now: number
  readonly number: number
}

/**
 * Strings up to this length, such as ids, are scanned with a loop, which is faster for them than a regular expression.
 */
const SHORT_TEXT = 16
const LOW_DIGITS = 5
const LOW_HALF: number = 36 ** LOW_DIGITS

/** Generates the id of a job that was added without one. */
export function idOf(number: number): string {
  // Convert the number to text in two halves, because V8 is twenty times slower at stringifying numbers above 2^31.
  const high = Math.floor(number / LOW_HALF)
  const low = (number - high * LOW_HALF).toString(36)
  return high === 0 ? low : high.toString(36) + low.padStart(LOW_DIGITS, '0')
}

/** Returns whether an id has the form that a schedule gives to its jobs. */
export function isIdOfRun(id: string): boolean {
  return id.includes('@') && DUE_TIME.test(id)
}

export function evictionOf(
  { id, isScheduled }: AddCommand,
  { number, version }: { readonly number: number; readonly version: number },
): EvictionKind {
  if (id === undefined) return 'whole'
  return keepsIds(version) && !isScheduled ? 'keepsId' : inferredEviction(id, number)
}

/**
 * Infers from a job's id whether the caller chose it. Snapshots before state version 7 don't record that, so a member
 * that replays the entries of those versions must infer it too.
 */
export function inferredEviction(id: string, number: number): EvictionKind {
  return isIdOfRun(id) || id === idOf(number) ? 'whole' : 'keepsId'
}

export function newJob(
  { queue, id, key, eviction }: Pick<Job, 'queue' | 'id' | 'key' | 'eviction'>,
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
    key,
    eviction,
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

/** Returns what remains of a done job with its own id after its eviction. */
export function withIdOnly(job: Job): Job {
  return Object.assign(copyOf(job), { eviction: 'idOnly', data: '', group: '', result: '', error: null } as const)
}

/** Returns the job's record after it was assigned to a worker. */
export function withRun(job: Job, run: Run): Job {
  const next = copyOf(job)
  next.state = 'running'
  next.run = run
  return next
}

/**
 * Copies a job field by field. This is a hot path, and V8 is several times slower at spreading an object with large
 * numbers.
 */
function copyOf(job: Job): { -readonly [Field in keyof Job]: Job[Field] } {
  // biome-ignore format: one line for the job's options, and one for its current state
  const {
    queue, id, number, data, attempts, retryMs, timeoutMs, priority, group, key, eviction, addedAt,
    state, place, at, failures, stalls, run, result, error,
  } = job
  // biome-ignore format: one line for the job's options, and one for its current state
  return {
    queue, id, number, data, attempts, retryMs, timeoutMs, priority, group, key, eviction, addedAt,
    state, place, at, failures, stalls, run, result, error,
  }
}

/** Returns the job's record after its run has ended, or null if the job was cancelled. */
export function afterRun(job: Job, end: RunEnd, { now, number }: Moment): Job | null {
  const recall = job.run?.recall
  if (recall === 'cancelled') return null
  if (recall === 'replaced') return { ...job, run: null, state: job.at > now ? 'delayed' : 'waiting' }
  if (end.how === 'returned') return { ...job, run: null, state: 'waiting' }
  if (end.how === 'done') {
    const done = copyOf(job)
    done.state = 'done'
    done.place = number
    done.at = now
    done.run = null
    done.result = end.result === undefined ? '' : keptBytes(end.result)
    done.error = null
    return done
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
  return { ...failed, state: 'delayed', at: now + backoffOf(job) }
}

/**
 * Returns the retry backoff. It multiplies repeatedly, because engines may round a power differently. An initial delay
 * above the maximum is left unchanged.
 */
function backoffOf({ retryMs, failures }: Job): number {
  let pauseMs = retryMs
  for (let left = failures; left > 0 && pauseMs > 0 && pauseMs < LONGEST_RETRY_MS; left--) {
    pauseMs = Math.min(LONGEST_RETRY_MS, pauseMs * RETRY_GROWTH)
  }
  return pauseMs
}

/**
 * Returns the job with its error message truncated and its stack dropped, so that the error fits the job's reserved
 * memory.
 */
export function withShortError(job: Job): Job {
  if (job.error === null) return job
  const { message } = job.error
  const length = SHORT_ERROR_BYTES / bytesPerCharacter(message)
  if (message.length <= length) return { ...job, error: { message, stack: '' } }
  // Don't split a surrogate pair. Joining copies the characters, whereas a slice would keep the whole message alive.
  const start = message.slice(0, length - 3).replace(/[\ud800-\udbff]$/, '')
  return { ...job, error: { message: [start, '...'].join(''), stack: '' } }
}

/** Returns the bytes that V8 may use for each character of this text. */
export function bytesPerCharacter(text: string): 1 | 2 {
  if (text.length > SHORT_TEXT) return /[\u0080-\uffff]/.test(text) ? 2 : 1
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 0x7f) return 2
  return 1
}

/** Returns whether the job still occupies its id. A failed or cancelled job doesn't. */
export function occupiesId(job: Job | undefined): job is Job & { readonly state: Exclude<JobStage, 'failed'> } {
  return job !== undefined && job.state !== 'failed' && job.run?.recall !== 'cancelled'
}

/**
 * Returns the job's size for the byte limits. Progress is excluded, because the number of running jobs is already
 * bounded.
 */
export function sizeOf({ id, data, group, key, result, error }: Job): number {
  const errorSize = error ? error.message.length + error.stack.length : 0
  return id.length + data.length + group.length + key.length + result.length + errorSize
}
