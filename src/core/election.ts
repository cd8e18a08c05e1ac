// Elections (§5.2, §5.4.1, thesis §9.6): PreVote, RequestVote and their answers. PreVote, CheckQuorum and stickiness are one mechanism and
// always on: without any of them a node with a bad link can keep deposing leaders forever (H9, H13).
import { declines } from './apply-stall.js'
import { findMember } from './configuration.js'
import { type Core, currentConfiguration, isPromotable } from './core.js'
import { forbidsVote, isBound } from './lease.js'
import { lastTerm } from './log-trail.js'
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse, TimeoutNow } from './messages.js'
import { holdsKnownCommit, mayLead } from './disk-rollback.js'
import { nextRandom } from './prng.js'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate, setLeader } from './roles.js'
import { isTermDurable, send } from './send.js'
import { electionDueAt, quorumContactAt, resetElectionTimer } from './timers.js'
import type { HardState, NodeId } from './types.js'

/** Campaigns when the election timeout is over. A leader steps down when it hasn't heard from a quorum within one. */
export function checkElectionTimers(core: Core): void {
  const { state, options } = core
  if (state.role === 'leader') {
    if (state.now - quorumContactAt(core) < options.electionTimeoutMs) return
    becomeFollower(core, state.currentTerm, 'no quorum heard within an election timeout')
  } else if (isPromotable(core)) {
    if (state.now >= electionDueAt(core)) campaign(core)
  } else if (state.leaderId !== null && state.now >= state.electionDeadline) {
    dropSilentLeader(core)
  }
}

/** A learner doesn't campaign, but gives up its leader when a voter would. Its calls then wait for the next one instead of getting lost. */
function dropSilentLeader(core: Core): void {
  const { state, options } = core
  if (findMember(currentConfiguration(state), options.id)?.suffrage !== 'learner') return
  setLeader(core, null)
  becomeFollower(core, state.currentTerm, 'election timeout')
}

/**
 * Asks for pre-votes, or begins the election immediately if this node alone is a quorum. A node that lacks committed entries asks too,
 * which makes it drop its silent leader and reach the others, but it goes no further.
 */
function campaign(core: Core): void {
  const { state, rules } = core
  becomePreCandidate(core)
  if (rules.hasWon(state.quorum, state.votes) && mayLead(core)) {
    requestVotes(core, false)
    return
  }
  const { lastIndex: lastLogIndex } = state.log
  const lastLogTerm = lastTerm(state.log)
  const [term, round] = [state.currentTerm + 1, state.preVoteRound]
  for (const to of votersBut(core, core.options.id))
    send(core, to, { type: 'preVote', term, round, lastLogIndex, lastLogTerm })
}

function requestVotes(core: Core, leadershipTransfer: boolean): void {
  const { state } = core
  becomeCandidate(core, leadershipTransfer)
  const { lastIndex: lastLogIndex } = state.log
  const [term, lastLogTerm] = [state.currentTerm, lastTerm(state.log)]
  for (const to of votersBut(core, core.options.id)) {
    send(core, to, { type: 'requestVote', term, lastLogIndex, lastLogTerm, leadershipTransfer })
  }
}

/**
 * The leader of this term hands over: this node campaigns at once and without a pre-vote, which nodes that still hear from the leader would
 * refuse (thesis §3.10). Ignored when the message is of an earlier term, and on a node that may not campaign.
 */
export function handleTimeoutNow(core: Core, from: NodeId, message: TimeoutNow): void {
  const { state } = core
  const isOfItsLeader = message.term === state.currentTerm && (state.leaderId === null || state.leaderId === from)
  const mayCampaign = isPromotable(core) && (state.role === 'follower' || state.role === 'preCandidate')
  if (isOfItsLeader && mayCampaign && mayLead(core) && !declines(core)) requestVotes(core, true)
}

/**
 * A node asks whether it could win an election. Nothing changes on the voter, whatever it answers (H11). A voter whose own vote is still on
 * its way to the disk refuses: the next election would overtake the one that it is about to answer (H125).
 */
export function handlePreVote(core: Core, from: NodeId, message: PreVote): void {
  const { state } = core
  const { term, round } = message
  const mayVote = currentConfiguration(state) !== null && !isLed(core) && !isBound(core) && isTermDurable(state)
  const voteGranted = mayVote && term > state.currentTerm && isEligible(core, message)
  send(core, from, { type: 'preVoteResponse', term: voteGranted ? term : state.currentTerm, round, voteGranted })
}

