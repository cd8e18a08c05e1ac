// Decides what the BullMQ queues may still store, and evicts finished jobs. From version 4, failed jobs count as
// unfinished, and only completed jobs are evicted.
import { type BullLimit, RESULT_NOT_STORED } from './commands.js'
import { heapOfText } from './heap.js'
import type { BullJob } from './job.js'
import { BULL_LIMITS } from './limits.js'
import type { Store } from './store.js'

/** What a command would add to one queue. */
export interface Growth {
  readonly queue: string
  readonly jobs?: number
  /** In characters. */
  readonly size: number
  /** In bytes of heap. The default is two for each character. */
  readonly heap?: number
}

/** The part of each limit that is reserved for small queues, and the most that a small queue holds. */
const RESERVE = 1 / 8
const SMALL_QUEUE = 1 / 32
/** The part of the memory that completed jobs may take, and the part that they leave free for other writes. */
const COMPLETED_MEMORY = 1 / 4
const FREE_MEMORY = 1 / 8
/** A scheduler's job is postponed in a full queue if failed jobs take this part of the queue's memory. */
const FAILED_SHARE = 1 / 16

/** Returns the limit that this growth of one or more queues would exceed, or null. */
export function limitOf(store: Store, ...growths: readonly Growth[]): BullLimit | null {
  const sum = { jobs: 0, size: 0, heap: 0 }
  for (const { jobs = 0, size, heap = 2 * size } of growths) {
    sum.jobs += jobs
    sum.size += size
    sum.heap += heap
  }
  if (!store.isFourthVersion) {
    if (sum.jobs > 0 && store.open.jobs + sum.jobs > BULL_LIMITS.openJobs) return 'openJobs'
    return sum.size > 0 && store.open.size + sum.size > BULL_LIMITS.openSize ? 'openSize' : null
  }
  const { jobs, jobBytes, memoryBytes } = store.limits
  const areSmall = (measure: 'jobs' | 'size' | 'heap', limit: number): boolean =>
    growths.every((growth) => {
      const added = growth[measure] ?? (measure === 'heap' ? 2 * growth.size : 0)
      return (store.tables.get(growth.queue)?.held[measure] ?? 0) + added <= Math.ceil(limit * SMALL_QUEUE)
    })
  // Children's results may exceed `jobBytes`, and must not use up the reserve.
  const reserve = (measure: 'jobs' | 'size', limit: number): number =>
    areSmall(measure, limit) ? Math.ceil(limit * RESERVE) + (measure === 'size' ? store.familySize : 0) : 0
  if (sum.jobs > 0 && store.held.jobs + sum.jobs > jobs + reserve('jobs', jobs)) return 'jobs'
  if (sum.size > 0 && store.held.size + sum.size > jobBytes + reserve('size', jobBytes)) return 'jobBytes'
  const spare = areSmall('heap', memoryBytes) ? 0 : Math.floor(memoryBytes * RESERVE)
  return sum.heap > 0 && !fitsInMemory(store, sum.heap + spare) ? 'memory' : null
}

/** Like `limitOf`, and reports a refusal. */
export function admit(store: Store, ...growths: readonly Growth[]): BullLimit | null {
  const limit = limitOf(store, ...growths)
  if (limit !== null) for (const { queue, jobs } of growths) store.losses.add(queue, 'writes', limit, jobs || 1)
  return limit
}

/**
 * Returns the limit that a running job would exceed by storing this much. It gets half of the reserve, because the
 * queues can only be worked off if their jobs can run.
 */
export function limitOfRunning(store: Store, growth: Growth): BullLimit | null {
  const limit = limitOf(store, growth)
  if (limit === null || !store.isFourthVersion) return limit
  const { jobBytes, memoryBytes } = store.limits
  if (store.held.size + growth.size > jobBytes * (1 + RESERVE / 2)) return 'jobBytes'
  return fitsInMemory(store, (growth.heap ?? 2 * growth.size) + Math.floor((memoryBytes * RESERVE) / 2))
    ? null
    : 'memory'
}

/** Returns the limit that a parent would exceed by storing this result or failure reason of a child, or null. */
export function limitOfResult(store: Store, value: string): BullLimit | null {
  if (!store.isFourthVersion)
    return store.open.size + value.length > BULL_LIMITS.openSizeWithResults ? 'openSize' : null
  // The shortest results take no more space than their placeholder.
  if (value.length <= RESULT_NOT_STORED.length) return null
  const { jobBytes, memoryBytes } = store.limits
  if (store.held.size + value.length > 2 * jobBytes) return 'jobBytes'
  return fitsInMemory(store, 2 * value.length + Math.floor((memoryBytes * RESERVE) / 2)) ? null : 'memory'
}

/** Returns the growth of a queue in which one text replaces another. */
export function growthOf(
  queue: string,
  { before, after }: { readonly before: string; readonly after: string },
): Growth {
  return { queue, size: after.length - before.length, heap: heapOfText(after) - heapOfText(before) }
}

/**
 * Returns the limit because of which a scheduler's job must not start, or null. Schedulers add their jobs even to full
 * queues, so one whose jobs fail would otherwise fill the memory.
 */
export function limitOfSchedulers(store: Store, queue: string): BullLimit | null {
  const table = store.tables.get(queue)
  if (!store.isFourthVersion || table === undefined || table.failedHeap <= table.held.heap * FAILED_SHARE) return null
  return limitOf(store, { queue, jobs: 1, size: 1 })
}

/**
 * Evicts up to `count` finished jobs while they exceed their budget. The application didn't request it, so no parent is
 * affected.
 */
export function evictFinished(store: Store, count: number): void {
  for (let left = count; left > 0; left--) {
    const limit = store.isFourthVersion ? limitOfCompleted(store) : 'doneJobBytes'
    const job = limit === null ? undefined : nextToEvict(store)
    if (limit === null || job === undefined) return
    store.remove(job)
    store.losses.add(job.queue, job.stage === 'failed' ? 'failedJobs' : 'completedJobs', limit)
  }
}

function limitOfCompleted(store: Store): 'doneJobBytes' | 'memory' | null {
  const { completed, limits } = store
  if (completed.jobs.size === 0) return null
  if (completed.size > limits.doneJobBytes) return 'doneJobBytes'
  const isTooMuch = completed.heap > limits.memoryBytes * COMPLETED_MEMORY
  return isTooMuch || !store.fitsInMemory(Math.floor(limits.memoryBytes * FREE_MEMORY)) ? 'memory' : null
}

function nextToEvict({ isFourthVersion, byCompletedSize, completed, failed }: Store): BullJob | undefined {
  if (isFourthVersion) return byCompletedSize.first?.stages.completed.first
  if (completed.size + failed.size <= BULL_LIMITS.endedSize) return undefined
  // Take from the kind that is larger, so that a flood of one kind doesn't push out the other.
  return (completed.size >= failed.size ? completed : failed).jobs.first
}

/** Completed jobs count as free memory. They are evicted at the end of the entry, when no rule is using them. */
function fitsInMemory(store: Store, bytes: number): boolean {
  return store.fitsInMemory(bytes - store.completed.heap)
}
