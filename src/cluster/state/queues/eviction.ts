// Removes finished jobs that are past their retention time or exceed a limit. Every removal is reported in a `pressure`
// event, except the routine expiry of successful jobs. From state version 7, a queue loses its jobs with generated ids
// first. Its other jobs then lose everything but their ids, which stay in use until they expire.
import type { BudgetName } from '../budgets.js'
import { BUDGETS_VERSION } from '../versions.js'
import type { StateEmitter } from '../events.js'
import type { PartContext } from '../part.js'
import { type Job, withIdOnly } from './job.js'
import type { Jobs } from './jobs.js'
import { keepsIds, QUEUE_LIMITS, RETENTION_MS } from './limits.js'
import type { QueueBudget, QueuePressure } from './queue-budget.js'
import type { QueueTable } from './queue-table.js'

/** A job to remove, and the budget that requires its removal. The budget is null if the job has simply expired. */
type Victim = readonly [job: Job, budget: BudgetName | null]

interface Contents {
  readonly tables: ReadonlyMap<string, QueueTable>
  readonly jobs: Jobs
  readonly budget: QueueBudget
  readonly remove: (job: Job) => void
}

export class Eviction {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #contents: Contents

  constructor(queueEvent: StateEmitter['queueEvent'], contents: Contents) {
    this.#queueEvent = queueEvent
    this.#contents = contents
  }

  /**
   * Removes expired or over-budget finished jobs, up to a fixed number per log entry. Later entries remove the rest.
   */
  takeDue(context: PartContext): void {
    const victims: Victim[] = []
    while (victims.length < QUEUE_LIMITS.dueAtOnce) {
      const over = context.version < BUDGETS_VERSION ? this.#overFixedLimit() : this.#overBudget(context)
      const victim = over ?? this.#expired(Math.floor(context.timestamp))
      if (victim === null) break
      if (over === null) this.#contents.remove(victim[0])
      else this.#evict(victim[0], context)
      victims.push(victim)
    }
    this.#report(victims)
  }

  /** Evicts done jobs until the state fits in memory, or until as many bytes are freed as the command just added. */
  makeSpace(addedBytes: number, context: PartContext): void {
    if (context.version < BUDGETS_VERSION || addedBytes <= 0 || context.fitsInMemory(0)) return
    const victims: Victim[] = []
    const { done } = this.#contents.budget
    const enough = done.heapBytes - addedBytes
    while (done.heapBytes > enough && !context.fitsInMemory(0)) {
      const victim = this.#overBudget(context)
      if (victim === null) break
      this.#evict(victim[0], context)
      victims.push(victim)
    }
    this.#report(victims)
  }

  /**
   * Empties the oldest queues that have only evictable jobs, so that all the named queues can exist. Evicts nothing if
   * there are too few such queues.
   */
  makeSpaceForQueues(names: ReadonlySet<string>, version: number): void {
    const { tables, remove } = this.#contents
    const excess = tables.size + [...names].filter((name) => !tables.has(name)).length - QUEUE_LIMITS.queues
    const unused = [...tables.values()].filter((table) => table.isEvictable(version) && !names.has(table.name))
    if (unused.length < excess) return
    const jobs = unused.slice(0, excess).flatMap((table) => [...table.jobs.values()])
    for (const job of jobs) remove(job)
    this.#report(jobs.map((job) => [job, 'queues']))
  }

  #evict(job: Job, { version }: PartContext): void {
    const { tables, jobs, remove } = this.#contents
    if (job.eviction === 'whole' || !keepsIds(version)) remove(job)
    else jobs.load(tables.get(job.queue) as QueueTable, withIdOnly(job))
  }

  #overBudget(context: PartContext): Victim | null {
    const next = this.#contents.budget.nextEviction(context)
    if (next === null) return null
    const preferred = keepsIds(context.version) ? next.table.doneWithoutOwnId.first : undefined
    const job = preferred ?? this.#contents.jobs.done.firstOf(next.table.name)
    return job === undefined ? null : [job, next.budget]
  }

  /**
   * Returns the job to evict under the rule before state version 4, where done and failed jobs share one size limit.
   * The job comes from whichever of the two groups takes more bytes.
   */
  #overFixedLimit(): Victim | null {
    const { jobs, budget } = this.#contents
    if (budget.done.bytes + jobs.failedBytes <= QUEUE_LIMITS.endedBytes) return null
    const job = (budget.done.bytes >= jobs.failedBytes ? jobs.done : jobs.failed).first
    return job === undefined ? null : [job, job.state === 'done' ? 'doneJobs' : 'jobs']
  }

  #expired(now: number): Victim | null {
    const done = this.#contents.jobs.done.first
    const evicted = this.#contents.jobs.evicted.first
    const failed = this.#contents.jobs.failed.first
    if (evicted !== undefined && evicted.at + RETENTION_MS.done <= now) return [evicted, null]
    if (done !== undefined && done.at + RETENTION_MS.done <= now) return [done, null]
    return failed !== undefined && failed.at + RETENTION_MS.failed <= now ? [failed, null] : null
  }

  #report(victims: readonly Victim[]): void {
    if (victims[0] === undefined) return
    const [{ queue: owner }, exceeded] = victims[0]
    // Fast path for the common case with a full budget: all evicted jobs are from one queue, so one event reports them.
    if (exceeded !== null && victims.every((victim) => victim[0].queue === owner && victim[1] === exceeded)) {
      return this.#queueEvent('pressure', { budget: exceeded, action: 'evicted', count: victims.length, owner })
    }
    const counts = new Map<string, { readonly owner: string; readonly budget: BudgetName | null; count: number }>()
    for (const [{ queue, state }, budget] of victims) {
      if (budget === null && state === 'done') continue
      const key = `${budget}/${queue}`
      const entry = counts.get(key) ?? { owner: queue, budget, count: 0 }
      entry.count += 1
      counts.set(key, entry)
    }
    for (const { owner, budget, count } of counts.values()) {
      const pressure: QueuePressure = { budget: budget ?? 'jobs', action: 'evicted', count, owner }
      this.#queueEvent('pressure', { ...pressure, ...(budget === null && { isExpired: true }) })
    }
  }
}
