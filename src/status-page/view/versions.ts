// The table of state machine versions. It is left out while every member knows only version 1 of a single state machine.
import type { StateVersionStatus } from '../../node/reporting/version-status.js'
import type { Overview } from '../overview.js'
import { count, UNKNOWN } from './format.js'
import { html, type Markup } from './markup.js'
import { table, tableRow } from './table.js'

export function versionsTable({ members }: Overview): Markup | null {
  const known = members.flatMap(({ own }) => own?.stateVersion ?? [])
  const heldBackBy = new Set(known.flatMap((each) => each.heldBackBy))
  if (heldBackBy.size === 0 && known.every(({ newest }) => newest === 1)) return null
  const rows = members.flatMap(({ member: { id }, own, standing }) => {
    if (standing.kind === 'away' && !heldBackBy.has(id)) return []
    return tableRow('version', html`<span class="id">${id}</span>`, [
      ['In force', versionsOf(own?.stateVersion, 'inForce')],
      ['Supports', versionsOf(own?.stateVersion, 'newest')],
      ['Upgrade', heldBackBy.has(id) ? html`<strong>Holds it back</strong>` : UNKNOWN],
    ])
  })
  return table('versions', 'State machine versions', ['Member', 'In force', 'Supports', 'Upgrade'], rows)
}

function versionsOf(status: StateVersionStatus | undefined, field: 'inForce' | 'newest'): string | Markup {
  if (!status) return UNKNOWN
  if (status.parts.length === 0) return count(status[field])
  const parts = status.parts.map((part) => html`<li><small>${part.name}</small> ${count(part[field])}</li>`)
  return html`<ul class="facts">${parts}</ul>`
}
