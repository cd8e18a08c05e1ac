// The leader's side of leadership transfer (thesis §3.10). The leader stops accepting proposals, brings the target up
// to date, and sends it TimeoutNow. It remains the leader if the transfer doesn't complete within an election timeout
// (H20). The target must still win an election. The target's side is in election.ts.
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { TransferEvent } from './event.js'
import { endLease } from './lease.js'
import type { TransferEndReason, TransferRefusal } from './output.js'
import { isVoter } from './quorum.js'
import { send } from './send.js'
import type { Transfer } from './state.js'
import { bestSuccessor } from './successor.js'
import type { NodeId } from './types.js'

/**
 * Handles a local request to transfer leadership to `to`, or to the best successor if that is null. The outcome
 * appears in `Output.transfers`.
 */
export function onTransfer(core: Core, { id, to, isOffer, startedAt }: TransferEvent): void {
  const { state, output } = core
  const target = targetOf(core, to)
  if ('refusal' in target) {
    output.transfers.push({ type: 'refused', id, reason: target.refusal })
    return
  }
  beginTransfer(core, id, target.id, isOffer === true ? 'offer' : 'order')
  if (startedAt !== undefined && state.transfer !== null) state.transfer = { ...state.transfer, startedAt }
}

/**
 * Leader only: starts a transfer and rejects proposals until it ends. `id` is 0 for an automatic transfer. An `offer`
 * is sent once and may be declined.
 */
export function beginTransfer(core: Core, id: number, to: NodeId, kind: Transfer['kind'] = 'order'): void {
  const { state, output } = core
  assert(
    state.role === 'leader' && state.transfer === null,
    "a %1 can't start a leadership transfer to %2 now; expected: a leader hands over once at a time",
    state.role,
    to,
  )
  state.transfer = { id, to, kind, startedAt: state.now, timeoutNowAt: null }
  output.transfers.push({ type: 'begun', id, to })
  // No append will carry a pending commit now, and this node may be about to stop.
  if (state.commitBroadcastDeadline !== Number.POSITIVE_INFINITY) state.commitBroadcastDeadline = state.now
  continueTransfer(core)
}

/** Sends TimeoutNow once the target has caught up, and resends it every heartbeat interval in case it was lost. */
export function continueTransfer(core: Core): void {
  const { state, options, rules } = core
  const { transfer } = state
  if (transfer === null) return
  const progress = state.progress.get(transfer.to)
  // A membership change may have removed or demoted the target.
  if (progress === undefined || !state.quorum.incoming.includes(transfer.to)) {
    endTransfer(core, 'notVoter')
    return
  }
  const isImmediate = transfer.kind === 'immediate'
  if (!isImmediate && !rules.isCaughtUp(progress.matchIndex, state.log.lastIndex)) return
  // A leader that has been removed commits all its entries before it hands over. Its clients are waiting for them, and
  // it would never learn of a commit by the next leader.
  if (!isImmediate && !isVoter(state.quorum, options.id) && state.commitIndex < state.log.lastIndex) return
  if (transfer.timeoutNowAt !== null && transfer.kind === 'offer') return
  if (transfer.timeoutNowAt !== null && state.now - transfer.timeoutNowAt < options.heartbeatIntervalMs) return
  state.transfer = { ...transfer, timeoutNowAt: state.now }
  endLease(core)
  send(core, transfer.to, { type: 'timeoutNow', term: state.currentTerm })
}

/**
 * Transfers leadership to the best successor after a committed configuration has removed this leader's vote.
 * Returns true once TimeoutNow is sent or no target is available; the leader then steps down.
 */
export function transferBeforeLeaving(core: Core): boolean {
  const { state } = core
  if (state.transfer === null) {
    const best = bestSuccessor(core)
    if (best === null) return true
    beginTransfer(core, 0, best)
  } else continueTransfer(core)
  return state.transfer !== null && state.transfer.timeoutNowAt !== null
}

/** Aborts a transfer after one election timeout, so that clients aren't blocked any longer (thesis §3.10). */
export function checkTransferTimer(core: Core): void {
  const { state, options, rules } = core
  if (state.transfer === null) return
  // Compare with the exact deadline that scheduled this tick. Subtracting the start time could round to slightly less
  // than an election timeout and miss the expiry.
  const isDue = state.now >= transferDeadline(core)
  const sinceStartMs = isDue ? options.electionTimeoutMs : state.now - state.transfer.startedAt
  if (rules.isTransferOver(sinceStartMs, options.electionTimeoutMs)) endTransfer(core, 'timeout')
}

/**
 * Ends a leadership offer once its target answers a heartbeat that was sent after TimeoutNow. A target that had
 * accepted would be in a later term, so it declined or missed the offer, and proposals need not wait for the timeout.
 */
export function checkOfferDeclined({ state, output }: Core): void {
  if (state.transfer?.kind !== 'offer') return
  const { id, to, timeoutNowAt } = state.transfer
  if (timeoutNowAt === null || (state.progress.get(to)?.confirmedAt ?? timeoutNowAt) <= timeoutNowAt) return
  state.transfer = null
  output.transfers.push({ type: 'ended', id, to, reason: 'timeout', wasTold: true, wasDeclined: true })
}

/**
 * Aborts the leadership transfer if its target closed the connection, which means that the target was stopped or
 * killed.
 */
export function onTargetReset(core: Core, peer: NodeId): void {
  if (core.state.transfer?.to === peer) endTransfer(core, 'unreachable')
}

/** Ends the transfer, if there is one: proposals are accepted again, here or by the next leader. */
export function endTransfer(core: Core, reason: TransferEndReason): void {
  const { state, output } = core
  if (state.transfer === null) return
  const { id, to, timeoutNowAt } = state.transfer
  state.transfer = null
  output.transfers.push({ type: 'ended', id, to, reason, wasTold: timeoutNowAt !== null })
}

/** Returns the time at which the transfer times out, in ms; Infinity if there is no transfer. */
export function transferDeadline({ state, options }: Core): number {
  return state.transfer === null ? Number.POSITIVE_INFINITY : state.transfer.startedAt + options.electionTimeoutMs
}

function targetOf(core: Core, to: NodeId | null): { readonly id: NodeId } | { readonly refusal: TransferRefusal } {
  const { state, options } = core
  if (state.role !== 'leader') return { refusal: 'notLeader' }
  if (state.transfer !== null) return { refusal: 'transferring' }
  const others = state.quorum.incoming.filter((id) => id !== options.id && state.progress.has(id))
  if (to !== null) return others.includes(to) ? { id: to } : { refusal: to === options.id ? 'self' : 'notVoter' }
  if (others.length === 0) return { refusal: 'onlyVoter' }
  const best = bestSuccessor(core)
  return best === null ? { refusal: 'nobodyHeard' } : { id: best }
}
