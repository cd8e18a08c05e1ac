// The state of `cluster.once` jobs, which run once per key: which process claimed each job, until when the claim lasts,
// and the outcome. After a job has stopped running, its claim expires on the replicated clock, at the end of the
// duration that the caller gave. Expiry requires no action, so the leader appends no log entry for it. An expired job
// stays readable until a later claim or a shortage of space evicts it.
import { type BudgetUsage, countUsage } from './budgets.js'
import { BUDGETS_VERSION, RECLAIM_VERSION } from './versions.js'
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { PartContext, Incarnation, StatePart } from './part.js'
import { SortedBlocks } from './queues/sorted-blocks.js'
import { isInternalName, RESERVE } from './reserved.js'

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
      /** Marks a claim of the library's own, which may use the reserve. Ignored before state version 5. */
      readonly isReserved?: true
    }
  /** Reports that a claimed job's task has ended; `isDone` is false if it failed. */
  | { readonly type: 'finish'; readonly key: string; readonly ticket: number; readonly isDone: boolean }
  /** Reports that the task never started, so other processes may claim the job. */
  | { readonly type: 'withdraw'; readonly key: string; readonly ticket: number }
  /**
   * Deletes up to `REMOVED_PER_STEP` jobs that have stopped running, whose keys begin with `prefix`, and that were claimed
   * at least `olderThanMs` ago. Requires state version 5.
   */
  | { readonly type: 'delete'; readonly prefix: string; readonly olderThanMs: number }

export type OnceAnswer =
  | { readonly type: 'claimed'; readonly token: number }
  | { readonly type: 'taken' | 'noted' }
  | Deleted
  | { readonly type: 'full'; readonly limit?: 'memory' }

/** The answer to a `delete` command. */
export interface Deleted {
  readonly type: 'deleted'
  readonly count: number
  readonly hasMore: boolean
}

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
  readonly isReserved?: true
}

type Claim = Extract<OnceCommand, { readonly type: 'claim' }>

/** All nodes must enforce this limit identically, so changing it needs a new state version. */
export const ONCE_LIMITS: { readonly keys: number } = { keys: 100_000 }
/** Measured memory of a `once` job, in bytes, excluding its key. */
const JOB_BYTES = 300
/**
 * How many stored jobs each new claim checks, evicting those that have expired. Before state version 5, the larger number
 * applies when the job limit has been reached.
 */
const SWEPT = 2
const SWEPT_WHEN_FULL = 64
/**
 * Maximum number of jobs that one log entry evicts or one command deletes, so that the node isn't blocked. That frees
 * more memory than the largest map value needs.
 */
const REMOVED_PER_STEP = 10_000
/**
 * Expired jobs are evicted once this fraction of the keys or of the memory is in use, so that they cause neither a refusal
 * nor a warning that a budget is nearly full.
 */
const SCARCE_RATIO = 0.5
/** They are also evicted while less memory than this is free, because one write may need more than half of a low limit. */
const MIN_SPARE_BYTES = 4 * 1024 * 1024

