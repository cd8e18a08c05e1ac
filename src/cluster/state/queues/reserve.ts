// How queues share a limit on jobs or bytes, for both `cluster.queue` and BullMQ. One queue may use the whole limit. So
// that it can't starve the others, a reserve lies above it, which a queue may use only while it holds less than what is
// left of it.
import { QUEUE_RESERVE } from './limits.js'

interface Demand {
  /** What all queues hold. */
  readonly total: number
  /** What the entry adds to all queues. */
  readonly more: number
  /** What the queue would hold afterwards. */
  readonly own: number
  /** Returns the most that one queue holds. It is called only above the limit, because it visits every queue. */
  readonly largest: () => number
}

export function fitsWithReserve({ total, more, own, largest }: Demand, limit: number): boolean {
  if (total + more <= limit) return true
  const reserve = Math.ceil(limit * QUEUE_RESERVE)
  if (own > reserve) return false
  // One queue may be far above the limit, for example if it was lowered. That doesn't use up the reserve of the others.
  const excess = Math.max(0, largest() - limit)
  return Math.max(own, more) <= limit + reserve - (total - excess)
}
