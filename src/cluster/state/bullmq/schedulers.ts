// Job schedulers. Each has one upcoming job, and the worker that starts it requests the next one. Dates for a cron
// pattern are supplied in the command, because time zone data differs between Node.js versions and the replicated state
// must not depend on it.
import { admit, type Growth, limitOfSchedulers } from './capacity.js'
import type { Outcome, Repeat, Schedule, Template } from './commands.js'
import { HEAP } from './heap.js'
import { type BullJob, changed, newJob } from './job.js'
import { BULL_LIMITS } from './limits.js'
import { enqueue } from './moves.js'
import { drop } from './removal.js'
import type { Store } from './store.js'
import type { BullTable, Scheduler } from './table.js'

/** How many later interval slots are tried when the first slot's job id is already in use. */
const SPARE_DATES = 32

export function schedule(store: Store, table: BullTable, command: Schedule): Outcome {
  const { id, name, data, shown, everyMs } = command
  const before = table.schedulers.get(id)
  if (before === undefined && store.open.schedulers >= BULL_LIMITS.schedulers) return { refused: 'schedulers' }
  const replaced = before && replaceable(table, before)
  const refused = admit(store, growthOf(store, table, command, replaced))
  if (refused !== null) return { refused }
  const keepsDate = store.hasFixes && before && replaced && isOverdue(store.now, before, command)
  const first = keepsDate ? before.dueAt : firstDate(store.now, command, before, replaced !== undefined)
  const isTaken = (dueAt: number): boolean => (table.jobs.get(jobIdOf(id, dueAt)) ?? replaced) !== replaced
  let dueAt = first
  for (let left = everyMs > 0 ? SPARE_DATES : 0; left > 0 && isTaken(dueAt); left--) dueAt += everyMs
  if (isTaken(dueAt) && everyMs > 0) return { refused: 'slotsTaken' }
  if (isTaken(dueAt) && replaced === undefined) return { refused: 'idTaken' }
  let jobId = jobIdOf(id, dueAt)
  // The job for this due time was promoted manually and may still be running, so give the new job a different id.
  // BullMQ on Redis would overwrite the old job instead.
  while (isTaken(dueAt) && table.jobs.has(jobId)) jobId = `${jobIdOf(id, dueAt)}-${store.number()}`
  if (replaced !== undefined) drop(store, replaced)
  const ownOffsetMs = everyMs > 0 ? first % everyMs : 0
  const offsetMs = command.offsetMs || (replaced === undefined ? ownOffsetMs : (before?.offsetMs ?? null))
  const count = before?.count ?? 1
  const scheduler = { queue: table.name, id, name, data, shown, everyMs, offsetMs, jobId, dueAt, count }
  return [jobId, addJobOf(store, scheduler, command)]
}

/**
 * Adds a scheduler's next job, even if the queues are full, since the scheduler would otherwise stop. Its previous job
 * has started, so jobs never pile up.
 */
export function repeat(store: Store, table: BullTable, command: Repeat): string | null {
  const before = table.schedulers.get(command.id)
  if (before === undefined || command.after !== before.jobId) return null
  const dueAt = before.everyMs > 0 ? dateAfter(store.now, before) : command.dueAt
  const id = jobIdOf(before.id, dueAt)
  if (table.jobs.has(id)) {
    store.emitOf({ queue: table.name, id }, 'duplicated')
    store.losses.add(table.name, 'stoppedSchedulers', 'jobs')
    return null
  }
  addJobOf(store, { ...before, jobId: id, dueAt, count: before.count + 1 }, command)
  return id
}

export function unschedule(store: Store, table: BullTable, id: string): number {
  const scheduler = table.schedulers.get(id)
  if (scheduler === undefined) return 0
  const job = table.jobs.get(scheduler.jobId)
  store.setScheduler(table, id, null)
  if (job?.stage !== 'delayed') return 1
  drop(store, job)
  store.emitOf(job, 'removed', 'prev', 'delayed')
  return 1
}

/**
 * Returns how much declaring a scheduler adds to its queue. From state version 4, redeclaring an existing scheduler
 * counts only the difference, so that an application can start while its queues are full.
 */
