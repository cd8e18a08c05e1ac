// Counts the skipped runs of schedules. The leader also logs them: each line counts those since the previous one.
import { BoundedMap } from '../../base/bounded-map.js'
import type { Engine } from '../engine/engine.js'
import type { SkipReason } from '../state/events.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'

/** Minimum interval between two lines about the same queue and reason, in ms. */
const LOG_INTERVAL_MS = 60_000
const CAUSES: Readonly<Record<SkipReason, string>> = {
  running: 'earlier runs are still running: set timeoutMs if they hang, or schedule it less often',
  waiting: "the previous one hasn't started: start more workers, resume the queue, or call unschedule",
  retrying: 'earlier runs wait for a retry: fix what makes them fail, or lower attempts',
  full: 'its queue is full: start more workers, or call retryFailed or deleteFailed',
  missed: 'the cluster was down or busy when it was due, or its interval was shortened',
}

/** The runs that were skipped since the last line. `schedule` names the latest. */
type Tally = { queue: string; schedule: string; reason: SkipReason; count: number; dueAt: number }

/** Returns the totals by queue, which it keeps up to date. */
export function countSkippedRuns({ node, logger, clock, state, liveness }: Engine): ReadonlyMap<string, number> {
  const totals = new BoundedMap<string, number>(QUEUE_LIMITS.queues)
  const tallies = new Map<string, Tally>()
  const logIfDue = (tally: Tally, name: string): void => {
    const { queue, schedule, reason, count, dueAt } = tally
    if (clock.now() < dueAt && !liveness.isClosed) return
    if (count === 0) return void tallies.delete(name)
    Object.assign(tally, { count: 0, dueAt: clock.now() + LOG_INTERVAL_MS })
    const running = state.parts.queues.table(queue)?.scheduledRuns.runningCount(schedule)
    const fields = { node: node.id, queue, schedule, running, count }
    logger.warn(fields, `A scheduled run was skipped, because ${CAUSES[reason]}`)
  }
  state.events.on('skipped', ({ queue, name: schedule }, reason, count) => {
    totals.set(queue, (totals.get(queue) ?? 0) + count)
    if (!node.isLeader) return
    const name = `${reason} ${queue}`
    const tally = tallies.get(name) ?? { queue, schedule, reason, count: 0, dueAt: clock.now() }
    tallies.set(name, Object.assign(tally, { schedule, count: tally.count + count }))
    logIfDue(tally, name)
  })
  state.events.on('heard', () => tallies.forEach(logIfDue))
  liveness.closeSignal.addEventListener('abort', () => tallies.forEach(logIfDue))
  return totals
}
