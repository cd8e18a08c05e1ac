// Translates the deprecated API names of `helios-raft/status-page`, so that the rest of the code uses only the current ones.
import type { PageNode } from './recorder.js'
import type { StatusPageQueue } from './view/queues.js'

/** @deprecated Use `StatusPageQueue`, which has `capacity` instead of `room`. */
export interface PageQueue extends Omit<StatusPageQueue, 'capacity'> {
  readonly room: number
}

/** @deprecated Use `StatusPageCluster`. */
export interface PageCluster {
  readonly node: PageNode
  queues(): readonly PageQueue[]
}

/**
 * Converts a queue summary to the current field names. If both are present, the deprecated `room` wins over `capacity`,
 * because an older program may have copied a summary and changed only `room`.
 */
export function currentQueue(queue: StatusPageQueue | PageQueue): StatusPageQueue {
  if (!('room' in queue)) return queue
  return { name: queue.name, counts: queue.counts, isPaused: queue.isPaused, capacity: queue.room }
}
