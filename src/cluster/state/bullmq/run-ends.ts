// Handles the end of a run: the job finishes, is retried, or goes back to waiting. The same log entry may assign the
// worker its next job.
import type { Incarnation } from '../part.js'
import type { Asked, Finish, OfRun, Outcome, Refusal } from './commands.js'
import { passKeyOn } from './deduplication.js'
import { childCompleted, childFailed, countOf, familyOf, fits, kindOf } from './flows.js'
import { clientOf, promoteDue, take } from './dispatch.js'
import { type BullJob, endFieldsOf } from './job.js'
import { BULL_LIMITS, POINT_SIZE } from './limits.js'
import { toDelayed, toWaiting, toWaitingChildren } from './moves.js'
import { drop, removeFinished } from './removal.js'
import type { Store } from './store.js'
import type { BullTable } from './table.js'

type RunEnd = Asked<'finish' | 'delay' | 'retry' | 'return' | 'await'>

const MINUTE_MS = 60_000

export function endRun(store: Store, command: RunEnd, process: Incarnation): Outcome {
  const table = store.touch(command.queue)
  const job = table.jobs.get(command.id)
  if (job === undefined) return { refused: 'noJob' }
  const refused = refusalByFamily(store, job, command)
  if (refused !== null) return { refused }
  if (command.type === 'await' && !waitsFor(store, job, command.child)) return 0
  const { run } = job
  if (command.run !== undefined && (run?.number !== command.run || !run.isLocked)) {
    return { refused: run?.isLocked ? 'otherLock' : 'noLock' }
  }
  if (run === null) return command.type === 'return' ? 0 : { refused: 'otherStage' }
  const holder = store.clients.get(run.process, run.client)
  if (holder !== undefined && command.rests) store.clients.change(holder, { room: 0 })
  move(store, withFailure(store, job, command), command)
  if (command.type === 'await') return 1
  if (command.type === 'return') return Math.max(0, table.head.windowEnd - store.logTime)
  const taker = command.next === undefined ? undefined : clientOf(store, table, process, command.next)
  const limitedMs = taker === undefined ? 0 : take(store, taker)
  const { wait, prioritized, active, delayed } = table.stages
  const expectsMore = taker !== undefined && (limitedMs > 0 || table.isPaused || delayed.size > 0)
  const isDrained = wait.size + prioritized.size + active.size === 0 && !expectsMore
  if (command.type === 'finish' && isDrained) store.emit(table.name, ['event', 'drained'])
  return limitedMs
}

function refusalByFamily(store: Store, job: BullJob, command: RunEnd): Refusal | null {
  const completes = command.type === 'finish' && command.stage === 'completed'
  if (completes && countOf(store, job, 'unprocessed') > 0) return 'openChildren'
  if ((completes || command.type === 'await') && countOf(store, job, 'failed') > 0) return 'failedChildren'
  return completes && kindOf(store, job) === 'unprocessed' && !fits(store, command.value) ? 'openSize' : null
}

function waitsFor(store: Store, job: BullJob, child: string | undefined): boolean {
  const open = familyOf(store, job)?.unprocessed
  return open !== undefined && (child === undefined ? open.size > 0 : open.has(child))
}

/**
 * Records the failure on the job, unless the queues are full: the errors of a million jobs awaiting retry would take
 * more space than their data.
 */
function withFailure(store: Store, job: BullJob, command: RunEnd & OfRun): BullJob {
  const { failedReason = job.failedReason, stacktrace = job.stacktrace } = command
  const size = failedReason.length + stacktrace.length - job.failedReason.length - job.stacktrace.length
  const isTooMuch = command.type !== 'finish' && store.limitOf({ size }) !== null
  return isTooMuch ? { ...job, isOrphan: false } : { ...job, isOrphan: false, failedReason, stacktrace }
}

function move(store: Store, job: BullJob, command: RunEnd): void {
  const attemptsMade = job.attemptsMade + 1
  switch (command.type) {
    case 'finish':
      return finish(store, { ...job, attemptsMade }, command)
    case 'delay':
      return toDelayed(store, { ...job, delay: command.delay, ...(command.isAttempt && { attemptsMade }) }, store.now)
    case 'retry':
      promoteDue(store, store.touch(job.queue))
      return toWaiting(
        store,
        { ...job, attemptsMade },
        { isFirst: command.isLifo && job.priority === 0, from: 'active' },
      )
    case 'return':
      return toWaiting(store, job, { isFirst: true, from: 'active' })
    case 'await':
      return toWaitingChildren(store, job, 'prev', 'active')
  }
}

function finish(store: Store, before: BullJob, command: Finish): void {
  const { stage, value, attempts } = command
  const table = store.touch(before.queue)
  const [rank, place] = [store.now, store.number()]
  const job =
    stage === 'completed'
      ? store.put(before, { stage, rank, place, run: null, result: value })
      : store.put(before, { stage, rank, place, run: null, failedReason: value, doom: '' })
  passKeyOn(store, job)
  if (stage === 'completed') childCompleted(store, job, value)
  else childFailed(store, job, value)
  if (command.keepCount === 0) removeFinished(store, job)
  else trim(store, table, command)
  store.emitOf(job, stage, ...endFieldsOf(job))
  if (stage === 'failed' && job.attemptsMade >= attempts) {
    store.emitOf(job, 'retries-exhausted', 'attemptsMade', String(job.attemptsMade))
  }
  if (command.points) recordMetrics(store, table, command)
}

function trim(store: Store, table: BullTable, command: Finish): void {
  const { keepCount = Number.POSITIVE_INFINITY, keepMs, keepLimit = BULL_LIMITS.atOnce } = command
  const finished = table.stages[command.stage]
  for (let done = 0; done < BULL_LIMITS.atOnce; done++) {
    const job = finished.first
    if (job === undefined) return
    const isTooOld = keepMs !== undefined && done < keepLimit && job.rank <= store.now - keepMs
    if (!isTooOld && finished.size <= keepCount) return
    drop(store, job, { keepsKey: true })
  }
}

/** Counts a finished job, and adds a metrics data point for each minute since the last one. */
function recordMetrics(store: Store, table: BullTable, { stage, points: wanted = 0 }: Finish): void {
  const before = table.head[stage] ?? { count: 0, lastAt: store.now, lastCount: 0, points: [] }
  const count = before.count + 1
  const most = Math.min(wanted, BULL_LIMITS.metricPoints)
  const minutes = Math.min(Math.floor(store.now / MINUTE_MS) - Math.floor(before.lastAt / MINUTE_MS), most)
  if (minutes <= 0) return store.setHead(table, { [stage]: { ...before, count } })
  const isFull = store.limitOf({ size: minutes * POINT_SIZE }) !== null
  const points = Array.from({ length: minutes - 1 }, () => 0).concat(before.count - before.lastCount, before.points)
  points.length = Math.min(points.length, most, isFull ? before.points.length : most)
  store.setHead(table, { [stage]: { count, lastAt: store.now, lastCount: before.count, points } })
}
