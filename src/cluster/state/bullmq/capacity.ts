// Decides what the BullMQ queues may still store, and evicts finished jobs. From state version 4, failed jobs count
// toward the same limits as unfinished jobs, and only completed jobs are evicted. From state version 7, a queue loses
// its jobs with generated ids first. Its other jobs then lose everything but their ids.
import { MEMORY_RESERVE, QUEUE_RESERVE } from '../queues/limits.js'
import { fitsWithReserve, staysInReserve } from '../queues/reserve.js'
import { type BullLimit, RESULT_NOT_STORED } from './commands.js'
import { eventBudgetOf } from './event-log.js'
import { heapOfText } from './heap.js'
import type { BullJob } from './job.js'
import { BULL_LIMITS } from './limits.js'
import { hasOwnId } from './own-ids.js'
import type { Store } from './store.js'

/** The jobs, size and memory that a command would add to one BullMQ queue. */
export interface Growth {
  readonly queue: string
  readonly jobs?: number
  /** The added size, in characters. */
  readonly size: number
  /** The added heap, in bytes. Defaults to two bytes per character of `size`. */
  readonly heap?: number
}

/** In a full queue, a scheduler's job is postponed if failed jobs take at least this fraction of the queue's memory. */
const FAILED_SHARE = 1 / 16

/** Returns the limit that this growth of one or more queues would exceed, or null. */
export function limitOf(store: Store, ...growths: readonly Growth[]): BullLimit | null {
  const sum = { jobs: 0, size: 0, heap: 0 }
  for (const { jobs = 0, size, heap = 2 * size } of growths) {
    sum.jobs += jobs
    sum.size += size
    sum.heap += heap
  }
  if (!store.hasBudgets) {
    if (sum.jobs > 0 && store.open.jobs + sum.jobs > BULL_LIMITS.openJobs) return 'openJobs'
    return sum.size > 0 && store.open.size + sum.size > BULL_LIMITS.openSize ? 'openSize' : null
  }
  const { limits } = store
  for (const { queue, jobs = 0, size, heap = 2 * size } of growths) {
    const table = store.tables.get(queue)
    const unevictable = table?.unevictable ?? { jobs: 0, size: 0, heap: 0 }
    if (jobs > 0 && !fits(store, 'jobs', { own: unevictable.jobs + jobs, more: sum.jobs }, limits.jobs)) return 'jobs'
    if (size > 0 && !fits(store, 'size', { own: unevictable.size + size, more: sum.size }, limits.jobBytes)) {
      return 'jobBytes'
    }
    const kept = unevictable.heap + (store.keepsIds ? (table?.ids.heap ?? 0) : 0)
    if (heap > 0 && !fitsInMemory(store, sum.heap + reservedMemory(store, kept))) return 'memory'
  }
  return null
}

/** Returns the limit that this growth would exceed, like `limitOf`, and also reports the refusal. */
export function admit(store: Store, ...growths: readonly Growth[]): BullLimit | null {
  const limit = limitOf(store, ...growths)
  if (limit !== null) for (const { queue, jobs } of growths) store.losses.add(queue, 'writes', limit, jobs || 1)
  return limit
}

/** Returns whether the ids of completed jobs leave a queue space for another job with its own id. */
export function hasSpaceForId({ tables, ids, limits }: Store, queue: string): boolean {
  const own = tables.get(queue)?.ids.size ?? 0
  const largest = (): number => tables.values().reduce((most, table) => Math.max(most, table.ids.size), 0)
  return fitsWithReserve({ total: ids.size, more: 0, own, largest }, limits.doneJobBytes)
}

/**
 * Returns the limit that storing a running job's progress or log would exceed, or null. Running jobs may exceed a limit
 * by half of the reserve that is kept for small queues, because a full queue can drain only if its jobs can run.
 */
export function limitOfRunning(store: Store, growth: Growth): BullLimit | null {
  const limit = limitOf(store, growth)
  if (limit === null || !store.hasBudgets) return limit
  const { size, heap = 2 * size } = growth
  if (limit !== 'memory' && store.unevictable.size + size > store.limits.jobBytes * (1 + QUEUE_RESERVE / 2)) {
    return limit
  }
  return fitsInHalfOfReserve(store, heap) ? null : 'memory'
}

/** Returns the limit that a parent would exceed by storing this result or failure reason of a child, or null. */
export function limitOfResult(store: Store, value: string): BullLimit | null {
  if (!store.hasBudgets) return store.open.size + value.length > BULL_LIMITS.openSizeWithResults ? 'openSize' : null
  // Always accept a result that is at most as long as the placeholder that would be stored instead.
  if (value.length <= RESULT_NOT_STORED.length) return null
  if (store.unevictable.size + value.length > 2 * store.limits.jobBytes) return 'jobBytes'
  return fitsInHalfOfReserve(store, 2 * value.length) ? null : 'memory'
}

