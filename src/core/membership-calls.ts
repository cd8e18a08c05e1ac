// Routes membership change requests and their responses. A client may be on the leader, or on another node, which
// forwards the request and retries until it gets a response. The leader deduplicates by each node's last request.
// Otherwise a delayed duplicate of a `remove` could remove a node that has since been added again.
import { awaitedVoters, droppedMember, pendingRefusal } from './awaited-members.js'
import { findMember } from './configuration.js'
import { type Core, currentConfiguration } from './core.js'
import type { ChangeMembershipEvent } from './event.js'
import { recordOf } from './incarnations.js'
import { beginChange, cancelChange, repeatChange, supersedeChange } from './membership.js'
import type { MembershipRequest, MembershipResponse } from './messages.js'
import { buildResponse } from './membership-responses.js'
import type { ChangeOutcome } from './output.js'
import { send } from './send.js'
import type { ChangeOrigin, CoreView } from './state.js'
import type { NodeId } from './types.js'

/** Maximum number of nodes whose last request a leader remembers in one term. More than a cluster has members. */
const MAX_CHANGE_ORIGINS = 256

/**
 * Highest request number reserved for requests to join the cluster. A node's later requests as a member use higher
 * numbers, because the leader ignores numbers below the last one that it saw from that node.
 */
export const LAST_JOIN_NUMBER: number = 2 ** 32

/** Handles a membership change from a local client. A leader starts it; any other node forwards it to the leader. */
export function onChangeMembership(core: Core, { id, change: asked, force }: ChangeMembershipEvent): void {
  const { state, output } = core
  if (state.role === 'leader') {
    beginChange(core, { id, origin: null, boot: 0, asked, force })
  } else if (state.leaderId === null) {
    output.changes.push({ type: 'retry', id })
  } else if (state.forwardedChange === null) {
    state.forwardedChange = { id, asked, force, sentAt: state.now }
    sendChangeToLeader(core, state.leaderId)
  } else if (droppedMember(state, asked) !== undefined || (force && awaitsCheck(state))) {
    // Only the leader knows whether the earlier change can still be cancelled, so its answer must come first.
    sendCancellation(core, state.forwardedChange.id)
    output.changes.push({ type: 'retry', id })
  } else {
    output.changes.push(pendingRefusal(state, id))
  }
}

/** Whether the change that this node has forwarded waits for a check that `force` skips. */
function awaitsCheck(state: CoreView): boolean {
  return awaitedVoters(state).length > 0 || state.forwardedChange?.checksLearner === true
}

/** Cancels a membership change that a local client requested. */
export function onCancelChange(core: Core, id: number): void {
  const { state } = core
  cancelChange(core, id, null)
  if (state.forwardedChange?.id !== id) return
  state.forwardedChange = null
  sendCancellation(core, id)
}

function sendCancellation(core: Core, id: number): void {
  const { state, options } = core
  if (state.leaderId === null) return
  const term = state.currentTerm
  const boot = options.boot
  send(core, state.leaderId, { type: 'membershipRequest', term, boot, number: id, change: null, force: false })
}

/**
 * Resends a forwarded request with the same number once per election timeout, because the request or its response may
 * be lost. Continues even while progress is reported, to show the leader that the client is still waiting.
 */
export function repeatForwardedChange(core: Core): void {
  const { state, options } = core
  const { forwardedChange, leaderId } = state
  if (forwardedChange === null || leaderId === null) return
  if (state.now < forwardedChange.sentAt + options.electionTimeoutMs) return
  state.forwardedChange = { ...forwardedChange, sentAt: state.now }
  sendChangeToLeader(core, leaderId)
}

/**
 * Asks the client to retry its forwarded change after a change of leader or role, because the old leader may never
 * respond.
 */
export function restartForwardedChange({ state, output }: Core): void {
  if (state.forwardedChange === null) return
  output.changes.push({ type: 'retry', id: state.forwardedChange.id })
  state.forwardedChange = null
}

/**
 * Handles a membership change forwarded by another node. A duplicate gets the cached response, and an older request
 * number is ignored.
 */
