// The budgets of the queues from state version 4: decides what may still be added, and which done job to evict.
// Unfinished jobs, failed jobs and schedules are never evicted to make space, so a full budget refuses new jobs and
// schedules. Small queues have a reserve: extra capacity above the job and byte limits (`reserve.ts`), and memory that
// large queues must leave free. From state version 7, the ids that callers chose aren't evicted either.
import type { BudgetPressure, StateLimits } from '../budgets.js'
import type { PartContext } from '../part.js'
import type { QueueLimit } from './commands.js'
import { keepsIds, MEMORY_RESERVE } from './limits.js'
import { type Amount, noAmount, type QueueTable } from './queue-table.js'
import { fitsWithReserve, staysInReserve } from './reserve.js'

/** The event that reports jobs which a queue evicted or refused. */
export interface QueuePressure extends BudgetPressure {
  /** Set if failed jobs were evicted because their retention time had passed, not to make space. */
  readonly isExpired?: true
  /** Set if the refused job was a run of this schedule, so that there is no caller to get an error. */
  readonly schedule?: string
}

type Budgets = Pick<PartContext, 'limits' | 'fitsInMemory' | 'version'>

/** How much a queue uses of each limit that all queues share. */
const USAGE = {
  jobs: ({ held }: QueueTable): number => held.jobs,
  jobBytes: ({ held }: QueueTable): number => held.bytes,
  memory: ({ held, ids }: QueueTable): number => held.heapBytes + ids.heapBytes,
  ids: ({ ids }: QueueTable): number => ids.bytes,
} as const

export type SharedLimit = keyof typeof USAGE

export class QueueBudget {
  readonly #tables: ReadonlyMap<string, QueueTable>
  /** The totals of the unfinished jobs, failed jobs and schedules of all queues. */
  readonly held: Amount = noAmount()
  /** The totals of the done jobs of all queues. */
  readonly done: Amount = noAmount()
  /** The part of `done` that is never evicted from state version 7: the ids that callers chose. */
  readonly ids: Amount = noAmount()

  constructor(tables: ReadonlyMap<string, QueueTable>) {
    this.#tables = tables
  }

  /** Adds an amount to a queue's totals and to those of all queues (`by` is 1), or subtracts it (-1). */
  count(table: QueueTable, kind: 'held' | 'done', amount: Amount, by: 1 | -1): void {
    addTo(kind === 'held' ? table.held : table.done, amount, by)
    addTo(kind === 'held' ? this.held : this.done, amount, by)
  }

  countId(table: QueueTable, amount: Amount, by: 1 | -1): void {
    addTo(table.ids, amount, by)
    addTo(this.ids, amount, by)
  }

  /** Returns whether the ids of done jobs leave a queue space for another job with its own id. */
  hasSpaceForId(queue: string, { limits }: Budgets): boolean {
    const own = this.#tables.get(queue)?.ids.bytes ?? 0
    const largest = (): number => this.largestHolder('ids')?.ids.bytes ?? 0
    return fitsWithReserve({ total: this.ids.bytes, more: 0, own, largest }, limits.doneJobBytes)
  }

  /**
   * Returns the limit that keeps a queue from growing, or null if it may grow.
   * @param growth - what the log entry adds to this queue (`own`), and what it adds in total (`all`)
   */
  limitOf(queue: string, growth: { readonly own: Amount; readonly all: Amount }, budgets: Budgets): QueueLimit | null {
    const { own, all } = growth
    const { limits, version } = budgets
    const table = this.#tables.get(queue)
    const held = table?.held ?? noAmount()
    if (own.jobs > 0 && !this.#fits('jobs', { own: held.jobs + own.jobs, more: all.jobs }, limits.jobs)) return 'jobs'
    if (own.bytes > 0 && !this.#fits('bytes', { own: held.bytes + own.bytes, more: all.bytes }, limits.jobBytes)) {
      return 'jobBytes'
    }
    if (own.heapBytes <= 0) return null
    const kept = held.heapBytes + (keepsIds(version) ? (table?.ids.heapBytes ?? 0) : 0)
    // What can be evicted counts as free memory.
    const needed = all.heapBytes + reservedMemory(kept, limits) - evictableOf(this, 'heapBytes', version)
    return budgets.fitsInMemory(needed) ? null : 'memory'
  }

  /**
   * Returns the queue that must lose a done job, and the exceeded budget; null if no eviction is needed or possible.
   */
  nextEviction(budgets: Budgets): { readonly table: QueueTable; readonly budget: 'doneJobs' | 'memory' } | null {
    const { limits, version } = budgets
    if (evictableOf(this, 'bytes', version) === 0) return null
    const isOverLimit = this.done.bytes > limits.doneJobBytes && !this.#staysInReserve(budgets)
    if (!isOverLimit && budgets.fitsInMemory(reservedMemory(this.done.heapBytes, limits))) return null
    const unit = isOverLimit ? 'bytes' : 'heapBytes'
    const table = this.#largest((each) => evictableOf(each, unit, version))
    if (table === undefined) return null
    if (isOverLimit) return { table, budget: 'doneJobs' }
    return budgets.fitsInMemory(reservedMemory(table.done.heapBytes, limits)) ? null : { table, budget: 'memory' }
  }

  /** Returns the queue that uses the most of a limit. */
  largestHolder(limit: SharedLimit): QueueTable | undefined {
    return this.#largest(USAGE[limit])
  }

  #staysInReserve({ limits, version }: Budgets): boolean {
    if (!keepsIds(version)) return false
    const own = (): number => this.#largest((each) => evictableOf(each, 'bytes', version))?.done.bytes ?? 0
    return staysInReserve({ evictable: evictableOf(this, 'bytes', version), own }, limits.doneJobBytes)
  }

  #fits(unit: 'jobs' | 'bytes', { own, more }: { own: number; more: number }, limit: number): boolean {
    const largest = (): number => this.#largest(({ held }) => held[unit])?.held[unit] ?? 0
    return fitsWithReserve({ total: this.held[unit], more, own, largest }, limit)
  }

  #largest(usageOf: (table: QueueTable) => number): QueueTable | undefined {
    let largest: QueueTable | undefined
    for (const table of this.#tables.values()) {
      const lead = largest === undefined ? 1 : usageOf(table) - usageOf(largest)
      if (lead > 0 || (lead === 0 && largest !== undefined && table.name < largest.name)) largest = table
    }
    return largest
  }
}

export function addTo(sum: Amount, { jobs, bytes, heapBytes }: Amount, by: 1 | -1 = 1): void {
  sum.jobs += by * jobs
  sum.bytes += by * bytes
  sum.heapBytes += by * heapBytes
}

/** Returns how much eviction can free, in one queue or in all. */
function evictableOf({ done, ids }: Pick<QueueTable, 'done' | 'ids'>, unit: keyof Amount, version: number): number {
  return done[unit] - (keepsIds(version) ? ids[unit] : 0)
}

/** Returns how much memory a queue that uses `heapBytes` must leave free for other queues and other data. */
function reservedMemory(heapBytes: number, { memoryBytes }: StateLimits): number {
  return Math.min(heapBytes, Math.floor(memoryBytes * MEMORY_RESERVE))
}
