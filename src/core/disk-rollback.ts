// A node whose disk was rolled back has lost votes and acknowledgements, and can't detect that itself. Three rules let
// the other nodes compensate for one such disk (H131). With intact disks, they never change the outcome of an election
// or a commit:
// 1. No node is elected unless it has all entries known to be committed.
// 2. An acknowledgement of entries that were lost no longer counts.
// 3. A node that knows the leader of a term votes for no other node in that term.
import type { Core } from './core.js'
import { dropCachedResponses } from './forward-origins.js'
import { lastTerm } from './log-trail.js'
import type { AppendEntries, Heartbeat, HeartbeatResponse, RequestVote } from './messages.js'
import { becomeProbe, type LostEntries, type Progress, type AppendRejection } from './progress.js'
import { checkSnapshotNeed } from './snapshot-need.js'
import type { CoreView } from './state.js'
import type { NodeId, Term } from './types.js'

/**
 * First number for replication sessions that start after a peer lost entries. No log reaches this index, so it can't
 * collide with an `addedAt`.
 */
const FIRST_REPAIR_SESSION = 2 ** 52

/**
 * Records the commit index and term reported by the current leader, even if the local log lacks those entries. Used to
 * elect only nodes that have all entries known to be committed (rule 1 above).
 */
export function recordKnownCommit({ state }: Core, leader: NodeId, message: AppendEntries | Heartbeat): void {
  if (message.leaderCommit > state.knownCommitIndex) {
    state.knownCommitIndex = message.leaderCommit
    state.knownCommitFrom = leader
  }
  // Track the term of the committed entries too. If only indexes were compared, a candidate could win with a log that
  // is long enough only because it ends in a deposed leader's uncommitted entries.
  state.knownCommitTerm = Math.max(state.knownCommitTerm, committedTerm(message))
}

/** Returns the latest term that the message proves to have a committed entry, or 0. */
function committedTerm(message: AppendEntries | Heartbeat): Term {
  // A leader sets `echoMs` only once an entry of its own term is committed, so this heartbeat proves a commit in its
  // term.
  if (message.type === 'heartbeat' && message.echoMs >= 0) return message.term
  return message.prevLogIndex <= message.leaderCommit ? message.prevLogTerm : 0
}

/**
 * Returns whether a log with this last index and term could contain every entry that this node knows to be committed.
 * Only a node with such a log may be elected (rule 1 above).
 */
export function holdsKnownCommit(
  { state, rules }: { readonly state: CoreView; readonly rules: Core['rules'] },
  log: Pick<RequestVote, 'lastLogIndex' | 'lastLogTerm'>,
): boolean {
  // A former leader or a restarted node may have a higher commit index than any leader has reported to it.
  const index = Math.max(state.knownCommitIndex, state.commitIndex)
  return rules.holdsKnownCommit(log, { index, term: state.knownCommitTerm })
}

/**
 * Returns whether this node may become leader, which requires that its log covers all entries known to be committed
 * (rule 1 above).
 */
export function mayLead(core: { readonly state: CoreView; readonly rules: Core['rules'] }): boolean {
  const { log } = core.state
  return holdsKnownCommit(core, { lastLogIndex: log.lastIndex, lastLogTerm: lastTerm(log) })
}

/**
 * Returns whether a heartbeat response reports that the peer lacks an entry that it had acknowledged. If so, that
 * acknowledgement no longer counts (rule 2 above).
 */
export function deniesMatch({ state, rules }: Core, peer: NodeId, answer: HeartbeatResponse): boolean {
  const progress = state.progress.get(peer)
  // Ignore a peer that is being sent a snapshot. Its matchIndex is already committed, so it counts toward no new commit,
  // and the snapshot replaces whatever it has lost.
  if (progress === undefined || progress.state === 'snapshot') return false
  return rules.isMatchDenied(answer.index, progress.matchIndex) && isSameStore(state, peer, progress)
}

/**
 * Returns whether the peer still has the store that acknowledged the entries. A different store means a lost disk,
 * which is never repaired in place (H19).
 */
function isSameStore({ peerStoreIds }: CoreView, peer: NodeId, { storeId }: Progress): boolean {
  return peerStoreIds.get(peer) === storeId
}

/**
 * Resets the matchIndex of a peer that lost entries it had acknowledged (rule 2 above). Starts a new replication
 * session, so that a delayed duplicate of an old acknowledgement can't count again. The first probe checks the entry
 * that the peer reported missing.
 */
export function resetMatch(core: Core, progress: Progress): void {
  const { state } = core
  state.matchResetCount += 1
  progress.session = FIRST_REPAIR_SESSION + state.matchResetCount
  progress.deniedIndex = progress.matchIndex
  progress.matchIndex = 0
  progress.toldCommit = 0
  progress.transfer = 0
  becomeProbe(progress, progress.deniedIndex + 1)
  checkSnapshotNeed(state, progress)
}

/**
 * Checks a rejected AppendEntries for lost entries and reports them. Only a rejection proves a loss and shows its
 * extent.
 */
export function recordRejection(
  core: Core,
  peer: NodeId,
  progress: Progress,
  { askedIndex, heldIndex }: AppendRejection,
): void {
  // Also detect lost entries from this rejection. Heartbeats never check compacted entries, so a peer that was down for
  // a long time can't have reported the loss in a heartbeat response.
  const isLaterThanMatch = progress.state === 'snapshot' && askedIndex > progress.lastIndexAtMatch
  if (isLaterThanMatch && heldIndex < progress.matchIndex && isSameStore(core.state, peer, progress)) {
    resetMatch(core, progress)
  }
  if (heldIndex >= progress.deniedIndex) return
  const lastIndex = Math.max(progress.deniedIndex, progress.lostEntries?.lastIndex ?? 0)
  progress.deniedIndex = 0
  // A machine restored from a memory snapshot reuses the sequence numbers of proposals that it forwarded earlier. Its
  // new proposals must not get the responses cached for the old ones.
  dropCachedResponses(core, peer)
  reportLostEntries(core, peer, progress, { firstIndex: heldIndex + 1, lastIndex, isRepaired: false })
}

/**
 * Called when a peer's matchIndex advances. If the peer had lost entries in a disk rollback and has now received all of
 * them again, reports that it is repaired.
 */
export function recordMatch(core: Core, peer: NodeId, progress: Progress): void {
  const { matchIndex, lostEntries: lost } = progress
  progress.lastIndexAtMatch = core.state.log.lastIndex
  if (matchIndex >= progress.deniedIndex) progress.deniedIndex = 0
  if (lost === null || lost.isRepaired || matchIndex < lost.lastIndex) return
  reportLostEntries(core, peer, progress, { ...lost, isRepaired: true })
}

function reportLostEntries({ output }: Core, peer: NodeId, progress: Progress, lost: LostEntries): void {
  progress.lostEntries = lost
  output.addRepair({ peer, ...lost })
}

/**
 * Records a vote for the current leader if this node has no vote in this term (rule 3 above). A disk rollback may have
 * erased its vote, and it must not vote a second time for another node.
 */
export function voteForLeader({ state, output, rules }: Core, leader: NodeId): void {
  const votedFor = rules.voteOfFollower(state.votedFor, leader)
  if (votedFor === state.votedFor) return
  state.votedFor = votedFor
  output.setHardState({ currentTerm: state.currentTerm, votedFor })
}
