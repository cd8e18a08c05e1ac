// Renders a cluster's queues and their failed jobs as tables, without ever showing job data.
import type { ApplicationStatus, QueueStatus } from '../../node/reporting/application-status.js'
import { html, type Markup } from './markup.js'
import { type Cell, moreRow, table, tableRow } from './table.js'
import { count, counted, duration } from './format.js'

/** A queue, as `cluster.queues()` lists it. */
export interface StatusPageQueue {
  /** The name of the queue. */
  readonly name: string
  /** How many jobs are in each state. */
  readonly counts: Readonly<Record<'waiting' | 'delayed' | 'running' | 'done' | 'failed', number>>
  /** How many jobs its workers can run at a time. @defaultValue 0 */
  readonly capacity?: number | undefined
  /** Whether the queue is paused, so that no job starts. */
  readonly isPaused: boolean
}

const STATES = { Waiting: 'waiting', Delayed: 'delayed', Running: 'running', Done: 'done', Failed: 'failed' } as const

const MAX_ERROR_CHARACTERS = 300
const HIDDEN_ERROR = 'hidden without the option details'

/**
 * Renders the table of the cluster's own queues and its BullMQ queues; null if there are none.
 * @param isCurrent - whether this process is in contact with a leader
 */
export function queuesTable(
  queues: readonly StatusPageQueue[],
  application: ApplicationStatus | undefined,
  isCurrent: boolean,
): Markup | null {
  const { items = [], total = 0 } = application?.bullmqQueues ?? {}
  const rows = [
    ...queues.map((queue) =>
      queueRow(
        headingOf(queue.name, false),
        workersOf(queue),
        queue.counts,
        application?.oldestWaitingMs.get(queue.name),
      ),
    ),
    ...items.map((queue) =>
      queueRow(headingOf(queue.name, true), bullmqWorkersOf(queue), queue.counts, queue.oldestWaitingMs),
    ),
    ...moreRow(total - items.length, ['BullMQ queue', 'BullMQ queues'], 6),
  ]
  const title = isCurrent ? 'Queues' : 'Queues, as last known'
  return rows.length === 0 ? null : table('queues', title, ['Queue', 'Workers', ...Object.keys(STATES)], rows)
}

/**
 * Renders the most recently failed jobs; null if there are none.
 * @param details - whether to show their ids and errors
 */
export function failuresTable(application: ApplicationStatus | undefined, details: boolean): Markup | null {
  const rows = (application?.failures ?? []).map(({ queue, id, isBullmq, agoMs, message }) =>
    tableRow('failure', headingOf(queue, isBullmq), [
      ['Job', details ? html`<span class="name">${cut(id, 80)}</span>` : 'hidden'],
      ['Failed', `${duration(agoMs)} ago`],
      ['Error', details ? html`<span class="name">${cut(message, MAX_ERROR_CHARACTERS)}</span>` : HIDDEN_ERROR],
    ]),
  )
  return rows.length === 0 ? null : table('failures', 'Latest failed jobs', ['Queue', 'Job', 'Failed', 'Error'], rows)
}

function cut(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length).replace(/[\ud800-\udbff]$/, '')}…` : text
}

function headingOf(name: string, isBullmq: boolean): Markup {
  // Hide BullMQ's default prefix `bull:`, because users know the queue by its name alone.
  const shown = isBullmq ? name.replace(/^bull:/, '') : name
  return html`<span class="id">${shown}</span>${isBullmq ? html`<small>BullMQ</small>` : null}`
}

function queueRow(
  heading: Markup,
  workers: Markup,
  counts: StatusPageQueue['counts'],
  oldestMs?: number | null,
): Markup {
  const oldest = typeof oldestMs === 'number' ? html`<small>oldest ${duration(oldestMs)}</small>` : null
  const cells = Object.entries(STATES).map(([title, state]): Cell => {
    return [title, html`${count(counts[state])}${state === 'waiting' ? oldest : null}`]
  })
  return tableRow('queue', heading, [['Workers', workers], ...cells])
}

function bullmqWorkersOf({ workers, isPaused, counts }: QueueStatus): Markup {
  if (isPaused) return html`<b class="stuck">paused</b><small>until a process calls resume()</small>`
  if (workers > 0) return html`${counted(workers, 'worker', 'workers')}`
  return counts.waiting === 0
    ? html`none`
    : html`<b class="stuck">none</b><small>jobs wait until a Worker asks for one</small>`
}

function workersOf({ capacity = 0, isPaused, counts }: StatusPageQueue): Markup {
  if (isPaused) return html`<b class="stuck">paused</b><small>until a process calls resume()</small>`
  if (capacity > 0) return html`${counted(capacity, 'job', 'jobs')} at a time`
  return counts.waiting === 0
    ? html`none`
    : html`<b class="stuck">none</b><small>jobs wait until a process calls work()</small>`
}
