// Logs job losses that no caller or worker would notice: jobs that failed because the processes running them repeatedly
// died, and failed jobs that expired. Only the leader logs, so that a cluster reports each event once.
import { LogThrottle } from '../../node/platform/logger.js'
import type { Engine } from '../engine/engine.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'
import type { QueuePressure } from '../state/queues/queue-budget.js'

export function logLosses({ node, logger, clock, state }: Engine): void {
  const throttle = new LogThrottle(clock)
  state.events.on('job', ({ queue, id, state: stage, stalls, error }) => {
    if (stage === 'failed' && stalls >= QUEUE_LIMITS.stalls && node.isLeader) {
      logger.warn({ node: node.id, queue, job: id, reason: error?.message }, 'A job has failed')
    }
  })
  state.events.on('pressure', ({ owner: queue, count, isExpired }: QueuePressure) => {
    if (!node.isLeader || !isExpired || !throttle.allows(queue)) return
    const text = 'Jobs that failed 30 days ago were removed: retry or delete failed jobs before then'
    logger.warn({ node: node.id, queue, count }, text)
  })
}