function growthOf(store: Store, table: BullTable, command: Schedule, replaced: BullJob | undefined): Growth {
  const sizeOf = ({ name, data, shown }: Schedule | Scheduler): number => 2 * (name.length + data.length) + shown.length
  const before = table.schedulers.get(command.id)
  const isPending = before !== undefined && (replaced ?? table.jobs.get(before.jobId)?.run ?? null) !== null
  if (store.hasBudgets && isPending) return { queue: table.name, size: sizeOf(command) - sizeOf(before) }
  const size = sizeOf(command) + command.opts.length
  return { queue: table.name, jobs: 1, size, heap: HEAP.scheduler + HEAP.job + 2 * size }
}

/**
 * Returns whether redeclaring a scheduler with the same pattern would skip a run that is already due. On Redis, a
 * starting worker usually takes the due job before the redeclaration arrives. Here, taking the job needs one more log
 * entry, so the redeclaration comes first.
 */
function isOverdue(now: number, before: Scheduler, command: Schedule): boolean {
  const isSkipped = before.dueAt <= now && command.dueAt > now && command.startAt <= now
  return isSkipped && before.everyMs + command.everyMs === 0 && patternOf(before.shown) === patternOf(command.shown)
}

/**
 * Extracts the cron pattern and time zone from a scheduler's JSON. Uses a regular expression, because the JSON may be
 * malformed.
 */
function patternOf(shown: string): string {
  return shown.match(/(?<=[{,])"(?:tz|pattern)":"[^"]*"/g)?.join() ?? ''
}

function jobIdOf(scheduler: string, dueAt: number): string {
  return `repeat:${scheduler}:${dueAt}`
}

/**
 * Returns the scheduler's latest job if it hasn't started and can be replaced. As with Redis, a job waiting in a paused
 * queue isn't replaced.
 */
function replaceable(table: BullTable, { jobId }: Scheduler): BullJob | undefined {
  const job = table.jobs.get(jobId)
  const stage = job?.stage
  return stage === 'delayed' || stage === 'prioritized' || (stage === 'wait' && !table.isPaused) ? job : undefined
}

/**
 * Returns the first due time. Applications redeclare their schedulers on every start; if the interval is unchanged,
 * that doesn't postpone the next job.
 */
function firstDate(now: number, command: Schedule, before: Scheduler | undefined, isPending: boolean): number {
  const { everyMs, offsetMs, startAt } = command
  if (everyMs === 0) return command.dueAt
  if (before?.everyMs === everyMs) return isPending ? before.dueAt : dateAfter(now, { ...before, offsetMs })
  if (startAt > 0) return Math.max(startAt, now)
  return offsetMs > 0 ? slotAfter(now, { everyMs, offsetMs }) : now
}

/** Returns the next due time. It is never in the past, however many runs were missed. */
function dateAfter(now: number, scheduler: Scheduler): number {
  const next = scheduler.dueAt + scheduler.everyMs
  return next >= now ? next : slotAfter(now, scheduler)
}

function slotAfter(now: number, { everyMs, offsetMs }: Pick<Scheduler, 'everyMs' | 'offsetMs'>): number {
  const slot = now - (now % everyMs) + (offsetMs ?? 0)
  return slot > now ? slot : slot + everyMs
}

/** Stores the scheduler and its next job, and returns the job's delay. */
function addJobOf(store: Store, scheduler: Scheduler, { opts, priority, isLifo }: Template): number {
  const { queue, id, name, data, dueAt } = scheduler
  const table = store.touch(queue)
  // If the queue is full, delay the job by at least 1 ms, because only delayed jobs are checked for postponement.
  const delay = Math.max(limitOfSchedulers(store, queue) === null ? 0 : 1, dueAt - store.now)
  store.setScheduler(table, id, scheduler)
  store.advanceId(table)
  const job = newJob({ queue, name, data, opts, priority, isLifo, delay, timestamp: store.now }, scheduler.jobId)
  enqueue(store, changed(job, { scheduler: [id, delay] }))
  return delay
}
