// The main decisions of the protocol, those of figure 2 among them, as a table of pure functions. Each cites its
// source. Only test harnesses replace a rule, to prove that they detect the resulting bug.
import { nextBackoffMs } from './handover-backoff.js'
import { hasEntry, lastTerm, type LogTrail, termAt } from './log-trail.js'
import { hasQuorum, type Quorum, quorumValue } from './quorum.js'
import type { CoreState } from './state.js'
import type { LogEntry, LogIndex, NodeId, SnapshotMeta, Term } from './types.js'

/** Maximum backoff between leadership transfers caused by slow writes, in ms; `storageStallMs` if that is longer. */
export const MAX_STALL_PATIENCE_MS = 60_000

/** How long a leader's wall clock must run without a jump before entry timestamps follow it, in ms. */
const WALL_CLOCK_TRIAL_MS = 300_000

/** The decisions of the protocol that a test may replace. A test hook, not a stable API. */
export interface Rules {
  /**
   * §5.4.1: a candidate's log is up to date if its last term is higher, or if the terms are equal and its log is at
   * least as long.
   */
  isUpToDate(candidate: { lastLogIndex: LogIndex; lastLogTerm: Term }, log: LogTrail): boolean
  /** Returns whether a candidate's log reaches the index and term that the voter knows to be committed (H131). */
  holdsKnownCommit(
    candidate: { lastLogIndex: LogIndex; lastLogTerm: Term },
    known: { index: LogIndex; term: Term },
  ): boolean
  /**
   * Returns the `votedFor` that a follower of the current leader records: its existing vote, or else the leader. This
   * prevents a second vote in the term if a disk rollback erased the first (H131).
   */
  voteOfFollower(votedFor: NodeId | null, leader: NodeId): NodeId | null
  /** Returns whether a heartbeat response reports an acknowledged entry as missing (H131). */
  isMatchDenied(answeredIndex: LogIndex, matchIndex: LogIndex): boolean
  /**
   * §5.2: one vote per term, first come first served. A repeated request from the same candidate is granted again (H5).
   */
  hasVoteFor(votedFor: NodeId | null, candidate: NodeId): boolean
  /** §5.2: an election is won with the votes of a majority; other nodes are ignored (H4, H31). */
  hasWon(quorum: Quorum, votes: ReadonlySet<NodeId>): boolean
  /** §5.3: returns the position in `entries` of the first one that conflicts with the log or extends it, or -1. */
  firstNewEntry(entries: readonly LogEntry[], log: LogTrail): number
  /** §5.3: a follower commits no further than the last entry that this message verified (H23). */
  followerCommit(leaderCommit: LogIndex, lastVerified: LogIndex): LogIndex
  /** §5.3: returns the highest index stored on a majority, based on each voter's matchIndex (H31, H32). */
  replicatedIndex(quorum: Quorum, matchIndexOf: (id: NodeId) => LogIndex): LogIndex
  /** §5.4.2: replicas are counted only for entries of the leader's own term (figure 8). */
  countsForCommit(entryTerm: Term, currentTerm: Term): boolean
  /** §5.3: a follower acknowledges the last entry of the message, never the last entry of its own log (H25). */
  acknowledgedIndex(prevLogIndex: LogIndex, entries: readonly LogEntry[]): LogIndex
  /** Thesis §4.2.3: a node that heard from its leader within the minimum election timeout won't help replace it. */
  isSticky(sinceLeaderContactMs: number, electionTimeoutMs: number): boolean
  /**
   * Thesis §4.2.3: returns whether a vote request overrides leader stickiness, which only a leadership transfer does.
   */
  overrulesStickiness(leadershipTransfer: boolean): boolean
  /** Thesis §3.10: the target of a transfer campaigns only once it has the leader's whole log, or it could not win. */
  isCaughtUp(matchIndex: LogIndex, lastIndex: LogIndex): boolean
  /**
   * Thesis §3.10: a leader accepts no proposals during a leadership transfer, or the target would never catch up. The
   * bootstrap node accepts none until the other initial members have been added, because a commit would rest on one
   * disk, which is less durable than the user expects from the member list.
   */
  takesProposals(leader: Pick<CoreState, 'transfer' | 'founding'>): boolean
  /** Thesis §3.10: a leadership transfer is aborted after an election timeout. */
  isTransferOver(sinceStartMs: number, electionTimeoutMs: number): boolean
  /**
   * A leader with a stalled disk transfers leadership only to a voter that has persisted more entries, which proves
   * that its disk is faster.
   */
  isAheadOfStall(matchIndex: LogIndex, persistedIndex: LogIndex): boolean
  /**
   * Returns the backoff before the next leadership transfer caused by a stall, in ms. It must grow, or transfers never
   * stop when every disk is slow (H125).
   */
  nextStallPatience(patienceMs: number): number
  /** Returns whether a leader's state machine has been stalled long enough to offer leadership to other voters. */
  isStuck(stuckMs: number, patienceMs: number): boolean
  /**
   * Returns whether the leader concludes that its entries can't reach a peer. `lostAfterMs` is how long the peer had
   * gone without acknowledging entries when some were lost (H132).
   */
  isCutOffFromEntries(lostAfterMs: number, patienceMs: number): boolean
  /** Returns whether a large forwarded proposal has waited long enough for the follower to report it to the leader. */
  isForwardOverdue(waitedMs: number, electionTimeoutMs: number): boolean
  /** §6, raft-dev 2015: no configuration is appended before an entry of the leader's own term is committed (H39). */
  mayChangeMembers(commitIndex: LogIndex, termFirstIndex: LogIndex): boolean
  /** §6: the next configuration waits until the current one is committed (H40, H42). */
  isConfigurationCommitted(configurationIndex: LogIndex, commitIndex: LogIndex): boolean
  /** §6, thesis §4.1: majorities of two configurations are guaranteed to overlap only if at most one voter differs. */
  needsJointConsensus(votersThatDiffer: number): boolean
  /** Thesis §4.2.1: a learner may be promoted if its last catch-up round took less than an election timeout (H46). */
  isFastEnough(roundMs: number, electionTimeoutMs: number): boolean
  /** §7: a snapshot is not installed if the log already contains everything that it covers, or the entries after it would be lost (H54). */
  holdsSnapshot(snapshot: SnapshotMeta, log: LogTrail, commitIndex: LogIndex): boolean
  /** §6: a leader steps down once a configuration in which it is not a voter is committed. */
  mustDepart(isVoter: boolean): boolean
  /** A member with this node's id but a different store id refers to this node before it lost its disk (H19). */
  isOwnStore(expected: string, own: string): boolean
  /** Thesis §6.4.1: a voter that promised a leader a lease won't help replace it until the promise expires (H117). */
  isPromiseKept(now: number, promisedUntil: number): boolean
  /** A lease is promised only once a duration at least as long is durable. Otherwise a restart would lose the promise. */
  isPromiseDurable(leaseMs: number, durableMs: number): boolean
  /** Thesis §6.4.1: a lease starts when the leader sent the heartbeat, never when the response arrived (H68). */
  leaseBegins(sentMs: number, receivedMs: number): number
  /**
   * Returns whether the wall clock advanced so much more than the monotonic clock (by `gainedMs`) that the machine must
   * have been suspended or its clock adjusted (H117).
   */
  isClockJump(gainedMs: number): boolean
  /**
   * Returns whether the wall clock has run without a jump long enough for entry timestamps to follow it. A clock that
   * has just jumped may jump back (H127).
   */
  isWallClockTried(steadyMs: number): boolean
  /**
   * Returns the newest state machine version that all members report they can apply; 0 while unknown. A quorum is not
   * enough, because the other members would have to stop.
   */
  commonStateVersion(versions: readonly number[]): number
  /** §7: a leader retains the entries that a peer needs if it heard from that peer within an election timeout. */
  isWaitedFor(sinceContactMs: number, electionTimeoutMs: number): boolean
}

