// Assigns jobs to BullMQ workers (clients). A client either fetches one job or advertises its capacity. In the second
// case, the log entry that makes a job ready also assigns it, as with `cluster.queue`. An assignment has no timeout in
// the replicated state: it lasts until the client's process releases the job or ends.
import { MAX_SPAN_MS } from '../command-schema.js'
import type { Incarnation } from '../part.js'
import { limitOfSchedulers } from './capacity.js'
import type { Asked, Outcome } from './commands.js'
import { type BullJob, changed } from './job.js'
import { BULL_LIMITS } from './limits.js'
import { toDelayed, toWaiting } from './moves.js'
import type { Store } from './store.js'
import type { BullTable, Client } from './table.js'

/** BullMQ's exact wording, because applications compare against it. */
const STALLED_TOO_OFTEN = 'job stalled more than allowable limit'

export function open(store: Store, command: Asked<'open'>, process: Incarnation): Outcome {
  if (store.clients.get(process, command.client) !== undefined) return 0
  if (store.clients.size >= BULL_LIMITS.clients) return { refused: 'clients' }
  store.clients.add(store.touch(command.queue), { ...command, process, room: 0, turn: store.number(), isClosed: false })
  return 1
}

/** Returns the client if it is open and belongs to this queue. */
export function clientOf(store: Store, table: BullTable, process: Incarnation, number: number): Client | undefined {
  const client = store.clients.get(process, number)
  return client?.table === table && !client.isClosed ? client : undefined
}

/**
 * Handles a worker's request for jobs, and returns the remaining rate-limit delay. If there is a delay, BullMQ's worker
 * sleeps through it, so the worker is assigned no jobs until it asks again.
 */
export function take(store: Store, client: Client, room?: number): number {
  const { table } = client
  promoteDue(store, table)
  const limitedMs = table.limitedMs(maxOf(store, client), store.logTime)
  if (limitedMs > 0) store.clients.change(client, { room: 0 })
  else if (room !== undefined) store.clients.change(client, { room: Math.min(room, BULL_LIMITS.jobsOfWorker) })
  const job = limitedMs > 0 ? undefined : table.next
  if (job !== undefined && client.runs.size < (room === undefined ? BULL_LIMITS.jobsOfWorker : client.room)) {
    assign(store, job, client)
  }
  return limitedMs
}

export function rest(store: Store, { client: number, runs, closes }: Asked<'rest'>, process: Incarnation): number {
  const client = store.clients.get(process, number)
  if (client === undefined) return 0
  store.touch(client.table.name)
  store.clients.change(client, { room: 0, isClosed: client.isClosed || closes })
  for (const job of jobsOf(client, runs)) {
    const attemptsStarted = job.attemptsStarted - 1
    const processedOn = attemptsStarted === 0 ? null : job.processedOn
    toWaiting(store, changed(job, { attemptsStarted, processedOn }), { isFirst: true, from: 'active' })
  }
  store.clients.removeIfFinished(process, number)
  return 1
}

export function unlock(store: Store, job: BullJob | undefined, number: number): number {
  if (job?.run?.number !== number) return 0
  store.put(job, { run: { ...job.run, isLocked: false } })
  return 1
}

export function recover(store: Store, table: BullTable, maxStalls: number): readonly string[] {
  const jobs = table.unlocked.slice(0, BULL_LIMITS.atOnce)
  for (const job of jobs.toReversed()) stall(store, job, maxStalls)
  return jobs.map(({ id }) => id)
}

/**
 * Returns an ended process's jobs to waiting immediately. A clean close doesn't count as a stall, so deployments don't
 * fail jobs.
 */
export function processEnded(store: Store, process: Incarnation, isClosed: boolean): void {
  for (const client of store.clients.of(process)) {
    store.touch(client.table.name)
    store.clients.change(client, { room: 0, isClosed: true })
    for (const job of jobsOf(client, [...client.runs.keys()])) {
      if (isClosed && job.run?.isLocked) toWaiting(store, job, { isFirst: true, from: 'active' })
      else stall(store, changed(job, { isOrphan: true }), client.maxStalls)
    }
    store.clients.removeIfFinished(process, client.client)
  }
}

