// Elections (§5.2, §5.4.1, thesis §9.6): PreVote, RequestVote and their responses. PreVote, CheckQuorum and leader
// stickiness work together and are always on. Without any one of them, a node with a bad link could keep deposing
// leaders forever (H9, H13).
import { declinesTransfer } from './apply-stall.js'
import { findMember } from './configuration.js'
import { type Core, currentConfiguration, isPromotable } from './core.js'
import { forbidsVote, isBoundByLease } from './lease.js'
import { lastTerm } from './log-trail.js'
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse, TimeoutNow } from './messages.js'
import { holdsKnownCommit, mayLead } from './disk-rollback.js'
import { nextRandom } from './prng.js'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate, setLeader } from './roles.js'
import { isTermDurable, send } from './send.js'
import { electionDueAt, isSilentTooLong, quorumContactAt, resetElectionTimer } from './timers.js'
import type { HardState, NodeId } from './types.js'

/** Campaigns when the election timeout expires. A leader steps down if its quorum has been silent for too long. */
export function checkElectionTimers(core: Core): void {
  const { state } = core
  if (state.role === 'leader') {
    if (!isSilentTooLong(core, quorumContactAt(core))) return
    becomeFollower(core, state.currentTerm, 'no quorum heard within an election timeout')
  } else if (isPromotable(core)) {
    if (state.now >= electionDueAt(core)) campaign(core)
  } else if (state.leaderId !== null && state.now >= state.electionDeadline) {
    dropSilentLeader(core)
  }
}

/**
 * Clears a learner's leader on election timeout. A learner doesn't campaign, but this makes its calls wait for the next
 * leader instead of getting lost.
 */
function dropSilentLeader(core: Core): void {
  const { state, options } = core
  if (findMember(currentConfiguration(state), options.id)?.suffrage !== 'learner') return
  setLeader(core, null)
  becomeFollower(core, state.currentTerm, 'election timeout')
}

/**
 * Requests pre-votes, or starts the election immediately if this node alone is a quorum. A node that lacks committed
 * entries never starts an election. It still requests pre-votes, so that it stops following an unresponsive leader and
 * contacts its peers.
 */
function campaign(core: Core): void {
  const { state, rules } = core
  becomePreCandidate(core)
  if (rules.hasWon(state.quorum, state.roundVotes) && mayLead(core)) {
    requestVotes(core, false)
    return
  }
  const { lastIndex: lastLogIndex } = state.log
  const lastLogTerm = lastTerm(state.log)
  const term = state.currentTerm + 1
  const round = state.preVoteRound
  for (const to of votersExcept(core, core.options.id)) {
    send(core, to, { type: 'preVote', term, round, lastLogIndex, lastLogTerm })
  }
}

/** Becomes a candidate and asks for votes. `send` holds the requests back until this node's own vote is durable. */
function requestVotes(core: Core, leadershipTransfer: boolean): void {
  const { state } = core
  becomeCandidate(core, leadershipTransfer)
  const { lastIndex: lastLogIndex } = state.log
  const term = state.currentTerm
  const lastLogTerm = lastTerm(state.log)
  for (const to of votersExcept(core, core.options.id)) {
    send(core, to, { type: 'requestVote', term, lastLogIndex, lastLogTerm, leadershipTransfer })
  }
}

/**
 * Handles a leadership transfer from the current leader. The node campaigns immediately and skips the pre-vote, which
 * nodes still in contact with the leader would reject (thesis §3.10). Ignored if the term is stale or this node may not
 * campaign.
 */
export function handleTimeoutNow(core: Core, from: NodeId, message: TimeoutNow): void {
  const { state } = core
  const isOfItsLeader = message.term === state.currentTerm && (state.leaderId === null || state.leaderId === from)
  const mayCampaign = isPromotable(core) && (state.role === 'follower' || state.role === 'preCandidate')
  if (isOfItsLeader && mayCampaign && mayLead(core) && !declinesTransfer(core)) requestVotes(core, true)
}

/**
 * Handles a PreVote, which never changes the voter's term, vote or timer (H11). Rejects it while this node is still
 * persisting a vote, because a new election would disrupt the election in which that vote is about to be sent (H125).
 */
export function handlePreVote(core: Core, from: NodeId, message: PreVote): void {
  const { state } = core
  const { term, round } = message
  const mayVote =
    currentConfiguration(state) !== null && !hasActiveLeader(core) && !isBoundByLease(core) && isTermDurable(state)
  const voteGranted = mayVote && term > state.currentTerm && isEligible(core, message)
  if (voteGranted && state.role === 'preCandidate') breakPreVoteTie(core, from)
  if (state.role === 'preCandidate' && !isEligible(core, message)) state.rejectedRivalTerm = state.currentTerm
  send(core, from, { type: 'preVoteResponse', term: voteGranted ? term : state.currentTerm, round, voteGranted })
}

/**
 * If two pre-votes cross on a long link, both would succeed and split the vote, so the larger id abandons its round. It
 * does so only once per term, because its rival may never win: its timeout may be too short, or it may receive nothing.
 */
