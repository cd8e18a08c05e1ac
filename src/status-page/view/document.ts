// The whole page, and the content security policy that allows only its own script and style.
import { createHash } from 'node:crypto'
import type { ApplicationStatus } from '../../node/reporting/application-status.js'
import type { Overview } from '../overview.js'
import type { Recorder } from '../recorder.js'
import { attention } from './attention.js'
import { budgetsTable } from './budgets.js'
import { events } from './events.js'
import { figures } from './figures.js'
import { holdersTables } from './holders.js'
import { html, Markup } from './markup.js'
import { logsTable, membersTable, metadataTable } from './members.js'
import { failuresTable, type StatusPageQueue, queuesTable } from './queues.js'
import { SCRIPT } from './script.js'
import { ALL_SHAPES } from './shapes.js'
import { snapshotsTable, statesTable } from './snapshots.js'
import { STYLE } from './style.js'
import { verdict, verdictOf } from './verdict.js'
import { versionsTable } from './versions.js'

const [SCRIPT_HASH, STYLE_HASH] = [SCRIPT, STYLE].map(hashOf)
/** Distinguishes this page from that of another release. */
const PAGE = hashOf(`${SCRIPT}${STYLE}${ALL_SHAPES.text}`)
/** How many other members the page suggests when its own node doesn't answer. */
const MAX_SUGGESTED = 3
const ICONS = { good: '#0a7a55', warn: '#d98200', bad: '#c3342b' }

/** Value of the Content-Security-Policy header. */
export const POLICY: string = [
  "default-src 'none'",
  `script-src '${SCRIPT_HASH}'`,
  `style-src '${STYLE_HASH}'`,
  "connect-src 'self'",
  'img-src data:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

interface Moment {
  /** Current time on the recorder's clock, in ms. */
  readonly now: number
  /** Wall clock, in ms since the Unix epoch. */
  readonly wallTime: number
  readonly queues?: readonly StatusPageQueue[]
  readonly application?: ApplicationStatus | undefined
  /** Whether to show the ids and errors of failed jobs. */
  readonly details?: boolean
}

export function documentOf(overview: Overview, recorder: Recorder, moment: Moment): string {
  const { now, wallTime, queues = [], application, details = false } = moment
  const isCurrent = overview.self.quorumOk
  const { id, clusterId } = overview.self
  const { tone, title } = verdictOf(overview)
  const time = `${new Date(wallTime).toISOString().slice(11, 19)} UTC`
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>${title} – ${id}</title>
<meta name="viewport" content="width=device-width"><meta name="robots" content="noindex">
<link rel="icon" href="${iconOf(tone)}" data-lost="${iconOf('bad')}"><style>${new Markup(STYLE)}</style></head>
<body>${ALL_SHAPES}
<header><div><h1>Raft cluster</h1><p>${clusterId === '' ? 'As' : `Cluster ${clusterId}, as`} ${id} sees it</p></div>
<div class="live"><p id="live" role="status">As of ${time}. Reload the page to update it.</p><button id="pause" type="button" hidden>Pause</button></div></header>
<main data-page="${PAGE}" data-time="${time}" data-id="${id}" data-others="${otherMembers(overview)}">${verdict(overview)}${attention(overview, queues, application)}
${figures(overview, recorder, now)}
${membersTable(overview)}
${snapshotsTable(overview)}${holdersTables(overview, application)}
${queuesTable(queues, application, isCurrent)}${failuresTable(application, details)}${budgetsTable(application)}
${logsTable(overview)}${statesTable(overview)}${versionsTable(overview)}
${events(recorder, { id, now: wallTime, isHealthy: tone === 'good' })}
${metadataTable(overview)}</main>
<script>${new Markup(SCRIPT)}</script></body></html>
`.text
}

/** Names a few members whose pages can be opened instead of this one; empty if there are none. */
function otherMembers({ self, members }: Overview): string {
  const ids = members.map(({ member }) => member.id).filter((id) => id !== self.id)
  return ids
    .slice(0, MAX_SUGGESTED)
    .map((id) => `'${id}'`)
    .join(' or ')
}

/** The icon of the tab. Without an inline icon the browser would request a file. */
function iconOf(tone: keyof typeof ICONS): string {
  const sign = { good: 'm9 17 5 5 9-11', warn: 'M16 8v9M16 23v.5', bad: 'm10 10 12 12m0-12L10 22' }[tone]
  const drawing =
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="8" fill="${ICONS[tone]}"/>` +
    `<path d="${sign}" fill="none" stroke="#fff" stroke-width="4" stroke-linecap="round"/></svg>`
  return `data:image/svg+xml,${encodeURIComponent(drawing)}`
}

function hashOf(text: string): string {
  return `sha256-${createHash('sha256').update(text).digest('base64')}`
}
