// Removes real time from the model checker's states. The search fires a timer by moving its deadline or last-contact
// time into the past, and normalizes time fields so that states that differ only in times are equal. All clocks are
// frozen at NOW, except in models with leader leases: there the clocks advance together a few steps per run, and each
// voter's promise not to vote is kept until it expires. The README explains for each field why this hides no safety
// violation.
import { NO_TERM } from '../../core/initial-state.js'
import type { CoreState } from '../../core/state.js'

/** Initial value of every clock, in ms. Without leases, the clocks never advance. */
export const NOW = 1_000
export const ELECTION_TIMEOUT_MS = 100
export const HEARTBEAT_INTERVAL_MS = 30
/**
 * Size of one clock step, in ms. A leader lease lasts one election timeout, which is two steps, so the search also
 * covers half-expired leases.
 */
const TIME_STEP_MS: number = ELECTION_TIMEOUT_MS / 2

/** Selects the time-related fields that normalization preserves. */
export interface KeptTimes {
  /** Whether normalizing a state keeps the fact that the node has recently heard from a leader. */
  readonly contact: boolean
  /**
   * Whether to keep the lease state: each voter's promise not to vote during the leader's lease, and the leader's
   * record of those promises. Clients are assumed to issue lease reads continuously.
   */
  readonly leases: boolean
  /**
   * Whether to keep the latest known boot number (restart count) of each peer. It matters because a response sent
   * before the peer restarted may come from a different program version.
   */
  readonly boots: boolean
  /**
   * Whether to keep the fact that a peer has acknowledged a heartbeat. Only after that do the leader's heartbeats tell
   * the peer that an entry of the leader's term is committed.
   */
  readonly echoes: boolean
}

/** Resets to fixed values all time fields that affect only timers and how up to date a node considers itself. */
export function normalizeTime(state: CoreState, keeps: KeptTimes): void {
  const { now } = state
  state.wallTime = 0
  state.wallAheadMs = 0
  state.wallSteadySince = now
  // The model has no wall clock, so every log entry gets the timestamp 0.
  state.logTimeAt = now
  state.logAheadMs = 0
  state.isLogTimeKnown = false
  state.clockJumpedAt = Number.NEGATIVE_INFINITY
  normalizeLeases(state, keeps.leases)
  state.prng = 1
  state.electionDeadline = now + 2 * ELECTION_TIMEOUT_MS
  state.heartbeatDeadline = now + HEARTBEAT_INTERVAL_MS
  // Make the leader always announce a new commit index with its next heartbeat, never in a separate message. The search
  // can fire that heartbeat at any time.
  state.indexBeforeBurst = Number.NEGATIVE_INFINITY
  state.committedAt = now
  state.commitAtHeartbeats = [0, 0]
  state.commitBroadcastDeadline = Number.POSITIVE_INFINITY
  state.quorumCheckSince = now
  state.lateTickAt = Number.NEGATIVE_INFINITY
  state.preVoteMs = 0
  state.rejectedRivalTerm = NO_TERM
  const isContact = keeps.contact && Number.isFinite(state.leaderContactAt)
  state.leaderContactAt = isContact ? now : Number.NEGATIVE_INFINITY
  state.freshAt = Number.NEGATIVE_INFINITY
  state.freshPending = null
  if (state.transfer !== null) {
    const timeoutNowAt = state.transfer.timeoutNowAt === null ? null : now
    state.transfer = { ...state.transfer, startedAt: now, timeoutNowAt }
  }
  for (const id of state.forwardedReads.keys()) state.forwardedReads.set(id, now)
  for (const progress of state.progress.values()) {
    progress.waitingSince = now
    progress.transferAt = now
    progress.transferPauseMs = 0
    progress.transferOffset = 0
    progress.busyAt = Number.NEGATIVE_INFINITY
    progress.stuckSince = null
    progress.lostAt = null
    progress.resends = 0
    progress.contactAt = null
    const hasAnswered = keeps.echoes && progress.peerSentMs >= 0
    progress.confirmedAt = hasAnswered ? NOW : Number.NEGATIVE_INFINITY
    if (progress.promisedUntil <= now) progress.promisedUntil = Number.NEGATIVE_INFINITY
    progress.peerSentMs = hasAnswered ? NOW : -1
    if (!keeps.boots) progress.peerBoot = 0
  }
}

/**
 * Clears a voter's promise not to vote during the leader's lease once that promise has expired. A promise made more
 * than one lease duration ago has no effect.
 */
function normalizeLeases(state: CoreState, isKept: boolean): void {
  if (state.promisedUntil <= state.now) state.promisedUntil = Number.NEGATIVE_INFINITY
  state.leaseWantedUntil = isKept ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY
}

/** Advances the node's clock by one step, which is half a lease. */
export function passTime(state: CoreState): void {
  state.now += TIME_STEP_MS
}

/** Returns the number of clock steps since the start. */
export function stepsPassed({ now }: CoreState): number {
  return (now - NOW) / TIME_STEP_MS
}

/** Expires the election timer of a non-leader. */
export function expireElectionTimer(state: CoreState): void {
  state.electionDeadline = state.now
  state.leaderContactAt = Number.NEGATIVE_INFINITY
}

/** Simulates a leader hearing from no peer for an election timeout. */
export function expireQuorumContact(state: CoreState): void {
  state.quorumCheckSince = state.now - ELECTION_TIMEOUT_MS
  for (const progress of state.progress.values()) progress.contactAt = null
}

/** Makes the next heartbeat due. */
export function expireHeartbeat(state: CoreState): void {
  state.heartbeatDeadline = state.now
}

/** Simulates a leadership transfer that has lasted an election timeout. */
export function expireTransfer(state: CoreState): void {
  if (state.transfer === null) return
  state.transfer = { ...state.transfer, startedAt: state.now - ELECTION_TIMEOUT_MS }
}

/** Ages the last leader contact, so that leader stickiness no longer applies. */
export function expireLeaderContact(state: CoreState): void {
  state.leaderContactAt = Number.NEGATIVE_INFINITY
}

/** Simulates a heartbeat interval with no response to in-flight messages from any peer. */
export function expireWaits(state: CoreState): void {
  for (const progress of state.progress.values()) progress.waitingSince = state.now - HEARTBEAT_INTERVAL_MS
}
