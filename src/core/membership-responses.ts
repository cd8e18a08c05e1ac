// Reports the outcome of a membership change to the requester: a local client, or the node that forwarded the request.
// The last response to each node is cached for duplicate requests.
import type { Core } from './core.js'
import type { MembershipRequest, MembershipResponse } from './messages.js'
import type { ChangeOutcome } from './output.js'
import { send } from './send.js'
import type { Change } from './state.js'

/** Responds to the local client, or to the node that forwarded the change. */
export function respondToChange(core: Core, to: Pick<Change, 'id' | 'origin' | 'boot'>, outcome: ChangeOutcome): void {
  const { id, origin, boot } = to
  const { state, output } = core
  if (origin === null) {
    output.changes.push(outcome)
    return
  }
  const known = state.changeOrigins.get(origin)
  if (known?.number !== id || known.boot !== boot) return
  const answer = { ...buildResponse(core, { boot, number: id }), ...fieldsOf(outcome) }
  if (outcome.type !== 'progress') state.changeOrigins.set(origin, { ...known, answer })
  send(core, origin, answer)
}

type Fields = Omit<MembershipResponse, 'type' | 'term' | 'boot' | 'number'>

const EMPTY_FIELDS: Fields = { outcome: 'done', problem: '', member: '', index: 0, lastIndex: 0, configuration: null }

/** Builds a response to another node's request, with the outcome still to be filled in. */
export function buildResponse(
  { state }: Core,
  { boot, number }: Pick<MembershipRequest, 'boot' | 'number'>,
): MembershipResponse {
  return { type: 'membershipResponse', term: state.currentTerm, boot, number, ...EMPTY_FIELDS }
}

function fieldsOf(outcome: ChangeOutcome): Fields {
  switch (outcome.type) {
    case 'refused':
      return { ...EMPTY_FIELDS, outcome: outcome.reason, problem: outcome.problem }
    case 'progress':
      return {
        ...EMPTY_FIELDS,
        outcome: 'progress',
        problem: String(outcome.snapshotOffset ?? ''),
        member: outcome.member,
        index: outcome.matchIndex,
        lastIndex: outcome.lastIndex,
        ...(outcome.lastApplied !== undefined && { lastApplied: outcome.lastApplied }),
      }
    case 'done':
      return { ...EMPTY_FIELDS, index: outcome.index, configuration: outcome.configuration }
    case 'ended':
      return { ...EMPTY_FIELDS, outcome: outcome.reason, member: outcome.member, problem: outcome.problem ?? '' }
    case 'retry':
      return { ...EMPTY_FIELDS, outcome: 'notLeader' }
  }
}