/**
 * The Raft rules that every node follows. Give a core different rules only to prove that a test detects a broken rule.
 * A test hook, not a stable API.
 */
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
    // Skip entries that this node has compacted. They are committed, so they can't conflict with the leader's.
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
  takesProposals: ({ transfer, founding }: Pick<CoreState, 'transfer' | 'founding'>) =>
    transfer === null && founding === null,
  isTransferOver: (sinceStartMs: number, electionTimeoutMs: number) => sinceStartMs >= electionTimeoutMs,
  isAheadOfStall: (matchIndex: LogIndex, persistedIndex: LogIndex) => matchIndex > persistedIndex,
  nextStallPatience: (patienceMs: number) => nextBackoffMs(patienceMs, { factor: 2, maxMs: MAX_STALL_PATIENCE_MS }),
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
  // On a busy machine, back-to-back readings of the two clocks may differ by up to 10 ms. That is far shorter than any
  // lease.
  isClockJump: (gainedMs: number) => gainedMs > 10,
  isWallClockTried: (steadyMs: number) => steadyMs >= WALL_CLOCK_TRIAL_MS,
  commonStateVersion: (versions: readonly number[]) => Math.min(...versions),
  isWaitedFor: (sinceContactMs: number, electionTimeoutMs: number) => sinceContactMs < electionTimeoutMs,
})