/**
 * Assigns jobs until there are no more runnable jobs or no more workers with spare capacity.
 * @param author - the process that proposed the current log entry, which is the only process known to be alive
 */
export function settle(store: Store, table: BullTable, author: Incarnation | null): void {
  for (let client = table.free.first; client !== undefined; client = table.free.first) {
    const job = table.next
    if (job === undefined) return
    const isLimited = table.limitedMs(maxOf(store, client), store.logTime) > 0
    // Another process may have died unnoticed, and a job assigned to it would count as stalled although it never ran.
    // So if the job has already stalled, or one stall would fail it, wait for that worker to ask for it.
    const mustAsk = client.process !== author && (job.stalls > 0 || client.maxStalls === 0)
    // Reset the worker's capacity to 0 instead of assigning the job. If its process is alive, it notices this and asks
    // for jobs again.
    if (isLimited || mustAsk) store.clients.change(client, { room: 0 })
    else assign(store, job, client)
  }
}

/**
 * Moves due delayed jobs to waiting. It uses a worker's clock, so that a producer whose clock is ahead can't make other
 * producers' jobs run early.
 */
export function promoteDue(store: Store, table: BullTable): void {
  for (let left: number = BULL_LIMITS.atOnce; left > 0; left--) {
    const job = table.stages.delayed.first
    if (job === undefined || job.rank > store.now) return
    const limit = table.isScheduled(job) ? limitOfSchedulers(store, table.name) : null
    if (limit === null) toWaiting(store, changed(job, { delay: 0 }), { from: 'delayed' })
    else {
      store.losses.add(table.name, 'postponedRuns', limit)
      toDelayed(store, changed(job, { delay: BULL_LIMITS.postponedMs }), store.now)
    }
  }
}

function assign(store: Store, job: BullJob, client: Client): void {
  const { process, workerName } = client
  if (maxOf(store, client) > 0 && job.doom === '') countInWindow(store, client)
  const number = store.number()
  const active = store.put(job, {
    stage: 'active',
    rank: 0,
    place: number,
    attemptsStarted: job.attemptsStarted + 1,
    processedOn: store.now,
    processedBy: workerName || job.processedBy,
    run: { number, process, client: client.client, isLocked: true },
  })
  store.given.push(active)
  store.emitOf(job, 'active', 'prev', 'waiting')
}

/**
 * Returns how many jobs may start per rate-limit window; 0 for no limit. As on Redis, a queue's explicit limit of 0
 * allows one job.
 */
function maxOf(store: Store, { table, max }: Client): number {
  return Math.max(table.jobsPerWindow(max), store.hasFixes && table.head.meta.has('max') ? 1 : 0)
}

function countInWindow(store: Store, { table, durationMs }: Client): void {
  const { begun, windowEnd, meta } = table.head
  const ofQueueMs = Math.floor(Math.abs(Number(meta.get('duration')))) || 0
  // From state version 4, the queue's rate-limit duration takes precedence over the worker's, just as the queue's
  // rate-limit maximum does.
  const lengthMs = store.hasFixes && meta.has('duration') ? ofQueueMs : durationMs || ofQueueMs
  if (windowEnd > store.logTime) store.setHead(table, { begun: Math.min(begun + 1, Number.MAX_SAFE_INTEGER) })
  else store.setHead(table, { begun: 1, windowEnd: store.logTime + Math.min(lengthMs, MAX_SPAN_MS) })
}

function stall(store: Store, job: BullJob, maxStalls: number): void {
  const stalls = job.stalls + 1
  const isRepeated = job.scheduler !== null && store.touch(job.queue).schedulers.has(job.scheduler[0])
  const doom = stalls > maxStalls && !isRepeated ? STALLED_TOO_OFTEN : job.doom
  toWaiting(store, changed(job, { stalls, doom }), { isFirst: true, from: 'active' })
  store.emitOf(job, 'stalled')
}

/** Returns the runs' jobs, latest first. Each is then pushed to the front of the queue, which preserves their order. */
function jobsOf({ table, runs }: Client, numbers: readonly number[]): readonly BullJob[] {
  const ids = [...new Set(numbers)].sort((one, other) => other - one).flatMap((number) => runs.get(number) ?? [])
  return ids.flatMap((id) => table.jobs.get(id) ?? [])
}
