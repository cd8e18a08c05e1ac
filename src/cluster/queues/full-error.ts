// Builds the error for a call that exceeds a limit of the queues. The message names the largest queue, and how to free
// space.
import { RaftError } from '../../base/errors.js'
import type { ClusterState } from '../state/cluster-state.js'
import type { QueueLimit } from '../state/queues/commands.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'
import type { QueueTable } from '../state/queues/queue-table.js'

const ID_ADVICE =
  'An id is kept for a day, so that its job runs once: add jobs without an id or with a deduplicationKey, or free ids with queue.remove(id). Or raise the limit on every process'

/**
 * Returns the error for an exceeded queue limit. It isn't retryable, because the call can succeed only after space is
 * freed.
 */
export function fullError(limit: QueueLimit, state: ClusterState): RaftError {
  return new RaftError('RAFT_OVERLOADED', describeLimit(limit, state), { retryable: false })
}

function describeLimit(limit: QueueLimit, { limits, parts }: ClusterState): string {
  const { queues, schedules, openJobs, openBytes } = QUEUE_LIMITS
  switch (limit) {
    case 'queues':
      return `there are ${queues} queues already: use one queue, and a group for each customer. To free one of cluster.queues(), stop its workers, unschedule and resume it, and remove its jobs, including done ones that have their own id`
    case 'schedules':
      return `there are ${schedules} schedules already: unschedule some`
    case 'openJobs':
      return `${openJobs} jobs wait or run in all queues together: add it later, or start more workers`
    case 'openBytes':
      return `the jobs that wait or run in all queues take ${openBytes} bytes: add it later, or start more workers`
    case 'jobs':
      return `the unfinished and failed jobs of all queues would exceed the limit of ${limits.jobs} jobs${adviceOf(parts.queues.largestHolder(limit))}`
    case 'jobBytes':
      return `the unfinished and failed jobs of all queues would exceed the limit of ${limits.jobBytes} bytes${adviceOf(parts.queues.largestHolder(limit))}`
    case 'ids':
      return `the ids of done jobs fill limits.doneJobBytes (${limits.doneJobBytes}), and queue '${parts.queues.largestHolder(limit)?.name}' has the most. ${ID_ADVICE}`
    case 'memory':
      return `too little is left of the ${limits.memoryBytes} bytes of heap that the cluster's data may take${adviceOf(parts.queues.largestHolder(limit))}. To store more, raise limits.memoryBytes on every member, or their heaps (--max-old-space-size) if it isn't set`
  }
}

function adviceOf(largest: QueueTable | undefined): string {
  if (largest !== undefined && largest.ids.heapBytes > largest.held.heapBytes) {
    return `; queue '${largest.name}' holds the most, with the ids of ${largest.ids.jobs} done jobs. ${ID_ADVICE}`
  }
  if (largest === undefined || largest.held.jobs === 0) return ': store less, or raise the limit'
  const { name, held, counts } = largest
  const holder = `queue '${name}' holds the most, with ${held.jobs - counts.failed} unfinished and ${counts.failed} failed`
  return `; ${holder}: start more workers, run the failed jobs again with queue.retryFailed(), or delete them with queue.deleteFailed()`
}
