// Changes to a job or to a whole queue that don't require the job's lock.
import { admit, type Growth, growthOf, limitOf, limitOfRunning } from './capacity.js'
import type { Asked, BullLimit, Fields, Outcome } from './commands.js'
import { kindOf, list } from './flows.js'
import { HEAP, heapOfJob } from './heap.js'
import { type BullJob, changed, hasEnded, sizeOf } from './job.js'
import { BULL_LIMITS } from './limits.js'
import { pushWaiting, toDelayed, toWaiting } from './moves.js'
import { isEvicted } from './own-ids.js'
import type { Store } from './store.js'
import { type BullTable, inOrder } from './table.js'

/** Size overhead of a log row or a queue setting, excluding its text. */
const ROW_SIZE = 8

export function changeJob(
  store: Store,
  job: BullJob | undefined,
  command: Asked<'data' | 'progress' | 'log' | 'postpone' | 'prioritize' | 'revive'>,
): Outcome {
  if (job === undefined) return { refused: 'noJob' }
  switch (command.type) {
    case 'data':
    case 'progress': {
      const refused = limitOfChange(
        store,
        job,
        growthOf(job.queue, { before: job[command.type], after: command.value }),
      )
      if (refused === null) store.put(job, { [command.type]: command.value })
      else if (command.type === 'progress' && isRunning(store, job)) store.losses.add(job.queue, 'progress', refused)
      else return refuse(store, job, refused)
      if (command.type === 'progress') store.emitOf(job, 'progress', 'data', command.value)
      return 1
    }
    case 'log':
      return log(store, job, command)
    case 'postpone':
      if (job.stage !== 'delayed') return { refused: 'otherStage' }
      toDelayed(store, changed(job, { delay: command.delay }), store.now)
      return 1
    case 'prioritize': {
      const { priority, isLifo } = command
      if (job.stage === 'wait' || job.stage === 'prioritized') pushWaiting(store, changed(job, { priority }), isLifo)
      else store.put(job, { priority })
      return 1
    }
    case 'revive': {
      if (job.stage !== command.stage) return { refused: 'otherStage' }
      if (isEvicted(job)) return { refused: 'evicted' }
      const attemptsMade = command.resetsMade ? 0 : job.attemptsMade
      const attemptsStarted = command.resetsStarted ? 0 : job.attemptsStarted
      return revive(
        store,
        changed(job, { attemptsMade, attemptsStarted }),
        hasEnded(job) && job.isLifo && job.priority === 0,
      )
    }
  }
}

/** Moves one batch of jobs back to waiting. Returns 1 if more may remain. */
export function reviveAll(store: Store, table: BullTable, { stage, until }: Asked<'reviveAll'>): Outcome {
  for (let left: number = BULL_LIMITS.atOnce; left > 0; left--) {
    const job = stage === 'completed' && store.keepsIds ? oldestWithData(table) : table.stages[stage].first
    if (job === undefined || job.rank > until) return 0
    // An evicted job can't run again, even if it has since been given a log row or other data.
    if (isEvicted(job)) {
      store.reduceToId(job)
      store.losses.add(job.queue, 'completedJobs', 'doneJobBytes')
      continue
    }
    const outcome = revive(store, job, false)
    if (outcome !== 1) return outcome
  }
  return 1
}

function oldestWithData({ completedWithoutOwnId, completedWithData }: BullTable): BullJob | undefined {
  return [completedWithoutOwnId.first, completedWithData.first].filter((job) => job !== undefined).sort(inOrder)[0]
}

/** Updates a queue's settings. Returns the number of fields added or removed. */
export function setMeta(store: Store, table: BullTable, set: Fields, unset: readonly string[]): Outcome {
  const meta = new Map([...table.head.meta, ...set])
  const added = meta.size - table.head.meta.size
  const removed = unset.filter((name) => meta.delete(name)).length
  let size = 0
  for (const [name, value] of meta) {
    size += name === 'paused' && value === '1' ? 0 : ROW_SIZE + name.length + value.length
  }
  if (size > BULL_LIMITS.metaSize) return { refused: 'metaSize' }
  store.setHead(table, { meta })
  return added + removed
}

