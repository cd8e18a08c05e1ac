// Membership change requests, and how their answers get back. The client may be on the leader or on another node, which forwards the
// request and repeats it until it is answered. The leader remembers the last request of each node, so that a duplicate never takes effect
// twice: a late duplicate of a `remove` would take out a node that was added again since.
import { findMember } from './configuration.js'
import { type Core, currentConfiguration } from './core.js'
import type { ChangeMembershipEvent } from './event.js'
import { beginChange, cancelChange, repeatChange, supersedeChange } from './membership.js'
import type { MembershipRequest, MembershipResponse } from './messages.js'
import { answerTo } from './membership-answers.js'
import type { ChangeOutcome } from './output.js'
import { send } from './send.js'
import type { NodeId } from './types.js'

/** Maximum number of nodes whose last request a leader remembers in one term. More than a cluster has members. */
const MAX_CHANGE_ORIGINS = 256

/**
 * The numbers up to this one belong to the requests by which a node joins. A leader remembers the last number of each node, so the requests
 * that it makes as a member use higher numbers.
 */
export const LAST_JOIN_NUMBER: number = 2 ** 32

/** A client of this node asks for a change: a leader begins it, any other node forwards it to the leader. */
export function onChangeMembership(core: Core, { id, change: asked, force }: ChangeMembershipEvent): void {
  const { state, output } = core
  if (state.role === 'leader') {
    beginChange(core, { id, origin: null, boot: 0, asked, force })
  } else if (state.leaderId === null) {
    output.changes.push({ type: 'retry', id })
  } else if (state.forwardedChange !== null) {
    output.changes.push({ type: 'refused', id, reason: 'pending', problem: '' })
  } else {
    state.forwardedChange = { id, asked, force, sentAt: state.now }
    askLeader(core, state.leaderId)
  }
}

/** The client of this node that asked for the change gave up. */
export function onCancelChange(core: Core, id: number): void {
  const { state, options } = core
  cancelChange(core, id, null)
  if (state.forwardedChange?.id !== id) return
  state.forwardedChange = null
  if (state.leaderId === null) return
  const [term, boot] = [state.currentTerm, options.boot]
  send(core, state.leaderId, { type: 'membershipRequest', term, boot, number: id, change: null, force: false })
}

/**
 * Repeats a forwarded request once per election timeout, with the same number, because it or its answer may be lost. This continues while
 * progress is reported: it shows the leader that somebody is still waiting.
 */
export function repeatForwardedChange(core: Core): void {
  const { state, options } = core
  const { forwardedChange, leaderId } = state
  if (forwardedChange === null || leaderId === null) return
  if (state.now < forwardedChange.sentAt + options.electionTimeoutMs) return
  state.forwardedChange = { ...forwardedChange, sentAt: state.now }
  askLeader(core, leaderId)
}

/** The leader or this node's role has changed. The old leader may never answer, so the client has to ask the next one. */
export function restartForwardedChange({ state, output }: Core): void {
  if (state.forwardedChange === null) return
  output.changes.push({ type: 'retry', id: state.forwardedChange.id })
  state.forwardedChange = null
}

/** Another node asks for a change. A number that was answered gets the same answer again, and an earlier number gets none. */
export function handleMembershipRequest(core: Core, from: NodeId, message: MembershipRequest): void {
  const { state } = core
  const { boot, number, change: asked, force } = message
  if (state.role !== 'leader' || message.term !== state.currentTerm) {
    send(core, from, { ...answerTo(core, message), outcome: 'notLeader', ...wayToLeader(core, from) })
    return
  }
  const known = state.changeOrigins.get(from)
  if (known === undefined && state.changeOrigins.size >= MAX_CHANGE_ORIGINS && !forgetFormerOrigin(core)) return
  if (known !== undefined && (boot < known.boot || (boot === known.boot && number < known.number))) return
  if (known?.boot === boot && known.number === number) {
    if (asked === null) cancelChange(core, number, from)
    else if (known.answer !== null) send(core, from, known.answer)
    else repeatChange(core, number, from)
    return
  }
  supersedeChange(core, from)
  if (asked === null) {
    // This cancellation has overtaken its request, which must not act when it arrives.
    state.changeOrigins.set(from, { boot, number, answer: { ...answerTo(core, message), outcome: 'cancelled' } })
    return
  }
  state.changeOrigins.set(from, { boot, number, answer: null })
  beginChange(core, { id: number, origin: from, boot, asked, force })
}

/**
 * Nodes come and go, and a term may last for months. Forgetting a former member that has had its answer is safe, except that a duplicate of
 * its request, older than those of hundreds of other nodes, would count as new. Returns whether there was one.
 */
function forgetFormerOrigin({ state }: Core): boolean {
  const configuration = currentConfiguration(state)
  for (const [id, { answer }] of state.changeOrigins)
    if (answer !== null && findMember(configuration, id) === null) return state.changeOrigins.delete(id)
  return false
}

/** A node that wants to join knows only this node. A member finds the leader by itself. */
function wayToLeader({ state }: Core, from: NodeId): Pick<MembershipResponse, 'member' | 'configuration'> {
  const configuration = currentConfiguration(state)
  if (findMember(configuration, from) !== null) return { member: '', configuration: null }
  return { member: state.leaderId ?? '', configuration }
}

/** The leader's answer. It is ignored if it is for an earlier boot, or for a request that nobody waits for any more. */
export function handleMembershipResponse(core: Core, message: MembershipResponse): void {
  const { state, options, output } = core
  const { forwardedChange } = state
  if (forwardedChange === null || message.boot !== options.boot || message.number !== forwardedChange.id) return
  output.changes.push(outcomeOf(message))
  if (message.outcome !== 'progress') state.forwardedChange = null
}

function askLeader(core: Core, leader: NodeId): void {
  const { state, options } = core
  if (state.forwardedChange === null) return
  const { id: number, asked: change, force } = state.forwardedChange
  send(core, leader, { type: 'membershipRequest', term: state.currentTerm, boot: options.boot, number, change, force })
}

function outcomeOf({
  number: id,
  outcome,
  problem,
  member,
  index,
  lastIndex,
  configuration,
}: MembershipResponse): ChangeOutcome {
  switch (outcome) {
    case 'done':
      return configuration === null ? { type: 'retry', id } : { type: 'done', id, index, configuration }
    case 'progress':
      return { type: 'progress', id, member, matchIndex: index, lastIndex }
    case 'notLeader':
    case 'steppedDown':
      return { type: 'retry', id }
    case 'pending':
    case 'transferring':
    case 'invalid':
      return { type: 'refused', id, reason: outcome, problem }
    default:
      return { type: 'ended', id, reason: outcome, member }
  }
}
