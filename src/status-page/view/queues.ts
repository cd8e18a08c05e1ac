// The queues of a cluster as a table. It shows no data of any job.
import { html, type Markup } from './markup.js'
import { type Cell, table, tableRow } from './table.js'
import { count, counted } from './words.js'

/** A queue, as `cluster.queues()` lists it. */
export interface PageQueue {
  /** Of the queue. */
  readonly name: string
  /** How many jobs are in each state. */
  readonly counts: Readonly<Record<'waiting' | 'delayed' | 'running' | 'done' | 'failed', number>>
  /** How many jobs its workers can run at a time. */
  readonly room: number
  /** No job begins. */
  readonly isPaused: boolean
}

const STATES = { Waiting: 'waiting', Delayed: 'delayed', Running: 'running', Done: 'done', Failed: 'failed' } as const

/** Null when there is none. */
export function queuesTable(queues: readonly PageQueue[]): Markup | null {
  const rows = queues.map((queue) => {
    const counts = Object.entries(STATES).map(([title, state]): Cell => [title, count(queue.counts[state])])
    return tableRow('queue', html`<span class="id">${queue.name}</span>`, [['Workers', workersOf(queue)], ...counts])
  })
  return rows.length === 0 ? null : table('queues', 'Queues', ['Queue', 'Workers', ...Object.keys(STATES)], rows)
}

function workersOf({ room, isPaused, counts }: PageQueue): Markup {
  if (isPaused) return html`<b>paused</b><small>until a process calls resume</small>`
  if (room > 0) return html`${counted(room, 'job', 'jobs')} at a time`
  return counts.waiting === 0 ? html`none` : html`<b>none</b><small>jobs wait until a process calls work</small>`
}
