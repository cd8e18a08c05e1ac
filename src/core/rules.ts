// The decisions of figure 2, one function each, in one table: this is the file to check against the paper. They are pure. A harness
// replaces one of them to prove that it would notice; nothing else ever does.
import { hasEntry, lastTerm, type LogTrail, termAt } from './log-trail.js'
import { hasQuorum, type Quorum, quorumValue } from './quorum.js'
import type { LogEntry, LogIndex, NodeId, SnapshotMeta, Term } from './types.js'

/** Longest time that a leader waits for a slow write before it hands over again, ms; `storageStallMs` if that is longer. */
export const MAX_STALL_PATIENCE_MS = 60_000

/** How long a wall clock has to go without a jump under one leader before log time follows it, ms. */
const WALL_CLOCK_TRIAL_MS = 300_000

export interface Rules {
  /** §5.4.1: a candidate's log is up to date when its last term is larger, or equal and its log at least as long. */
  isUpToDate(candidate: { lastLogIndex: LogIndex; lastLogTerm: Term }, log: LogTrail): boolean
  /** A candidate's log reaches the index and the term that the voter knows to be committed, or it lacks entries (H131). */
  holdsKnownCommit(
    candidate: { lastLogIndex: LogIndex; lastLogTerm: Term },
    known: { index: LogIndex; term: Term },
  ): boolean
  /** Whom a node has voted for once it follows the leader of the term: an old disk may have forgotten its vote (H131). */
  voteOfFollower(votedFor: NodeId | null, leader: NodeId): NodeId | null
  /** Whether the answer to a heartbeat takes back what the peer had acknowledged (H131). */
  isMatchDenied(answeredIndex: LogIndex, matchIndex: LogIndex): boolean
  /** §5.2: one vote a term, first come first served; a repeated request of the same candidate is granted again (H5). */
  hasVoteFor(votedFor: NodeId | null, candidate: NodeId): boolean
  /** §5.2: an election is won with the votes of a majority; other nodes are ignored (H4, H31). */
  hasWon(quorum: Quorum, votes: ReadonlySet<NodeId>): boolean
  /** §5.3: where the entries first differ from the log or go beyond it, as a position in `entries`; -1 if they don't. */
  firstNewEntry(entries: readonly LogEntry[], log: LogTrail): number
  /** §5.3: a follower commits no further than what this message verified (H23). */
  followerCommit(leaderCommit: LogIndex, lastVerified: LogIndex): LogIndex
  /** §5.3: the largest index that a majority holds, by the matchIndex of each (H31, H32). */
  replicatedIndex(quorum: Quorum, matchIndexOf: (id: NodeId) => LogIndex): LogIndex
  /** §5.4.2: replicas are counted only for entries of the leader's own term (figure 8, H21). */
  countsForCommit(entryTerm: Term, currentTerm: Term): boolean
  /** §5.3: what a follower acknowledges: the last entry of the message, never the last one that it holds (H25). */
  acknowledgedIndex(prevLogIndex: LogIndex, entries: readonly LogEntry[]): LogIndex
  /** Thesis §4.2.3: a node that heard from its leader within the minimum election timeout won't help replace it. */
  isSticky(sinceLeaderContactMs: number, electionTimeoutMs: number): boolean
  /** Thesis §4.2.3: whether a voter answers in spite of that: only when its leader asked for the election itself. */
  overrulesStickiness(leadershipTransfer: boolean): boolean
  /** Thesis §3.10: the target of a transfer campaigns when it has all that the leader has, or it could not win. */
  isCaughtUp(matchIndex: LogIndex, lastIndex: LogIndex): boolean
  /**
   * Thesis §3.10: a leader that hands over takes no proposals, or the target would never catch up. A founder takes none
   * before the other first members are in.
   */
  takesProposals(isHeldUp: boolean): boolean
  /** Thesis §3.10: a transfer that takes longer than an election timeout is given up. */
  isTransferOver(sinceStartMs: number, electionTimeoutMs: number): boolean
  /** A leader whose disk hangs hands over to a voter that durably holds more than itself, so its disk must be faster. */
  isAheadOfStall(matchIndex: LogIndex, persistedIndex: LogIndex): boolean
  /**
   * How long it waits before it hands over again, ms. This must grow, or hand-overs never end where every disk is slow
   * (H125).
   */
  nextStallPatience(patienceMs: number): number
  /** Whether a leader asks others to take over, because it applied nothing for that long. */
  isStuck(stuckMs: number, patienceMs: number): boolean
  /** Whether a leader gives up on reaching a peer with entries, of which some were lost after it had been stuck that long (H132). */
  isCutOffFromEntries(lostAfterMs: number, patienceMs: number): boolean
  /** Whether a follower tells its leader of a large forward that has had no answer for that long (H132). */
  isForwardOverdue(waitedMs: number, electionTimeoutMs: number): boolean
  /** §6, raft-dev 2015: no configuration is appended before an entry of the leader's own term is committed (H39). */
  mayChangeMembers(commitIndex: LogIndex, termFirstIndex: LogIndex): boolean
  /** §6: the next configuration waits until the one in force is committed (H40, H42). */
  isConfigurationCommitted(configurationIndex: LogIndex, commitIndex: LogIndex): boolean
  /** §6, thesis §4.1: majorities of two configurations are guaranteed to overlap only if at most one voter differs. */
  needsJointConsensus(votersThatDiffer: number): boolean
  /** Thesis §4.2.1: a learner may vote when its last round of catching up took less than an election timeout (H46). */
  isFastEnough(roundMs: number, electionTimeoutMs: number): boolean
  /** §7: a snapshot is not installed if the log already contains everything that it covers, or the entries after it would be lost (H54). */
  holdsSnapshot(snapshot: SnapshotMeta, log: LogTrail, commitIndex: LogIndex): boolean
  /** §6: a leader whose committed configuration leaves it out of the voters steps down. */
  mustDepart(isVoter: boolean): boolean
  /** A configuration that names the node with another store means the node before its disk was lost (H19). */
  isOwnStore(expected: string, own: string): boolean
  /** Thesis §6.4.1: a voter that promised a leader a lease won't help replace it before the promise is over (H117). */
  isPromiseKept(now: number, promisedUntil: number): boolean
  /** A promise is made only when the store already holds one as long: otherwise a restart would forget it (H69). */
  isPromiseDurable(leaseMs: number, durableMs: number): boolean
  /** Thesis §6.4.1: a lease counts from when the leader sent what was answered, never from when the answer came (H68). */
  leaseBegins(sentMs: number, receivedMs: number): number
  /** Whether this gain of the wall clock over the monotonic clock means that the machine was suspended, or its clock set (H117). */
  isClockJump(gainedMs: number): boolean
  /** Whether a wall clock that has gone without a jump for so long is worth following: one that jumped may come back (H127). */
  isWallClockTried(steadyMs: number): boolean
  /**
   * The newest version of the state machine that all members can apply, according to their answers; 0 while unknown. A quorum is not
   * enough: the others would have to stop.
   */
  commonStateVersion(versions: readonly number[]): number
  /** §7: a leader keeps what a peer that it heard from within an election timeout still needs. */
  isWaitedFor(sinceContactMs: number, electionTimeoutMs: number): boolean
}

