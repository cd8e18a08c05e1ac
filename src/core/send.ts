// Decides when a message may be sent. Vote requests, vote responses and acknowledgements wait until all pending writes
// are durable. Other messages may be sent immediately, but never before the (currentTerm, votedFor) of their term is
// durable (H1, H26, H111).
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { AppendRange, OutboundMessage } from './messages.js'
import type { CoreState } from './state.js'
import type { NodeId } from './types.js'

/** Queues a message, to be sent either immediately or once all pending writes are durable. */
export function send(core: Core, to: NodeId, message: OutboundMessage): void {
  const slot =
    isHardStateDurableEnough(core.state) && !requiresDurability(message) ? 'messages' : 'messagesAfterPersist'
  core.output.push(slot, { to, message })
}

/**
 * Leader only: queues a range without waiting for its entries to be durable locally (thesis §10.2.1). Returns whether
 * it was merged into the previous range.
 */
export function sendRange(core: Core, to: NodeId, range: AppendRange): boolean {
  assert(isTermDurable(core.state), 'sending entries before term %1 is durable', range.term)
  return core.output.pushRange(to, range, core.options.appendEntries)
}

/** Returns whether (currentTerm, votedFor) is durable. */
export function isTermDurable({ currentTerm, votedFor, persistedHardState }: CoreState): boolean {
  return persistedHardState.currentTerm === currentTerm && persistedHardState.votedFor === votedFor
}

/**
 * Returns whether the hard state is durable enough to send messages. An unpersisted vote for the known leader doesn't
 * delay them: it decides no election, and a slow disk must not look like a dead follower.
 */
function isHardStateDurableEnough(state: CoreState): boolean {
  if (isTermDurable(state)) return true
  return state.persistedHardState.currentTerm === state.currentTerm && state.votedFor === state.leaderId
}

/**
 * Returns whether a message must wait for pending writes. Vote requests do too, or a candidate could claim unpersisted
 * entries, crash, and win on an old vote with a shorter log.
 */
function requiresDurability(message: OutboundMessage): boolean {
  if (message.type === 'appendEntriesResponse') return message.outcome === 'success'
  if (message.type === 'installSnapshotResponse') return message.outcome === 'installed'
  return message.type === 'requestVote' || message.type === 'requestVoteResponse'
}
