// Warns of a `next` schedule that no running process has declared, because it can't get another date. Only the leader
// logs, once for each schedule.
import type { Engine } from '../engine/engine.js'

/**
 * How many of this process's heartbeats a schedule may go without a declarer, which may be restarting: six `aliveMs`.
 * Unlike a clock, heartbeats don't count an outage, during which no process could declare it.
 */
const GRACE_HEARTBEATS = 18
const ORPHANED =
  'A schedule gets no further dates, because no running process has declared it: call schedule at every start, or remove it with unschedule. To replace a rule, call schedule alone, because unschedule drops the declarations of all processes'

interface Orphan {
  heartbeats: number
  isReported: boolean
}

export function logOrphanedSchedules({ node, logger, state, liveness }: Engine): void {
  let orphans = new Map<string, Orphan>()
  state.events.on('heard', (process) => {
    if (process !== liveness.registration?.process) return
    const before = orphans
    orphans = new Map()
    for (const { schedules } of state.parts.queues.tables()) {
      for (const { queue, name, everyMs, knownTo } of schedules.values()) {
        if (everyMs > 0 || knownTo.length > 0) continue
        const key = JSON.stringify([queue, name])
        const orphan = before.get(key) ?? { heartbeats: 0, isReported: false }
        orphans.set(key, orphan)
        orphan.heartbeats += 1
        if (orphan.heartbeats <= GRACE_HEARTBEATS || orphan.isReported || !node.isLeader) continue
        orphan.isReported = true
        logger.warn({ node: node.id, queue, schedule: name }, ORPHANED)
      }
    }
  })
}
