// The tables of states on disk and of snapshots in progress. Each is left out while it would be empty. A malformed
// field of another node's status is skipped, so that the rest of that status is still shown.
import { transferOf } from '../../node/diagnosis/snapshot-findings.js'
import { type ByteProgress, isCount, percentOf, progressIn, progressText } from '../../node/reporting/progress-text.js'
import type { MemberView, Overview } from '../overview.js'
import { bytes, count, counted, duration } from './format.js'
import { html, type Markup } from './markup.js'
import { table, tableRow } from './table.js'

/** Maximum number of states on disk that are listed for one member; the rest appear as a count. */
const MAX_STATES = 64
const OWN_WORK = { writing: 'Writing', receiving: 'Receiving', restoring: 'Restoring' } as const

export function snapshotsTable({ members, leader }: Overview): Markup | null {
  const rows = members.flatMap((view) => {
    const own = progressIn(view.own?.snapshotProgress, 'writing', 'receiving', 'restoring')
    const transfers = view.member.id === leader?.id ? members.flatMap((peer) => transferRows(view, peer)) : []
    return [...(own === null ? [] : [workRow(view, OWN_WORK[own.activity], progressBar(own))]), ...transfers]
  })
  return rows.length === 0 ? null : table('snapshots', 'Snapshots in progress', ['Member', 'Work', 'Progress'], rows)
}

export function statesTable({ members }: Overview): Markup | null {
  const rows = members.flatMap((view) => {
    const states: unknown = view.own?.statesOnDisk
    if (!Array.isArray(states)) return []
    const shown = states.slice(0, MAX_STATES).flatMap((state: unknown) => stateRows(view, state))
    if (states.length <= MAX_STATES) return shown
    const more = `and ${counted(states.length - MAX_STATES, 'more state', 'more states')}`
    return [...shown, tableRow('state', headingOf(view), [['', more, 3]])]
  })
  const columns = ['Member', 'State', 'Committed up to', 'Commit time']
  return rows.length === 0 ? null : table('states', 'States on disk', columns, rows)
}

function transferRows(leader: MemberView, { member: { id }, peer, own }: MemberView): readonly Markup[] {
  const transfer = transferOf(peer)
  if (transfer === null) return []
  if (transfer.activity === 'preparing') return [workRow(leader, `Preparing for ${id}`, progressBar(transfer))]
  if (transfer.activity === 'sending') return [workRow(leader, `Sending to ${id}`, progressBar(transfer))]
  // Omit the leader's row if the peer reports its own restore progress, which is more detailed.
  if (progressIn(own?.snapshotProgress, 'restoring') !== null) return []
  return [workRow(leader, `Waiting for ${id} to install`, html`${bytes(transfer.doneBytes)}`)]
}

function workRow(view: MemberView, work: string, progress: Markup): Markup {
  return tableRow('work', headingOf(view), [
    ['Work', html`<span class="name">${work}</span>`],
    ['Progress', progress],
  ])
}

function progressBar(progress: ByteProgress): Markup {
  const percent = percentOf(progress)
  // Hide the bar from screen readers, which get the same figure from the text.
  const bar = percent === null ? null : html`<progress max="100" value="${percent}" aria-hidden="true"></progress>`
  return html`${progressText(progress)}${bar}`
}

function stateRows(view: MemberView, state: unknown): readonly Markup[] {
  const { name, committedIndex, commitMs } = (state ?? {}) as Readonly<Record<string, unknown>>
  if (typeof name !== 'string' || !isCount(committedIndex)) return []
  const isTimed = committedIndex > 0 || commitMs !== 0
  const row = tableRow('state', headingOf(view), [
    ['State', html`<span class="name">${name}</span>`],
    ['Committed up to', committedIndex === 0 ? 'nothing yet' : count(committedIndex)],
    [
      'Commit time',
      isTimed && typeof commitMs === 'number' && isCount(Math.round(commitMs)) ? duration(commitMs) : '–',
    ],
  ])
  return [row]
}

function headingOf({ member }: MemberView): Markup {
  return html`<span class="id">${member.id}</span>`
}
