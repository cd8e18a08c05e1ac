// Leadership transfer (thesis §3.10), the leader's side: it stops accepting proposals, brings the target up to date, tells it to campaign
// at once, and remains the leader if nothing comes of that within an election timeout (H20). Never decides who leads next: the target must
// still win an election. The target's side is in election.ts.
import { assert } from './assert.js'
import type { Core } from './core.js'
import { endLease } from './lease.js'
import type { TransferEndReason, TransferRefusal } from './output.js'
import { heardAt } from './progress.js'
import { isVoter } from './quorum.js'
import { send } from './send.js'
import type { CoreOptions, CoreView, Transfer } from './state.js'
import type { NodeId } from './types.js'

/** A client of this node wants to transfer leadership: to `to`, or to the best voter if that is null. The answer comes in `Output.transfers`. */
export function onTransfer(core: Core, id: number, to: NodeId | null): void {
  const { output } = core
  const target = targetOf(core, to)
  if ('refusal' in target) {
    output.transfers.push({ type: 'refused', id, reason: target.refusal })
    return
  }
  beginTransfer(core, id, target.id)
}

/**
 * Leader only: from here on no proposal is accepted, until the transfer ends. `id` is 0 if no client asked for it. An `offer` is made once,
 * and may be declined.
 */
export function beginTransfer(core: Core, id: number, to: NodeId, kind: Transfer['kind'] = 'order'): void {
  const { state, output } = core
  assert(state.role === 'leader' && state.transfer === null, 'a leader hands over once at a time')
  state.transfer = { id, to, kind, startedAt: state.now, toldAt: null }
  output.transfers.push({ type: 'begun', id, to })
  continueTransfer(core)
}

/** The target may have caught up, or the last TimeoutNow may be lost: it is sent again once per heartbeat interval. */
export function continueTransfer(core: Core): void {
  const { state, options, rules } = core
  const { transfer } = state
  if (transfer === null) return
  const progress = state.progress.get(transfer.to)
  // A change of the configuration may have taken it out, or taken its vote.
  if (progress === undefined || !state.quorum.incoming.includes(transfer.to)) {
    endTransfer(core, 'notVoter')
    return
  }
  const isEscape = transfer.kind === 'escape'
  if (!isEscape && !rules.isCaughtUp(progress.matchIndex, state.log.lastIndex)) return
  // Clients wait for what this leader appended. Once it is left out it no longer hears that their entries are
  // committed.
  if (!isEscape && !isVoter(state.quorum, options.id) && state.commitIndex < state.log.lastIndex) return
  if (transfer.toldAt !== null && transfer.kind === 'offer') return
  if (transfer.toldAt !== null && state.now - transfer.toldAt < options.heartbeatIntervalMs) return
  state.transfer = { ...transfer, toldAt: state.now }
  endLease(core)
  send(core, transfer.to, { type: 'timeoutNow', term: state.currentTerm })
}

/**
 * A leader that a committed configuration leaves out takes no more proposals, and tells the best voter to take over.
 * Returns whether that is done, or can't be: then it steps down.
 */
export function hasHandedOver(core: Core): boolean {
  const { state, options } = core
  if (state.transfer === null) {
    const best = bestOf(
      core,
      state.quorum.incoming.filter((id) => id !== options.id),
    )
    if (best === null) return true
    beginTransfer(core, 0, best)
  } else continueTransfer(core)
  return state.transfer !== null && state.transfer.toldAt !== null
}

/** Gives up after one election timeout: clients have waited long enough (thesis §3.10). */
export function checkTransferTimer(core: Core): void {
  const { state, options, rules } = core
  if (state.transfer === null) return
  // Compared with the same sum as the deadline of the tick: a difference could be rounded to less than a timeout.
  const isDue = state.now >= transferDeadline(core)
  const sinceStartMs = isDue ? options.electionTimeoutMs : state.now - state.transfer.startedAt
  if (rules.isTransferOver(sinceStartMs, options.electionTimeoutMs)) endTransfer(core, 'timeout')
}

/** The target's own side ended its connection: it was stopped or killed and hears nobody now. */
export function onTargetReset(core: Core, peer: NodeId): void {
  if (core.state.transfer?.to === peer) endTransfer(core, 'unreachable')
}

/** Ends the transfer, if there is one: proposals are accepted again, here or by the next leader. */
export function endTransfer(core: Core, reason: TransferEndReason): void {
  const { state, output } = core
  if (state.transfer === null) return
  const { id, to, toldAt } = state.transfer
  state.transfer = null
  output.transfers.push({ type: 'ended', id, to, reason, wasTold: toldAt !== null })
}

/** When the transfer is given up, ms; Infinity without one. */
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
  const best = bestOf(core, others)
  return best === null ? { refusal: 'nobodyHeard' } : { id: best }
}

/** The most up-to-date node of those in `others` that were heard from within an election timeout; on a tie, the one heard from last. */
export function bestOf(
  { state, options }: { readonly state: CoreView; readonly options: Pick<CoreOptions, 'electionTimeoutMs'> },
  others: readonly NodeId[],
): NodeId | null {
  const heard = others
    .map((id) => ({
      id,
      matchIndex: state.progress.get(id)?.matchIndex ?? 0,
      heardAt: heardAt(state, state.progress.get(id)),
    }))
    .filter(({ heardAt: at }) => state.now - at < options.electionTimeoutMs)
  heard.sort((one, other) => other.matchIndex - one.matchIndex || other.heardAt - one.heardAt)
  return heard[0]?.id ?? null
}
