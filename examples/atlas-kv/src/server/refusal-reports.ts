// Brings the reasons for which this node refuses writes to its log and to its status page.
import type { Logger } from 'helios-raft'
import type { PageNode } from 'helios-raft/status-page'
import type { DataCapacity } from '../node/data-capacity.js'
import { describeRefusals, type WriteRefusal, writeRefusalsOf } from '../node/write-refusals.js'

const CHECK_MS = 1_000
/** A refusal has ended after this many checks without it, so that data hovering at the limit doesn't flood the log. */
const RECOVERY_CHECKS = 60

/** Logs when a refusal begins and ends, until the returned timer is cleared. */
export function logRefusals(capacity: DataCapacity, logger: Pick<Logger, 'info' | 'warn'>): NodeJS.Timeout {
  const lastSeenAt = new Map<WriteRefusal, number>()
  let checkCount = 0
  return setInterval(() => {
    checkCount += 1
    for (const { reason, cause, fix } of describeRefusals(writeRefusalsOf(capacity))) {
      if (!lastSeenAt.has(reason)) logger.warn({ reason }, `${cause} ${fix}`)
      lastSeenAt.set(reason, checkCount)
    }
    for (const [reason, seenAt] of lastSeenAt) {
      if (checkCount - seenAt < RECOVERY_CHECKS) continue
      lastSeenAt.delete(reason)
      logger.info({ reason }, 'Writes are no longer refused')
    }
  }, CHECK_MS).unref()
}

/** Returns the node as the status page should see it: with the refusals that only Atlas KV knows. */
export function withRefusals(node: PageNode, capacity: DataCapacity): PageNode {
  return {
    id: node.id,
    on: node.on.bind(node),
    status: () => ({ ...node.status(), serverFindings: describeRefusals(writeRefusalsOf(capacity)) }),
  }
}
