// Decides how queues share a limit on jobs or bytes, for both `cluster.queue` and BullMQ. One queue may use the whole
// limit. To keep that queue from starving the others, there is extra capacity above the limit: the reserve. A queue may
// use the reserve only while the queue's size is below what is left of the reserve.
import { QUEUE_RESERVE } from './limits.js'

interface Demand {
  /** The number of jobs or bytes that all queues currently hold. */
  readonly total: number
  /** The number of jobs or bytes that the log entry adds across all queues. */
  readonly more: number
  /** The number of jobs or bytes that this queue would hold after the log entry is applied. */
  readonly own: number
  /** Returns the size of the largest queue. It visits every queue, so it is called only when the limit is exceeded. */
  readonly largest: () => number
}

export function fitsWithReserve({ total, more, own, largest }: Demand, limit: number): boolean {
  if (total + more <= limit) return true
  const reserve = Math.ceil(limit * QUEUE_RESERVE)
  if (own > reserve) return false
  // One queue may be far above the shared limit, for example after the limit was lowered. Don't count its excess
  // against the reserve, which the other queues need.
  const excess = Math.max(0, largest() - limit)
  return Math.max(own, more) <= limit + reserve - (total - excess)
}

interface DoneJobs {
  /** The bytes that eviction could free across all queues. */
  readonly evictable: number
  /** Returns the bytes of the done jobs of the queue that would lose one, including their ids. */
  readonly own: () => number
}

/**
 * Returns whether done jobs may stay although their budget is exceeded. Ids are never evicted, so without the reserve,
 * one queue's ids would cost every other queue each result as soon as it is stored.
 */
export function staysInReserve({ evictable, own }: DoneJobs, limit: number): boolean {
  const reserve = Math.ceil(limit * QUEUE_RESERVE)
  return evictable <= reserve && own() <= reserve
}