export function handleMembershipRequest(core: Core, from: NodeId, message: MembershipRequest): void {
  const { state } = core
  const { boot, number, change: asked, force } = message
  if (state.role !== 'leader' || message.term !== state.currentTerm) {
    send(core, from, { ...buildResponse(core, message), outcome: 'notLeader', ...leaderHint(core, from) })
    return
  }
  const held = state.changeOrigins.get(from)
  if (held === undefined && state.changeOrigins.size >= MAX_CHANGE_ORIGINS && !evictFormerOrigin(core)) return
  const fresh = (): ChangeOrigin => ({ boot, number: -1, answer: null })
  const known = recordOf(held, { boot, storeId: state.peerStoreIds.get(from) }, fresh)
  if (known === null || number < known.number) return
  if (known.number === number) {
    // Ignore a request from before the sender's restart, which must not cancel or answer a membership change that the
    // sender has requested since.
    if (known !== held) return
    if (asked === null) cancelChange(core, number, from)
    else if (known.answer !== null) send(core, from, known.answer)
    else repeatChange(core, number, from)
    return
  }
  supersedeChange(core, from)
  if (asked === null) {
    // The cancellation arrived before the request that it cancels. Cache a `cancelled` response, so that the request
    // has no effect when it arrives.
    state.changeOrigins.set(from, {
      ...known,
      number,
      answer: { ...buildResponse(core, message), outcome: 'cancelled' },
    })
    return
  }
  state.changeOrigins.set(from, { ...known, number, answer: null })
  beginChange(core, { id: number, origin: from, boot, asked, force })
}

/**
 * Evicts one former member from the table that deduplicates membership requests, provided that its request has
 * completed. Returns whether there was one. Needed because membership may change many times in a term that lasts
 * months. The only risk is that a duplicate of its request counts as new, if it arrives after the requests of hundreds
 * of other nodes.
 */
function evictFormerOrigin({ state }: Core): boolean {
  const configuration = currentConfiguration(state)
  for (const [id, { answer }] of state.changeOrigins) {
    if (answer !== null && findMember(configuration, id) === null) return state.changeOrigins.delete(id)
  }
  return false
}

/**
 * Returns a leader hint for a non-member, because a joining node knows only this node. Members find the leader on their
 * own.
 */
function leaderHint({ state }: Core, from: NodeId): Pick<MembershipResponse, 'member' | 'configuration'> {
  const configuration = currentConfiguration(state)
  if (findMember(configuration, from) !== null) return { member: '', configuration: null }
  return { member: state.leaderId ?? '', configuration }
}

/**
 * Handles the leader's response to a forwarded change. Ignored if it is for an earlier boot or a request that is no
 * longer pending.
 */
export function handleMembershipResponse(core: Core, message: MembershipResponse): void {
  const { state, options, output } = core
  const { forwardedChange } = state
  if (forwardedChange === null || message.boot !== options.boot || message.number !== forwardedChange.id) return
  output.changes.push(outcomeOf(message))
  const awaited = [...new Set(forwardedChange.awaited).add(message.member)]
  const check = message.lastApplied !== undefined && { checksLearner: true }
  state.forwardedChange = message.outcome === 'progress' ? { ...forwardedChange, awaited, ...check } : null
}

function sendChangeToLeader(core: Core, leader: NodeId): void {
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
  lastApplied,
  configuration,
}: MembershipResponse): ChangeOutcome {
  switch (outcome) {
    case 'done':
      return configuration === null ? { type: 'retry', id } : { type: 'done', id, index, configuration }
    case 'progress': {
      const snapshotOffset = Number(problem)
      return {
        type: 'progress',
        id,
        member,
        matchIndex: index,
        lastIndex,
        ...(snapshotOffset > 0 && { snapshotOffset }),
        ...(lastApplied !== undefined && { lastApplied }),
      }
    }
    case 'notLeader':
    case 'steppedDown':
      return { type: 'retry', id }
    case 'pending':
    case 'transferring':
    case 'invalid':
      return { type: 'refused', id, reason: outcome, problem }
    default:
      return { type: 'ended', id, reason: outcome, member, ...(problem && { problem }) }
  }
}
