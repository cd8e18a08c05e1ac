// Recent events, newest first.
import type { Recorder } from '../recorder.js'
import type { PageEvent } from '../timeline.js'
import { html, type Markup } from './markup.js'
import { shape } from './shapes.js'
import { duration, moment } from './format.js'

interface EventsOptions {
  /** Id of the node that recorded the events. */
  readonly id: string
  /** Current time, in ms since the Unix epoch. */
  readonly now: number
  /**
   * Whether the cluster is healthy now. Past problems are then shown in grey, so that a healthy page has no warning
   * colours.
   */
  readonly isHealthy: boolean
}

export function events({ timeline, sinceMs }: Recorder, { id, now, isHealthy }: EventsOptions): Markup {
  const items = timeline.events.map((event) => {
    const often = event.times === 1 ? null : html` <small>${event.times} times</small>`
    return html`<li>${shape(event.kind)}${timeOf(event, now)}<span>${event.text}${often}${doubtOf(event, now)}</span></li>
`
  })
  const list =
    items.length === 0
      ? html`<p>None yet. Elections, membership changes, snapshots and outages will be listed here.</p>`
      : html`<ol class="${isHealthy ? 'events over' : 'events'}">${items}</ol>`
  return html`<section aria-labelledby="events"><h2 id="events">Recent events</h2>
<p class="note">Recorded by '${id}' since ${moment(sinceMs, now)}. Times are UTC.</p>
${list}</section>`
}

function timeOf({ atMs, afterMs }: PageEvent, now: number): Markup {
  const age = now - atMs < 1_000 ? 'just now' : `${duration(Math.round((now - atMs) / 1_000) * 1_000)} ago`
  const text =
    afterMs === undefined ? html`${moment(atMs, now)}<small>${age}</small>` : html`before ${moment(atMs, now)}`
  return html`<time datetime="${new Date(atMs).toISOString()}">${text}</time>`
}

function doubtOf({ afterMs }: PageEvent, now: number): Markup | null {
  if (afterMs === undefined) return null
  return html` <small>${afterMs === null ? 'exact time unknown' : `some time after ${moment(afterMs, now)}`}</small>`
}
