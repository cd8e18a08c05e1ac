// Role transitions (figure 4). A change of role or term ends the current batch of events and makes pending reads retry.
// Only this file changes currentTerm and votedFor together.
import { assert } from './assert.js'
import { findMember, peersOf } from './configuration.js'
import { type Core, currentConfiguration, isPromotable } from './core.js'
import { resetForwardOrigins } from './forward-origins.js'
import { broadcastDueHeartbeat } from './heartbeat.js'
import { restartWallClockTrial } from './log-time.js'
import { endChange } from './membership.js'
import { restartForwardedChange } from './membership-calls.js'
import { newProgress } from './progress.js'
import { keepLeaderFreshness, restartReads } from './read-index.js'
import { appendToOwnLog } from './replication.js'
import { broadcastAppends } from './send-entries.js'
import { resetElectionTimer } from './timers.js'
import { endTransfer } from './transfer.js'
import type { NodeId, Role, Term } from './types.js'

/**
 * Becomes a follower after seeing a higher term or the current leader, or after losing the quorum. The vote is kept if
 * the term is unchanged (H2).
 */
export function becomeFollower(core: Core, term: Term, reason: string): void {
  const { state } = core
  assert(
    term >= state.currentTerm,
    'stepping down from term %1 to the earlier term %2; expected: term %2 is not before %1',
    state.currentTerm,
    term,
  )
  const wasLeader = state.role === 'leader'
  if (term > state.currentTerm) setTermAndVote(core, term, null)
  changeRole(core, 'follower', reason)
  if (wasLeader) resetElectionTimer(core)
}

/** Becomes a pre-candidate in a new pre-vote round. The term and vote are unchanged (thesis §9.6, H11). */
export function becomePreCandidate(core: Core): void {
  const { state, options } = core
  assert(
    isPromotable(core) && state.role !== 'leader',
    'an ineligible %1 is campaigning; expected: only a voter that does not lead campaigns',
    state.role,
  )
  state.preVoteRound += 1
  state.quorumCheckSince = state.now
  changeRole(core, 'preCandidate', 'election timeout')
  state.roundVotes.add(options.id)
  resetElectionTimer(core)
}

/**
 * Starts an election: increments the term and votes for itself, which counts once it is durable (H6). Requires a won
 * pre-vote or a TimeoutNow from the leader (`isTransfer`, thesis §3.10).
 */
export function becomeCandidate(core: Core, isTransfer: boolean): void {
  const { state, options, rules } = core
  const hasPreVotes = state.role === 'preCandidate' && rules.hasWon(state.quorum, state.roundVotes)
  assert(
    isTransfer || hasPreVotes,
    'a %1 is starting an election without winning the pre-vote; expected: a quorum would vote for this node',
    state.role,
  )
  assert(
    isPromotable(core) && state.role !== 'leader',
    'an ineligible %1 is campaigning; expected: only a voter that does not lead campaigns',
    state.role,
  )
  setTermAndVote(core, state.currentTerm + 1, options.id)
  changeRole(core, 'candidate', isTransfer ? 'its leader told it to take over' : 'won the pre-vote')
  state.preVoteMs = isTransfer ? 0 : state.now - state.quorumCheckSince
  resetElectionTimer(core)
}

/**
 * Becomes the leader: resets each peer's progress and appends a no-op, so that it can commit in its own term (§5.4.2,
 * §8).
 */
export function becomeLeader(core: Core): void {
  const { state, options, rules } = core
  assert(
    (state.role === 'candidate' || state.role === 'preCandidate') && rules.hasWon(state.quorum, state.termVotes),
    'a %1 is becoming leader without winning term %2; expected: a quorum voted for this node in this term',
    state.role,
    state.currentTerm,
  )
  assert(
    state.currentTerm > Math.max(state.ledTerm, state.forgottenTerm),
    'this node may already have led term %1; expected: a term is led once, and only if it began in this boot',
    state.currentTerm,
  )
  const configuration = currentConfiguration(state)
  assert(configuration !== null, 'the leader has no configuration')
  changeRole(core, 'leader', 'won the election')
  for (const peer of peersOf(configuration, options.id)) {
    state.progress.set(peer, newProgress(state.log.lastIndex, findMember(configuration, peer)?.addedAt ?? 0))
  }
  state.quorumCheckSince = state.now
  state.indexBeforeBurst = state.log.lastIndex
  state.learnerBatch = null
  restartWallClockTrial(state)
  resetForwardOrigins(core)
  setLeader(core, options.id)
  state.termFirstIndex = appendToOwnLog(core, 'noop', [new Uint8Array(0)])
  broadcastDueHeartbeat(core)
  broadcastAppends(core)
}

/** Records the current leader, and notifies the driver if it changed. */
export function setLeader(core: Core, leaderId: NodeId | null): void {
  const { state, output } = core
  if (state.leaderId === leaderId) return
  state.leaderId = leaderId
  // The leader may return with a rolled-back disk and lead the same term, so its log must match again (H131).
  if (leaderId === null) state.matchedTerm = 0
  output.leader = { id: leaderId, term: state.currentTerm }
}

function setTermAndVote(core: Core, term: Term, votedFor: NodeId | null): void {
  const { state, output } = core
  assert(term > state.currentTerm, "the new term %1 isn't above currentTerm %2", term, state.currentTerm)
  state.currentTerm = term
  state.votedFor = votedFor
  state.termVotes.clear()
  output.setHardState({ currentTerm: term, votedFor })
  output.endsBatch = true
  setLeader(core, null)
  state.leaderContactAt = Number.NEGATIVE_INFINITY
}

function changeRole(core: Core, role: Role, reason: string): void {
  const { state, output } = core
  const previous = state.role
  if (previous === 'leader') keepLeaderFreshness(core)
  state.role = role
  state.roundVotes.clear()
  state.progress.clear()
  state.termFirstIndex = 0
  state.leaseWantedUntil = Number.NEGATIVE_INFINITY
  state.hasEndedLease = false
  state.committedConfigurationIndex = -1
  state.departingSince = null
  state.changeOrigins.clear()
  endTransfer(core, 'steppedDown')
  endChange(core, 'steppedDown')
  if (role !== 'follower') state.leaderContactAt = Number.NEGATIVE_INFINITY
  if (previous === 'leader' || role === 'preCandidate') setLeader(core, null)
  restartReads(core)
  restartForwardedChange(core)
  output.endsBatch = true
  if (role !== previous) output.roles.push({ role, previous, term: state.currentTerm, reason })
}