export function pause(store: Store, table: BullTable, isPaused: boolean): number {
  setMeta(store, table, isPaused ? [['paused', '1']] : [], isPaused ? [] : ['paused'])
  return store.emit(table.name, ['event', isPaused ? 'paused' : 'resumed'])
}

/** Rate-limits the queue for `forMs`, or lifts the limit for 0. Returns 1 if a window was open. */
export function limit(store: Store, table: BullTable, forMs: number): number {
  const wasOpen = table.head.windowEnd > store.logTime
  const full = { begun: Number.MAX_SAFE_INTEGER, windowEnd: store.logTime + forMs }
  store.setHead(table, forMs > 0 ? full : { begun: 0, windowEnd: 0 })
  return Number(wasOpen)
}

function log(store: Store, job: BullJob, { row, keep }: Asked<'log'>): Outcome {
  const all = row === undefined ? job.logs : [...job.logs, row]
  const least = Math.max(0, all.length - Math.min(keep, BULL_LIMITS.logRows))
  let first = all.length
  let logSize = 0
  for (; first > least; first--) {
    const size = ROW_SIZE + (all[first - 1]?.length ?? 0)
    // Always keep the latest row, whatever its length; the command size limit bounds it.
    if (logSize > 0 && logSize + size > BULL_LIMITS.logSize) break
    logSize += size
  }
  const size = logSize - job.logSize
  const heap = 2 * size + HEAP.logRow * (all.length - first - job.logs.length)
  const refused = limitOfChange(store, job, { queue: job.queue, size, heap })
  if (refused !== null) {
    if (!isRunning(store, job)) return refuse(store, job, refused)
    store.losses.add(job.queue, 'newLogRows', refused)
    return rowCountOf(store.keepsIds ? store.put(job, { droppedRows: job.droppedRows + 1 }) : job)
  }
  const dropped = first - Math.max(0, all.length - keep)
  if (dropped > 0) store.losses.add(job.queue, 'oldLogRows', 'jobBytes', dropped)
  const logs = all.slice(first)
  // Rows that `keep` would have removed by now are no longer missing.
  const droppedRows = store.keepsIds ? Math.min(job.droppedRows + dropped, keep - logs.length) : 0
  return rowCountOf(store.put(job, { logs, logSize, droppedRows }))
}

/** Returns the length of the log as readers get it, with the row that counts the dropped ones. */
function rowCountOf({ logs, droppedRows }: BullJob): number {
  return logs.length + Math.sign(droppedRows)
}

/**
 * Returns whether the job is running and the state version is at least 4. If so, a progress or log update that doesn't
 * fit is dropped instead of failing the job.
 */
function isRunning(store: Store, job: BullJob): boolean {
  return store.hasBudgets && job.stage === 'active'
}

function limitOfChange(store: Store, job: BullJob, growth: Growth): BullLimit | null {
  return isRunning(store, job) ? limitOfRunning(store, growth) : limitOf(store, growth)
}

function refuse(store: Store, { queue }: BullJob, refused: BullLimit): Outcome {
  store.losses.add(queue, 'writes', refused)
  return { refused }
}

function revive(store: Store, job: BullJob, isFirst: boolean): Outcome {
  const from = job.stage
  // From state version 4 a failed job already counts toward the limits, so it can be retried even if the queues are
  // full.
  const isNew = store.hasBudgets ? from === 'completed' : hasEnded(job)
  const refused = isNew ? admit(store, { queue: job.queue, jobs: 1, size: sizeOf(job), heap: heapOfJob(job) }) : null
  if (refused !== null) return { refused }
  const cleared = from === 'failed' ? { failedReason: '' } : { result: '' }
  toWaiting(store, changed(job, hasEnded(job) ? { ...cleared, processedOn: null } : { delay: 0 }), { isFirst, from })
  if (hasEnded(job) && (kindOf(store, job) ?? 'unprocessed') !== 'unprocessed') list(store, job, 'unprocessed')
  return 1
}