/** A grant counts only for the round that asked for it (H12). */
export function handlePreVoteResponse(core: Core, from: NodeId, message: PreVoteResponse): void {
  const { state, rules } = core
  const isOfThisRound = message.round === state.preVoteRound && message.term === state.currentTerm + 1
  if (state.role !== 'preCandidate' || !message.voteGranted || !isOfThisRound) return
  state.votes.add(from)
  if (rules.hasWon(state.quorum, state.votes) && isPromotable(core) && mayLead(core)) requestVotes(core, false)
}

/** Grants one vote a term, to a candidate whose log is up to date. The answer is sent once the vote is durable. */
export function handleRequestVote(core: Core, from: NodeId, message: RequestVote): void {
  const { state, output, rules } = core
  const isOfThisTerm = message.term === state.currentTerm
  const mayVote = currentConfiguration(state) !== null && isOfThisTerm && !forbidsVote(core, message)
  const voteGranted = mayVote && rules.hasVoteFor(state.votedFor, from) && isEligible(core, message)
  if (voteGranted) {
    if (state.votedFor !== from) {
      state.votedFor = from
      output.setHardState({ currentTerm: state.currentTerm, votedFor: from })
    }
    resetElectionTimer(core)
  }
  send(core, from, { type: 'requestVoteResponse', term: state.currentTerm, voteGranted })
}

export function handleRequestVoteResponse(core: Core, from: NodeId, message: RequestVoteResponse): void {
  if (message.voteGranted && message.term === core.state.currentTerm) countVote(core, from)
}

/** This node's own vote counts when it is durable, like every other vote (H6, H7). */
export function countOwnVote(core: Core, durable: HardState): void {
  const { state, options } = core
  if (durable.currentTerm !== state.currentTerm || durable.votedFor !== options.id) return
  // The requests are only sent now, however long the disk took, so the others get a whole timeout to answer.
  if (state.role === 'candidate') resetElectionTimer(core)
  countVote(core, options.id)
}

/**
 * The leader's side ended the connection, as happens when its process is killed. This follower asks for pre-votes early; a quorum must
 * still agree. Followers ask one after the other, in id order: all see the connection end at the same moment, and two that ask at once may
 * split the vote, which costs an election timeout. A follower that promised the leader a lease waits until that is over.
 */
export function onLeaderConnectionReset(core: Core, peer: NodeId): void {
  const { state, options } = core
  if (state.role !== 'follower' || state.leaderId !== peer) return
  state.leaderContactAt = Number.NEGATIVE_INFINITY
  const from = isBound(core) ? state.promisedUntil : state.now
  const turn = votersBut(core, peer).toSorted().indexOf(options.id)
  const soon = from + ((Math.max(turn, 0) + nextRandom(state) / 2) * options.heartbeatIntervalMs) / 2
  state.electionDeadline = Math.min(state.electionDeadline, soon)
}

/**
 * Whether to ignore a vote request of a later term, its term included: taking that term would make this node leave its leader. The request
 * is accepted if a leader itself asked for the election (thesis §4.2.3).
 */
export function mustIgnore(core: Core, message: RequestVote): boolean {
  if (message.term <= core.state.currentTerm) return false
  return forbidsVote(core, message) || (isLed(core) && !core.rules.overrulesStickiness(message.leadershipTransfer))
}

/** Whether the candidate's log contains everything in this log (§5.4.1), and everything that this node knows to be committed. */
function isEligible(core: Core, candidate: PreVote | RequestVote): boolean {
  return core.rules.isUpToDate(candidate, core.state.log) && holdsKnownCommit(core, candidate)
}

/**
 * Whether this node is the leader, or heard from its leader within the minimum election timeout. If so, it won't help replace that leader
 * (thesis §4.2.3).
 */
function isLed({ state, options, rules }: Core): boolean {
  return state.role === 'leader' || rules.isSticky(state.now - state.leaderContactAt, options.electionTimeoutMs)
}

/**
 * Counts a vote for this node in its current term, even if it is asking for pre-votes for the next one by now: where
 * disks are slower than election timeouts no vote ever comes earlier. A term that this node already led is never led
 * again. Nor is a term from before its restart: it may have led that term, and lost entries that others still hold.
 */
function countVote(core: Core, from: NodeId): void {
  const { state, options, rules } = core
  if (state.role !== 'candidate' && state.role !== 'preCandidate') return
  if (state.votedFor !== options.id || state.currentTerm <= Math.max(state.ledTerm, state.forgottenTerm)) return
  state.grants.add(from)
  if (state.role === 'candidate') state.votes.add(from)
  if (rules.hasWon(state.quorum, state.grants) && isTermDurable(state)) becomeLeader(core)
}

function votersBut({ state }: Core, left: NodeId): readonly NodeId[] {
  const voters = new Set([...state.quorum.incoming, ...state.quorum.outgoing])
  return [...voters].filter((id) => id !== left)
}