function breakPreVoteTie({ state, options }: Core, rival: NodeId): void {
  if (rival > options.id || state.yieldedTerm === state.currentTerm) return
  state.yieldedTerm = state.currentTerm
  // Grants for the abandoned round no longer match, so they aren't counted.
  state.preVoteRound += 1
}

/** Counts a granted pre-vote, but only for the round that requested it (H12). */
export function handlePreVoteResponse(core: Core, from: NodeId, message: PreVoteResponse): void {
  const { state, options, rules } = core
  if (state.role !== 'preCandidate' || !message.voteGranted || message.term !== state.currentTerm + 1) return
  if (message.round !== state.preVoteRound) {
    // This node's rounds are too short for its links, and it may have the only log that can win. The grant for the next
    // round will follow within the longest timeout, so keep the current round open.
    if (state.rejectedRivalTerm === state.currentTerm) {
      state.electionDeadline = state.now + 2 * options.electionTimeoutMs
    }
    return
  }
  state.roundVotes.add(from)
  if (rules.hasWon(state.quorum, state.roundVotes) && isPromotable(core) && mayLead(core)) requestVotes(core, false)
}

/**
 * Grants at most one vote per term, to a candidate whose log is up to date. The response is sent once the vote is
 * durable.
 */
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

/** Counts this node's own vote once it is durable, like any other vote (H6, H7). */
export function countOwnVote(core: Core, durable: HardState): void {
  const { state, options } = core
  if (durable.currentTerm !== state.currentTerm || durable.votedFor !== options.id) return
  // A candidate's vote requests are sent only now that its own vote is durable, so restart the election timer to give
  // the peers a full timeout to respond.
  if (state.role === 'candidate') resetElectionTimer(core)
  countVote(core, options.id)
}

/**
 * Starts an early pre-vote when the leader's side closes the connection, as happens when its process is killed. A
 * quorum must still agree. Followers are staggered in id order, because they all see the reset at the same time and a
 * split vote would cost an election timeout. A follower that granted the leader a lease waits until the lease expires.
 */
export function onLeaderConnectionReset(core: Core, peer: NodeId): void {
  const { state, options } = core
  if (state.role !== 'follower' || state.leaderId !== peer) return
  state.leaderContactAt = Number.NEGATIVE_INFINITY
  const earliestAt = isBoundByLease(core) ? state.promisedUntil : state.now
  const rank = votersExcept(core, peer).toSorted().indexOf(options.id)
  // Each voter has a slot of half a heartbeat interval, and campaigns at a random time in its first half.
  const campaignAt = earliestAt + ((Math.max(rank, 0) + nextRandom(state) / 2) * options.heartbeatIntervalMs) / 2
  state.electionDeadline = Math.min(state.electionDeadline, campaignAt)
}

/**
 * Returns whether to ignore a vote request with a higher term, without adopting that term, which would make this node
 * abandon its leader. A request caused by a leadership transfer is not ignored (thesis §4.2.3).
 */
export function mustIgnore(core: Core, message: RequestVote): boolean {
  if (message.term <= core.state.currentTerm) return false
  return (
    forbidsVote(core, message) || (hasActiveLeader(core) && !core.rules.overrulesStickiness(message.leadershipTransfer))
  )
}

/**
 * Returns whether the candidate's log is at least as up to date as this one (§5.4.1) and covers all entries known to be
 * committed.
 */
function isEligible(core: Core, candidate: PreVote | RequestVote): boolean {
  return core.rules.isUpToDate(candidate, core.state.log) && holdsKnownCommit(core, candidate)
}

/**
 * Returns whether this node is the leader or heard from the leader within the minimum election timeout. If so, it won't
 * help replace that leader (thesis §4.2.3).
 */
function hasActiveLeader({ state, options, rules }: Core): boolean {
  return state.role === 'leader' || rules.isSticky(state.now - state.leaderContactAt, options.electionTimeoutMs)
}

/**
 * Counts a vote for this node in its current term, even if it has already started a pre-vote for the next term. If disk
 * writes take longer than the election timeout, every vote arrives that late. Votes are ignored in a term that this
 * node has already led. They are also ignored in a term from before its restart, because it may have led that term and
 * lost entries that other nodes still have.
 */
function countVote(core: Core, from: NodeId): void {
  const { state, options, rules } = core
  if (state.role !== 'candidate' && state.role !== 'preCandidate') return
  if (state.votedFor !== options.id || state.currentTerm <= Math.max(state.ledTerm, state.forgottenTerm)) return
  // `termVotes` decides the election. A pre-candidate's `roundVotes` holds pre-votes for the next term, so it stays
  // as it is.
  state.termVotes.add(from)
  if (state.role === 'candidate') state.roundVotes.add(from)
  if (rules.hasWon(state.quorum, state.termVotes) && isTermDurable(state)) becomeLeader(core)
}

function votersExcept({ state }: Core, excludedId: NodeId): readonly NodeId[] {
  const voters = new Set([...state.quorum.incoming, ...state.quorum.outgoing])
  return [...voters].filter((id) => id !== excludedId)
}
