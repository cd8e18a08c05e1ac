// The tables of roles and locks: who holds each, for how long, and how many wait.
import type { ApplicationStatus, Excerpt, HolderStatus } from '../../node/reporting/application-status.js'
import type { MemberState } from '../member-state.js'
import type { Overview } from '../overview.js'
import { count, duration } from './format.js'
import { html, type Markup } from './markup.js'
import { moreRow, table, tableRow } from './table.js'

const MISSING: readonly MemberState['kind'][] = ['cutOff', 'silent', 'down', 'away', 'refused']
const KINDS = {
  roles: { title: 'Roles', column: 'Role', waiting: 'On standby', nouns: ['role', 'roles'] },
  locks: { title: 'Locks', column: 'Lock', waiting: 'Waiting', nouns: ['lock', 'locks'] },
} as const

export function holdersTables(overview: Overview, application: ApplicationStatus | undefined): readonly Markup[] {
  if (application === undefined) return []
  return (['roles', 'locks'] as const).flatMap((kind) => holdersTable(overview, kind, application[kind]) ?? [])
}

/** Returns the status label of a role or lock holder that is unreachable; null if it is reachable. */
export function absenceOf({ members }: Overview, holder: string): string | null {
  const standing = members.find(({ member }) => member.id === holder)?.standing
  return standing !== undefined && MISSING.includes(standing.kind) ? standing.word : null
}

function holdersTable(
  overview: Overview,
  kind: keyof typeof KINDS,
  { items, total }: Excerpt<HolderStatus>,
): Markup | null {
  if (total === 0) return null
  const { title, column, waiting: waitingTitle, nouns } = KINDS[kind]
  const rows = items.map(({ name, holder, heldMs, waiting }) => {
    const absence = absenceOf(overview, holder)
    const note = overview.isWorking ? 'until that process is declared dead' : 'until there is a leader again'
    const warning =
      absence === null ? null : html`, <b class="stuck">${absence.toLowerCase()}</b><small>${note}</small>`
    return tableRow('holder', html`<span class="id">${name}</span>`, [
      ['Held by', html`<span class="name">${holder}</span>${warning}`],
      ['For', duration(heldMs)],
      [waitingTitle, count(waiting)],
    ])
  })
  const heading = overview.self.quorumOk ? title : `${title}, as last known`
  return table(
    kind,
    heading,
    [column, 'Held by', 'For', waitingTitle],
    [...rows, ...moreRow(total - items.length, nouns, 3)],
  )
}