/** The rules of Raft that every node follows. Give a core different rules only to prove that a test notices a broken rule. */
export const RULES: Rules = Object.freeze({
  isUpToDate(candidate: { lastLogIndex: LogIndex; lastLogTerm: Term }, log: LogTrail): boolean {
    const term = lastTerm(log)
    return candidate.lastLogTerm > term || (candidate.lastLogTerm === term && candidate.lastLogIndex >= log.lastIndex)
  },
  holdsKnownCommit(
    candidate: { lastLogIndex: LogIndex; lastLogTerm: Term },
    known: { index: LogIndex; term: Term },
  ): boolean {
    return candidate.lastLogIndex >= known.index && candidate.lastLogTerm >= known.term
  },
  voteOfFollower: (votedFor: NodeId | null, leader: NodeId) => votedFor ?? leader,
  isMatchDenied: (answeredIndex: LogIndex, matchIndex: LogIndex) => answeredIndex < 0 && matchIndex > 0,
  hasVoteFor(votedFor: NodeId | null, candidate: NodeId): boolean {
    return votedFor === null || votedFor === candidate
  },
  hasWon: hasQuorum,
  firstNewEntry(entries: readonly LogEntry[], log: LogTrail): number {
    // Everything below the base is committed, and therefore identical.
    return entries.findIndex((entry) => entry.index > log.baseIndex && termAt(log, entry.index) !== entry.term)
  },
  followerCommit(leaderCommit: LogIndex, lastVerified: LogIndex): LogIndex {
    return Math.min(leaderCommit, lastVerified)
  },
  replicatedIndex: quorumValue,
  countsForCommit(entryTerm: Term, currentTerm: Term): boolean {
    return entryTerm === currentTerm
  },
  acknowledgedIndex(prevLogIndex: LogIndex, entries: readonly LogEntry[]): LogIndex {
    return prevLogIndex + entries.length
  },
  isSticky(sinceLeaderContactMs: number, electionTimeoutMs: number): boolean {
    return sinceLeaderContactMs < electionTimeoutMs
  },
  overrulesStickiness: (leadershipTransfer: boolean) => leadershipTransfer,
  isCaughtUp: (matchIndex: LogIndex, lastIndex: LogIndex) => matchIndex === lastIndex,
  takesProposals: (isHeldUp: boolean) => !isHeldUp,
  isTransferOver: (sinceStartMs: number, electionTimeoutMs: number) => sinceStartMs >= electionTimeoutMs,
  isAheadOfStall: (matchIndex: LogIndex, persistedIndex: LogIndex) => matchIndex > persistedIndex,
  nextStallPatience: (patienceMs: number) => Math.max(patienceMs, Math.min(2 * patienceMs, MAX_STALL_PATIENCE_MS)),
  isStuck: (stuckMs: number, patienceMs: number) => stuckMs >= patienceMs,
  isCutOffFromEntries: (lostAfterMs: number, patienceMs: number) => lostAfterMs >= patienceMs,
  isForwardOverdue: (waitedMs: number, electionTimeoutMs: number) => waitedMs >= electionTimeoutMs,
  mayChangeMembers: (commitIndex: LogIndex, termFirstIndex: LogIndex) => commitIndex >= termFirstIndex,
  isConfigurationCommitted: (configurationIndex: LogIndex, commitIndex: LogIndex) => configurationIndex <= commitIndex,
  needsJointConsensus: (votersThatDiffer: number) => votersThatDiffer > 1,
  isFastEnough: (roundMs: number, electionTimeoutMs: number) => roundMs < electionTimeoutMs,
  holdsSnapshot({ lastIncludedIndex, lastIncludedTerm }: SnapshotMeta, log: LogTrail, commitIndex: LogIndex): boolean {
    return lastIncludedIndex <= commitIndex || hasEntry(log, lastIncludedIndex, lastIncludedTerm)
  },
  mustDepart: (isVoter: boolean) => !isVoter,
  isOwnStore: (expected: string, own: string) => expected === own,
  isPromiseKept: (now: number, promisedUntil: number) => now < promisedUntil,
  isPromiseDurable: (leaseMs: number, durableMs: number) => leaseMs <= durableMs,
  leaseBegins: (sentMs: number) => sentMs,
  // Two readings of the clocks, one after the other, may differ by that much on a busy machine. It is far below any
  // lease.
  isClockJump: (gainedMs: number) => gainedMs > 10,
  isWallClockTried: (steadyMs: number) => steadyMs >= WALL_CLOCK_TRIAL_MS,
  commonStateVersion: (versions: readonly number[]) => Math.min(...versions),
  isWaitedFor: (sinceContactMs: number, electionTimeoutMs: number) => sinceContactMs < electionTimeoutMs,
})
