// The queues of a cluster as a table. It never shows job data.
import { html, type Markup } from './markup.js'
import { type Cell, table, tableRow } from './table.js'
import { count, counted } from './format.js'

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

/**
 * Renders the queues table; null if there are no queues.
 * @param isCurrent - whether this process is in contact with a leader
 */
export function queuesTable(queues: readonly StatusPageQueue[], isCurrent: boolean): Markup | null {
  const rows = queues.map((queue) => {
    const counts = Object.entries(STATES).map(([title, state]): Cell => [title, count(queue.counts[state])])
    return tableRow('queue', html`<span class="id">${queue.name}</span>`, [['Workers', workersOf(queue)], ...counts])
  })
  const title = isCurrent ? 'Queues' : 'Queues, as last known'
  return rows.length === 0 ? null : table('queues', title, ['Queue', 'Workers', ...Object.keys(STATES)], rows)
}

function workersOf({ capacity = 0, isPaused, counts }: StatusPageQueue): Markup {
  if (isPaused) return html`<b class="stuck">paused</b><small>until a process calls resume()</small>`
  if (capacity > 0) return html`${counted(capacity, 'job', 'jobs')} at a time`
  return counts.waiting === 0
    ? html`none`
    : html`<b class="stuck">none</b><small>jobs wait until a process calls work()</small>`
}
