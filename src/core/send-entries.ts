// Sends a leader's entries to its peers (§5.3), as far as each peer's window allows. Responses are handled in
// replication.ts.
import { assert } from './assert.js'
import type { Core } from './core.js'
import { lastSendableIndex } from './learner-batches.js'
import { termAt } from './log-trail.js'
import { maySend, type Progress, sentRange } from './progress.js'
import { sendRange } from './send.js'
import { lastWithheldIndex } from './snapshot-need.js'
import type { LogIndex, NodeId } from './types.js'

/** Leader only: sends entries to every peer whose window is not full. */
export function broadcastAppends(core: Core): void {
  for (const [peer, progress] of core.state.progress) replicateTo(core, peer, progress)
}

/** Leader only, on each tick: sends learners their batched entries once the batch interval has passed. */
export function sendDueLearnerBatch(core: Core): void {
  const { learnerBatch, now } = core.state
  if (learnerBatch === null || now < learnerBatch.dueAt) return
  learnerBatch.dueAt = Number.POSITIVE_INFINITY
  broadcastAppends(core)
}

/** Leader only: sends a peer its missing entries, as far as its window allows. */
export function replicateTo(core: Core, peer: NodeId, progress: Progress): void {
  const { state, options } = core
  const lastSendable = lastSendableIndex(core, peer, progress)
  while (progress.nextIndex <= lastSendable && maySend(progress, state.now, options)) {
    if (progress.inflight.length === 0) progress.waitingSince = state.now
    const last = Math.min(lastSendable, progress.nextIndex + options.appendEntries - 1)
    const wasMerged = sendAppend(core, peer, progress, last)
    sentRange(progress, last, wasMerged)
  }
}

/** Leader only: sends an AppendEntries without entries, to check that the peer's log matches up to its nextIndex. */
export function sendEmptyAppend(core: Core, peer: NodeId, progress: Progress): void {
  sendAppend(core, peer, progress, firstToSend(core, progress) - 1)
}

function firstToSend({ state }: Core, progress: Progress): LogIndex {
  return progress.state === 'snapshot' ? lastWithheldIndex(state, progress) + 1 : progress.nextIndex
}

/**
 * Queues the entries up to `last` as a range of indexes, because the core keeps no payloads: the driver turns it into
 * AppendEntries messages. Returns whether the range was merged into the previous one.
 */
function sendAppend(core: Core, peer: NodeId, progress: Progress, last: LogIndex): boolean {
  const { state } = core
  const first = firstToSend(core, progress)
  const prevLogIndex = first - 1
  const prevLogTerm = termAt(state.log, prevLogIndex)
  assert(prevLogTerm !== null, "prevLogIndex %1 for %2 is outside the leader's log", prevLogIndex, peer)
  // An append also carries the commit index, up to its own last entry.
  if (last >= first) progress.toldCommit = Math.max(progress.toldCommit, Math.min(state.commitIndex, last))
  return sendRange(core, peer, {
    type: 'appendRange',
    term: state.currentTerm,
    addedAt: progress.session,
    prevLogIndex,
    prevLogTerm,
    first,
    last,
    leaderCommit: state.commitIndex,
  })
}