export class OnceJobs implements StatePart<OnceCommand, OnceAnswer> {
  /** Jobs by key. Before state version 5, a job moves to the end when it has been checked for expiry. */
  readonly #jobs = new Map<string, OnceJob>()
  /** The jobs that have stopped running, in order of expiry. */
  readonly #ended = new SortedBlocks<OnceJob>((one, other) => one.until - other.until || compareKeys(one, other))
  /** Keys of the running jobs, by process. */
  readonly #running = new Map<Incarnation, Set<string>>()
  readonly #fingerprint = new Fingerprint()
  readonly #queueEvent: StateEmitter['queueEvent']
  #heapBytes = 0
  #reserved = 0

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
    return [countUsage('once', { items: this.#jobs.size, maxItems: ONCE_LIMITS.keys })]
  }

  apply(command: OnceCommand, process: Incarnation, context: PartContext): OnceAnswer {
    if (command.type === 'claim') return this.#claim(command, process, context)
    if (command.type === 'delete') return this.#deleteAll(command, context)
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

  takeDue(context: PartContext): void {
    if (context.version < RECLAIM_VERSION) return
    let left = REMOVED_PER_STEP
    this.#evictExpired(context, () => left-- > 0 && this.#isScarce(context))
  }

  save(): readonly OnceJob[] {
    return [...this.#jobs.values()]
  }

  load(record: object): void {
    this.#put(record as OnceJob)
  }

  #claim(claim: Claim, process: Incarnation, context: PartContext): OnceAnswer {
    const { key, ticket, by, forMs } = claim
    const { timestamp } = context
    const reclaims = context.version >= RECLAIM_VERSION
    let left = SWEPT
    if (reclaims) this.#evictExpired(context, () => left-- > 0)
    else this.#sweep(SWEPT, timestamp)
    const before = this.#jobs.get(key)
    // The same process and ticket mean that this is a retry of a claim whose result was lost, so return the same
    // result.
    if (before?.process === process && before.ticket === ticket) return { type: 'claimed', token: before.token }
    // The claim on a running job never expires, because the replicated clock may have jumped forward. The job stops
    // running only when its process reports an outcome or ends.
    const isTaken = before?.outcome === 'running' || (before !== undefined && timestamp < before.until)
    if (isTaken) return { type: 'taken' }
    if (before !== undefined) this.#delete(before)
    const isFull = (): boolean => this.#limitOf(key, context) !== null
    if (reclaims) this.#evictExpired(context, isFull)
    else if (isFull()) this.#sweep(SWEPT_WHEN_FULL, timestamp)
    const isReserved = reclaims && claim.isReserved === true
    // A request for a newer state version always passes. There is only one for each version.
    const isExempt = (isReserved && this.#reserved < RESERVE.items) || (reclaims && isInternalName(key))
    const budget = isExempt ? null : this.#limitOf(key, context)
    if (budget !== null) {
      this.#queueEvent('pressure', { budget, action: 'refused', count: 1, owner: '' })
      return budget === 'memory' ? { type: 'full', limit: budget } : { type: 'full' }
    }
    const times = { claimedAt: timestamp, until: timestamp + forMs }
    const token = context.nextToken()
    this.#put({ key, process, ticket, by, token, ...times, outcome: 'running', ...(isReserved && { isReserved }) })
    return { type: 'claimed', token }
  }

  #limitOf(key: string, context: PartContext): 'once' | 'memory' | null {
    if (this.#jobs.size >= ONCE_LIMITS.keys) return 'once'
    return context.version >= BUDGETS_VERSION && !context.fitsInMemory(heapBytesOf(key)) ? 'memory' : null
  }

  #isScarce(context: PartContext): boolean {
    const spareBytes = Math.max(MIN_SPARE_BYTES, context.limits.memoryBytes * (1 - SCARCE_RATIO))
    return this.#jobs.size > ONCE_LIMITS.keys * SCARCE_RATIO || !context.fitsInMemory(spareBytes)
  }

  /** Evicts expired jobs, earliest expiry first, for as long as `isWanted` returns true. */
  #evictExpired({ timestamp }: PartContext, isWanted: () => boolean): void {
    for (
      let job = this.#ended.first;
      job !== undefined && job.until <= timestamp && isWanted();
      job = this.#ended.first
    ) {
      this.#delete(job)
    }
  }

  #deleteAll(
    { prefix, olderThanMs }: Extract<OnceCommand, { readonly type: 'delete' }>,
    context: PartContext,
  ): OnceAnswer {
    let count = 0
    for (const job of this.#jobs.values()) {
      const { key, token, outcome, claimedAt } = job
      if (outcome === 'running' || claimedAt + olderThanMs > context.timestamp) continue
      if (!key.startsWith(prefix) || isInternalName(key)) continue
      if (count === REMOVED_PER_STEP) return { type: 'deleted', count, hasMore: true }
      this.#delete(job)
      this.#queueEvent('withdrawn', key, token)
      count += 1
    }
    return { type: 'deleted', count, hasMore: false }
  }

  /** Evicts by the rule before state version 5, which checks the jobs in rotation and so can miss the expired ones. */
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

  #mark(change: 'add' | 'remove', job: OnceJob): void {
    const { key, token, outcome, until, isReserved } = job
    const sign = change === 'add' ? 1 : -1
    this.#fingerprint[change](key, token, isReserved ? `reserved ${outcome}` : outcome, until)
    this.#heapBytes += sign * heapBytesOf(key)
    if (isReserved) this.#reserved += sign
    if (outcome !== 'running') this.#ended[change === 'add' ? 'add' : 'delete'](job)
  }
}

function compareKeys(one: OnceJob, other: OnceJob): number {
  return Number(one.key > other.key) - Number(one.key < other.key)
}

function heapBytesOf(key: string): number {
  return JOB_BYTES + 2 * key.length
}
