// The warnings at the top of the status page about roles, locks, queues and budgets, with links to their tables.
import type { ApplicationStatus } from '../../node/reporting/application-status.js'
import type { Overview } from '../overview.js'
import { NEARLY_FULL, percentOf } from './budgets.js'
import { counted } from './format.js'
import { absenceOf } from './holders.js'
import { html, type Markup } from './markup.js'
import type { StatusPageQueue } from './queues.js'

/** Budgets that get no warning when full, because they normally are full and evict only expendable data. */
const ROUTINE = ['cache', 'doneJobs', 'bullmqDoneJobs']

export function attention(
  overview: Overview,
  queues: readonly StatusPageQueue[],
  application: ApplicationStatus | undefined,
): Markup | null {
  if (application === undefined) return null
  const { roles, locks, bullmqQueues, budgets } = application
  const stuck = (holders: typeof roles): number =>
    holders.items.filter(({ holder }) => absenceOf(overview, holder) !== null).length
  const unserved = [
    ...queues.filter(({ capacity }) => !capacity),
    ...bullmqQueues.items.filter(({ workers }) => workers === 0),
  ]
  const idle = unserved.filter(({ counts, isPaused }) => counts.waiting > 0 && !isPaused).length
  const failed = [...queues, ...bullmqQueues.items].reduce((sum, { counts }) => sum + counts.failed, 0)
  const full = Object.entries(budgets).filter(([name, { ratio }]) => ratio >= NEARLY_FULL && !ROUTINE.includes(name))
  const items = [
    ...linkTo('roles', stuck(roles), ['role is', 'roles are'], 'held by a missing process'),
    ...linkTo('locks', stuck(locks), ['lock is', 'locks are'], 'held by a missing process'),
    ...linkTo('queues', idle, ['queue has', 'queues have'], 'waiting jobs and no worker'),
    ...linkTo('failures', failed, ['job has', 'jobs have'], 'failed'),
    ...full.map(
      ([name, budget]) => html`<li><a href="#budgets">The budget ${name} is ${percentOf(budget)} full</a></li>`,
    ),
  ]
  if (items.length === 0) return null
  return html`<section class="attention" aria-labelledby="attention"><h2 id="attention">In the application</h2><ul>${items}</ul></section>`
}

function linkTo(id: string, number: number, [one, many]: readonly [string, string], text: string): readonly Markup[] {
  return number === 0 ? [] : [html`<li><a href="#${id}">${counted(number, one, many)} ${text}</a></li>`]
}
