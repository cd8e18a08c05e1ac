// The state of `cluster.once` jobs, which run once per key: which process claimed each job, until when the claim lasts,
// and the outcome. After a job has stopped running, its claim expires on the replicated clock, at the end of the
// duration that the caller gave. Expiry requires no action, so the leader appends no log entry for it.
import { type BudgetUsage, countUsage } from './budgets.js'
import { BUDGETS_VERSION } from './versions.js'
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { PartContext, Incarnation, StatePart } from './part.js'

export type OnceCommand =
  /**
   * Claims a `once` job. `ticket` identifies the claim, and is a number that the process has never used before. `by` is
   * the process's id.
   */
  | {
      readonly type: 'claim'
      readonly key: string
      readonly ticket: number
      readonly by: string
      readonly forMs: number
    }
  /** Reports that a claimed job's task has ended; `isDone` is false if it failed. */
  | { readonly type: 'finish'; readonly key: string; readonly ticket: number; readonly isDone: boolean }
  /** Reports that the task never started, so other processes may claim the job. */
  | { readonly type: 'withdraw'; readonly key: string; readonly ticket: number }

export type OnceAnswer =
  | { readonly type: 'claimed'; readonly token: number }
  | { readonly type: 'taken' | 'noted' }
  | { readonly type: 'full'; readonly limit?: 'memory' }

/** `broken`: the process ended while running the job, or after claiming it but before starting it. */
type OnceOutcome = 'running' | 'done' | 'failed' | 'broken'

export interface OnceJob {
  readonly key: string
  readonly process: Incarnation
  readonly ticket: number
  readonly by: string
  readonly token: number
  /** When the job was claimed and when the claim expires, on the replicated clock. */
  readonly claimedAt: number
  readonly until: number
  readonly outcome: OnceOutcome
}

const MAX_ONCE_JOBS = 100_000
/** Measured memory of a `once` job, in bytes, excluding its key. */
const JOB_BYTES = 300
/**
 * How many stored jobs each new claim checks, evicting those that have expired. The larger number applies when the job
 * limit has been reached.
 */
const SWEPT = 2
const SWEPT_WHEN_FULL = 64

export class OnceJobs implements StatePart<OnceCommand, OnceAnswer> {
  /** Jobs by key. A job moves to the end when it has been checked for expiry. */
  readonly #jobs = new Map<string, OnceJob>()
  /** Keys of the running jobs, by process. */
  readonly #running = new Map<Incarnation, Set<string>>()
  readonly #fingerprint = new Fingerprint()
  readonly #queueEvent: StateEmitter['queueEvent']
  #heapBytes = 0

  constructor(queueEvent: StateEmitter['queueEvent']) {
    this.#queueEvent = queueEvent
  }

  /** Returns the job with this key, even if its claim has expired. */
  get(key: string): OnceJob | undefined {
    return this.#jobs.get(key)
  }

  get digest(): string {
    return `${this.#jobs.size}/${this.#fingerprint.text}`
  }

  get heapBytes(): number {
    return this.#heapBytes
  }

  usage(): readonly BudgetUsage[] {
    return [countUsage('once', { items: this.#jobs.size, maxItems: MAX_ONCE_JOBS })]
  }

  apply(command: OnceCommand, process: Incarnation, context: PartContext): OnceAnswer {
    if (command.type === 'claim') return this.#claim(command, process, context)
    const job = this.#jobs.get(command.key)
    // Ignore the command if the claim is no longer this caller's: it may have expired, and another process may have
    // claimed the key.
    if (job?.process !== process || job.ticket !== command.ticket) return { type: 'noted' }
    if (command.type === 'withdraw') {
      this.#delete(job)
      this.#queueEvent('withdrawn', job.key, job.token)
    } else this.#put({ ...job, outcome: command.isDone ? 'done' : 'failed' })
    return { type: 'noted' }
  }

  processEnded(process: Incarnation): void {
    for (const key of [...(this.#running.get(process) ?? [])]) {
      const job = this.#jobs.get(key)
      if (job !== undefined) this.#put({ ...job, outcome: 'broken' })
    }
  }

  nextDue(): null {
    return null
  }

  save(): readonly OnceJob[] {
    return [...this.#jobs.values()]
  }

  load(record: object): void {
    this.#put(record as OnceJob)
  }

  #claim(
    { key, ticket, by, forMs }: Extract<OnceCommand, { readonly type: 'claim' }>,
    process: Incarnation,
    context: PartContext,
  ): OnceAnswer {
    const { timestamp } = context
    this.#sweep(SWEPT, timestamp)
    const before = this.#jobs.get(key)
    // The same process and ticket mean that this is a retry of a claim whose result was lost, so return the same
    // result.
    if (before?.process === process && before.ticket === ticket) return { type: 'claimed', token: before.token }
    // The claim on a running job never expires, because the replicated clock may have jumped forward. The job stops
    // running only when its process reports an outcome or ends.
    const isTaken = before?.outcome === 'running' || (before !== undefined && timestamp < before.until)
    if (isTaken) return { type: 'taken' }
    if (before !== undefined) this.#delete(before)
    if (this.#limitOf(key, context) !== null) this.#sweep(SWEPT_WHEN_FULL, timestamp)
    const budget = this.#limitOf(key, context)
    if (budget !== null) {
      this.#queueEvent('pressure', { budget, action: 'refused', count: 1, owner: '' })
      return budget === 'memory' ? { type: 'full', limit: budget } : { type: 'full' }
    }
    const times = { claimedAt: timestamp, until: timestamp + forMs }
    const token = context.nextToken()
    this.#put({ key, process, ticket, by, token, ...times, outcome: 'running' })
    return { type: 'claimed', token }
  }

  #limitOf(key: string, context: PartContext): 'once' | 'memory' | null {
    if (this.#jobs.size >= MAX_ONCE_JOBS) return 'once'
    return context.version >= BUDGETS_VERSION && !context.fitsInMemory(heapBytesOf(key)) ? 'memory' : null
  }

  #sweep(count: number, timestamp: number): void {
    for (let left = Math.min(count, this.#jobs.size); left > 0; left--) {
      const [first] = this.#jobs.values()
      if (first === undefined) return
      this.#jobs.delete(first.key)
      this.#jobs.set(first.key, first)
      if (first.until <= timestamp && first.outcome !== 'running') this.#delete(first)
    }
  }

  #put(job: OnceJob): void {
    const before = this.#jobs.get(job.key)
    if (before !== undefined) this.#mark('remove', before)
    this.#mark('add', job)
    this.#jobs.set(job.key, job)
    if (job.outcome !== 'running') this.#stopped(job)
    else {
      const running = this.#running.get(job.process)
      if (running === undefined) this.#running.set(job.process, new Set([job.key]))
      else running.add(job.key)
    }
  }

  #delete(job: OnceJob): void {
    this.#mark('remove', job)
    this.#jobs.delete(job.key)
    this.#stopped(job)
  }

  #stopped({ process, key }: OnceJob): void {
    const running = this.#running.get(process)
    running?.delete(key)
    if (running?.size === 0) this.#running.delete(process)
  }

  #mark(change: 'add' | 'remove', { key, token, outcome, until }: OnceJob): void {
    this.#fingerprint[change](key, token, outcome, until)
    this.#heapBytes += (change === 'add' ? 1 : -1) * heapBytesOf(key)
  }
}

function heapBytesOf(key: string): number {
  return JOB_BYTES + 2 * key.length
}
