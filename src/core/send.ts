// The one place that decides when a message may be sent. Vote requests, grants and acknowledgements wait until everything that was handed
// out is durable. A message that promises nothing may be sent immediately, but none before the (currentTerm, votedFor) of its term is
// durable (H1, H26, H111).
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { AppendRange, OutboundMessage } from './messages.js'
import type { CoreState } from './state.js'
import type { NodeId } from './types.js'

/** Puts a message into the slot that its promise requires. */
export function send(core: Core, to: NodeId, message: OutboundMessage): void {
  const slot = maySpeak(core.state) && !isPromise(message) ? 'messages' : 'messagesAfterPersist'
  core.output.push(slot, { to, message })
}

/** Leader only: a range is sent before its entries are durable here (thesis §10.2.1). Returns whether it joined the one before. */
export function sendRange(core: Core, to: NodeId, range: AppendRange): boolean {
  assert(isTermDurable(core.state), 'term % is durable before it is led', range.term)
  return core.output.pushRange(to, range, core.options.appendEntries)
}

/** Whether a crash now would keep (currentTerm, votedFor). */
export function isTermDurable({ currentTerm, votedFor, persistedHardState }: CoreState): boolean {
  return persistedHardState.currentTerm === currentTerm && persistedHardState.votedFor === votedFor
}

/** A vote for the known leader holds nothing back: it decides no election, and a slow disk must not look like a dead follower. */
function maySpeak(state: CoreState): boolean {
  if (isTermDurable(state)) return true
  return state.persistedHardState.currentTerm === state.currentTerm && state.votedFor === state.leaderId
}

/** A candidate that claims an unpersisted log, crashes and comes back with a shorter log could win on an old grant: requests wait too. */
function isPromise(message: OutboundMessage): boolean {
  if (message.type === 'appendEntriesResponse') return message.outcome === 'success'
  if (message.type === 'installSnapshotResponse') return message.outcome === 'installed'
  return message.type === 'requestVote' || message.type === 'requestVoteResponse'
}
