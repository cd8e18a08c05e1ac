// Decides how queues share a limit on jobs or bytes, for both `cluster.queue` and BullMQ. One queue may use the whole
// limit. To keep that queue from starving the others, there is a reserve above the limit, which a queue may use only
// while it is smaller than the remaining reserve.
import { QUEUE_RESERVE } from './limits.js'

interface Demand {
  /** The number of jobs or bytes that all queues currently hold. */
  readonly total: number
  /** The number of jobs or bytes that the log entry adds across all queues. */
  readonly more: number
  /** The number of jobs or bytes that this queue would hold after the entry. */
  readonly own: number
  /** Returns the size of the largest queue. It visits every queue, so it is called only when the limit is exceeded. */
  readonly largest: () => number
}

export function fitsWithReserve({ total, more, own, largest }: Demand, limit: number): boolean {
  if (total + more <= limit) return true
  const reserve = Math.ceil(limit * QUEUE_RESERVE)
  if (own > reserve) return false
  // If one queue is far above the limit, for example after the limit was lowered, its excess doesn't use up the other
  // queues' reserve.
  const excess = Math.max(0, largest() - limit)
  return Math.max(own, more) <= limit + reserve - (total - excess)
}
