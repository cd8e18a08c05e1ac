// A disk that was rolled back has forgotten votes and acknowledgements, and its node can't know. Three rules let the others make up for one
// such disk (H131). With intact disks they change the outcome of no election and no commit:
// 1. Nobody is elected without what is known to be committed.
// 2. An acknowledgement that was forgotten no longer counts.
// 3. A node that knows the leader of a term gives no other vote in it.
import type { Core } from './core.js'
import { forgetAnswers } from './forward-origins.js'
import { lastTerm } from './log-trail.js'
import type { AppendEntries, Heartbeat, HeartbeatResponse, RequestVote } from './messages.js'
import { becomeProbe, type LostEntries, needSnapshot, type Progress, type Refusal } from './progress.js'
import type { CoreView } from './state.js'
import type { NodeId, Term } from './types.js'

/** Sessions that follow a loss are numbered from here. No log reaches this index, so no `addedAt` is such a number. */
const FIRST_REPAIR_SESSION = 2 ** 52

/** Rule 1: keeps what the leader of this term says is committed, even if this log lacks it. */
export function noteKnownCommit({ state }: Core, leader: NodeId, message: AppendEntries | Heartbeat): void {
  if (message.leaderCommit > state.knownCommitIndex) {
    state.knownCommitIndex = message.leaderCommit
    state.knownCommitFrom = leader
  }
  // The index alone would let a log win if it is long enough only because of entries that a deposed leader left in it.
  state.knownCommitTerm = Math.max(state.knownCommitTerm, committedTerm(message))
}

/** The latest term in which the message shows an entry to be committed; 0 for none. */
function committedTerm(message: AppendEntries | Heartbeat): Term {
  // A leader echoes clocks only once an entry of its own term is committed.
  if (message.type === 'heartbeat' && message.echoMs >= 0) return message.term
  return message.prevLogIndex <= message.leaderCommit ? message.prevLogTerm : 0
}

/** Rule 1: whether a log that ends there may hold all that this node knows to be committed. */
export function holdsKnownCommit(
  { state, rules }: { readonly state: CoreView; readonly rules: Core['rules'] },
  log: Pick<RequestVote, 'lastLogIndex' | 'lastLogTerm'>,
): boolean {
  return rules.holdsKnownCommit(log, { index: state.knownCommitIndex, term: state.knownCommitTerm })
}

/** Rule 1, for this node's own log. */
export function mayLead(core: { readonly state: CoreView; readonly rules: Core['rules'] }): boolean {
  const { log } = core.state
  return holdsKnownCommit(core, { lastLogIndex: log.lastIndex, lastLogTerm: lastTerm(log) })
}

/** Rule 2: whether the peer says that it lacks the entry that a heartbeat named, which it had acknowledged. */
export function deniesMatch({ state, rules }: Core, peer: NodeId, answer: HeartbeatResponse): boolean {
  const progress = state.progress.get(peer)
  // Earlier releases say so while they install a snapshot.
  if (progress === undefined || progress.state === 'snapshot') return false
  return rules.isMatchDenied(answer.index, progress.matchIndex) && isSameStore(state, peer, progress)
}

/** A store other than the one that acknowledged means a lost disk, which is never repaired in place (H19). */
function isSameStore({ stores }: CoreView, peer: NodeId, { storeId }: Progress): boolean {
  return stores.get(peer) === storeId
}

/**
 * Rule 2: nothing is known to match any more. The session gets a new number, so that a late copy of a forgotten
 * acknowledgement can't count again. Its first question is about the entry that was denied.
 */
export function forgetMatch(core: Core, progress: Progress): void {
  const { state } = core
  state.lastRepair += 1
  progress.session = FIRST_REPAIR_SESSION + state.lastRepair
  progress.deniedIndex = progress.matchIndex
  progress.matchIndex = 0
  progress.toldCommit = 0
  progress.transfer = 0
  becomeProbe(progress, progress.deniedIndex + 1)
  needSnapshot(progress, state.log.baseIndex)
}

/** Only a refusal of entries proves a loss, and shows its extent. */
export function noteRefusal(core: Core, peer: NodeId, progress: Progress, { askedIndex, heldIndex }: Refusal): void {
  // No heartbeat names an entry that is compacted, so a peer that was down for long has had nothing to deny.
  const isLaterThanMatch = progress.state === 'snapshot' && askedIndex > progress.lastIndexAtMatch
  if (isLaterThanMatch && heldIndex < progress.matchIndex && isSameStore(core.state, peer, progress))
    forgetMatch(core, progress)
  if (heldIndex >= progress.deniedIndex) return
  const lastIndex = Math.max(progress.deniedIndex, progress.lostEntries?.lastIndex ?? 0)
  progress.deniedIndex = 0
  // A machine that was restored with its memory numbers its forwards again, and must not get the answers to earlier ones.
  forgetAnswers(core, peer)
  tell(core, peer, progress, { firstIndex: heldIndex + 1, lastIndex, isRepaired: false })
}

/** The peer's matchIndex rose, maybe past all that it had denied or lost. */
export function noteMatch(core: Core, peer: NodeId, progress: Progress): void {
  const { matchIndex, lostEntries: lost } = progress
  progress.lastIndexAtMatch = core.state.log.lastIndex
  if (matchIndex >= progress.deniedIndex) progress.deniedIndex = 0
  if (lost === null || lost.isRepaired || matchIndex < lost.lastIndex) return
  tell(core, peer, progress, { ...lost, isRepaired: true })
}

function tell({ output }: Core, peer: NodeId, progress: Progress, lost: LostEntries): void {
  progress.lostEntries = lost
  output.addRepair({ peer, ...lost })
}

/** Rule 3: the leader takes this node's vote of the term if that is still free. The node may have given it already. */
export function voteForLeader({ state, output, rules }: Core, leader: NodeId): void {
  const votedFor = rules.voteOfFollower(state.votedFor, leader)
  if (votedFor === state.votedFor) return
  state.votedFor = votedFor
  output.setHardState({ currentTerm: state.currentTerm, votedFor })
}
