// Logs job losses that no caller or worker would notice: jobs that failed because the processes running them repeatedly
// died, failed jobs that expired, and scheduled runs that were skipped. Only the leader logs, so that a cluster reports
// each event once.
import { LogThrottle } from '../../node/platform/logger.js'
import type { Engine } from '../engine/engine.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'
import type { QueuePressure } from '../state/queues/queue-budget.js'

export function logLosses({ node, logger, clock, state }: Engine): void {
  const throttle = new LogThrottle(clock)
  state.events.on('job', ({ queue, id, state: stage, stalls, error }) => {
    if (stage === 'failed' && stalls >= QUEUE_LIMITS.stalls && node.isLeader)
      logger.warn({ node: node.id, queue, job: id, reason: error?.message }, 'A job has failed')
  })
  state.events.on('overlapped', ({ queue, name: schedule }, running) => {
    if (!node.isLeader || !throttle.allows(`overlapped ${queue} ${schedule}`)) return
    const text =
      'A scheduled run was skipped, because earlier runs are still running: set timeoutMs if they hang, or schedule it less often'
    logger.warn({ node: node.id, queue, schedule, running }, text)
  })
  state.events.on('pressure', ({ budget, owner: queue, count, isExpired, schedule }: QueuePressure) => {
    if (!node.isLeader) return
    if (isExpired && throttle.allows(`expired ${queue}`)) {
      const text = 'Jobs that failed 30 days ago were removed: retry or delete failed jobs before then'
      logger.warn({ node: node.id, queue, count }, text)
    }
    if (schedule !== undefined && throttle.allows(`skipped ${queue} ${schedule}`)) {
      const text =
        'A scheduled run was skipped, because its queue is full: start more workers, or call retryFailed or deleteFailed'
      logger.warn({ node: node.id, queue, schedule, budget }, text)
    }
  })
}