/** Returns how much a queue grows when the stored string `before` is replaced by `after`. */
export function growthOf(
  queue: string,
  { before, after }: { readonly before: string; readonly after: string },
): Growth {
  return { queue, size: after.length - before.length, heap: heapOfText(after) - heapOfText(before) }
}

/**
 * Returns the limit that prevents a scheduler's job from starting, or null. Schedulers add jobs even to full queues, so
 * without this check a scheduler whose jobs always fail would exhaust the memory.
 */
export function limitOfSchedulers(store: Store, queue: string): BullLimit | null {
  const table = store.tables.get(queue)
  if (!store.hasBudgets || table === undefined || table.failedHeap <= table.unevictable.heap * FAILED_SHARE) return null
  return limitOf(store, { queue, jobs: 1, size: 1 })
}

/**
 * Evicts up to `count` finished jobs while they exceed their budget. Unlike an explicit removal, eviction doesn't
 * affect a job's parent.
 */
export function evictFinished(store: Store, count: number): void {
  for (let left = count; left > 0; left--) {
    const limit = store.hasBudgets ? limitOfCompleted(store) : 'doneJobBytes'
    const job = limit === null ? undefined : nextToEvict(store)
    if (limit === null || job === undefined) return
    if (store.keepsIds && hasOwnId(job)) store.reduceToId(job)
    else store.remove(job)
    if (job.stage === 'failed') store.losses.add(job.queue, 'failedJobs', 'jobBytes')
    else store.losses.add(job.queue, 'completedJobs', limit)
  }
}

function limitOfCompleted(store: Store): 'doneJobBytes' | 'memory' | null {
  const { completed, limits } = store
  if (completed.jobs.size === 0) return null
  if (completed.size > limits.doneJobBytes && !isInReserve(store)) return 'doneJobBytes'
  return store.fitsInMemory(reservedMemory(store, store.unevictable.heap + completed.heap)) ? null : 'memory'
}

function isInReserve({ keepsIds, completed, ids, byEvictableSize, limits }: Store): boolean {
  const own = (): number => byEvictableSize.largest?.completedSize ?? 0
  return keepsIds && staysInReserve({ evictable: completed.size - ids.size, own }, limits.doneJobBytes)
}

function nextToEvict(store: Store): BullJob | undefined {
  const { completed, failed } = store
  if (store.keepsIds) {
    const table = store.byEvictableSize.largest
    return table?.completedWithoutOwnId.first ?? table?.completedWithData.first
  }
  if (store.hasBudgets) return store.byCompletedSize.largest?.stages.completed.first
  if (completed.size + failed.size <= BULL_LIMITS.endedSize) return undefined
  // Evict from the completed or the failed jobs, whichever have the larger total size, so that a flood of one kind
  // doesn't push out the other.
  return (completed.size >= failed.size ? completed : failed).jobs.first
}

/**
 * Returns whether a queue may grow under the `limit` on the number or size of jobs. `own` is what this queue would hold
 * after the command, and `more` is what the command adds across all queues.
 */
function fits(
  store: Store,
  unit: 'jobs' | 'size',
  { own, more }: { own: number; more: number },
  limit: number,
): boolean {
  const largest = (): number => {
    let most = 0
    for (const { unevictable } of store.tables.values()) most = Math.max(most, unevictable[unit])
    return most
  }
  return fitsWithReserve({ total: store.unevictable[unit], more, own, largest }, limit)
}

/**
 * Returns how much memory a queue that uses `heap` bytes must leave free: for other queues and data, and for the events
 * that processing its jobs will add.
 */
function reservedMemory({ limits: { memoryBytes }, eventHeap }: Store, heap: number): number {
  return Math.min(heap, Math.floor(memoryBytes * MEMORY_RESERVE) + eventBudgetOf(memoryBytes) - eventHeap)
}

function fitsInHalfOfReserve(store: Store, heap: number): boolean {
  return fitsInMemory(store, heap + Math.floor(reservedMemory(store, store.unevictable.heap) / 2))
}

/**
 * Returns whether this many additional bytes fit in memory. What can be evicted counts as free, because that happens
 * after the current log entry's commands.
 */
function fitsInMemory(store: Store, bytes: number): boolean {
  return store.fitsInMemory(bytes - store.completed.heap + (store.keepsIds ? store.ids.heap : 0))
}
