// Abstracts time out of the model. The search expires a timer by moving a deadline or contact time into the past, and
// normalizes time fields so that states that differ only in times are equal. All clocks are frozen at NOW, except in
// lease models, where they advance together a few steps per run and promises are kept until they expire. The README
// explains for each field why this is sound for safety.
import type { CoreState } from '../../core/state.js'

/** Initial value of every clock, in ms. Without leases, the clocks never advance. */
export const NOW = 1_000
export const ELECTION_TIMEOUT_MS = 100
export const HEARTBEAT_INTERVAL_MS = 30
/** Size of one clock step. A lease lasts one election timeout, or two steps, so that it can be half expired. */
const TIME_STEP_MS: number = ELECTION_TIMEOUT_MS / 2

/** Selects the time-related fields that normalization preserves. */
export interface KeptTimes {
  /** Preserve whether the node has heard from a leader. */
  readonly contact: boolean
  /** Preserve lease promises and the leader's view of them. Clients are assumed to issue lease reads continuously. */
  readonly leases: boolean
  /**
   * Preserve each peer's latest known boot, because a response from an earlier boot may come from a different program
   * version.
   */
  readonly boots: boolean
  /**
   * Preserve whether a peer has acknowledged a heartbeat. Only then do heartbeats to it report that an entry of their
   * term is committed.
   */
  readonly echoes: boolean
}

/** Normalizes all time fields that affect only timers and freshness. */
export function normalizeTime(state: CoreState, keeps: KeptTimes): void {
  const { now } = state
  state.wallTime = 0
  state.wallAheadMs = 0
  state.wallSteadySince = now
  // Without a wall clock all entries have the timestamp 0.
  state.logTimeAt = now
  state.logAheadMs = 0
  state.isLogTimeKnown = false
  state.clockJumpedAt = Number.NEGATIVE_INFINITY
  normalizeLeases(state, keeps.leases)
  state.prng = 1
  state.electionDeadline = now + 2 * ELECTION_TIMEOUT_MS
  state.heartbeatDeadline = now + HEARTBEAT_INTERVAL_MS
  // A commit broadcast is always deferred to the next heartbeat, which may be due at any time.
  state.burstAfter = Number.NEGATIVE_INFINITY
  state.committedAt = now
  state.newsDeadline = Number.POSITIVE_INFINITY
  state.quorumCheckSince = now
  const isContact = keeps.contact && Number.isFinite(state.leaderContactAt)
  state.leaderContactAt = isContact ? now : Number.NEGATIVE_INFINITY
  state.freshAt = Number.NEGATIVE_INFINITY
  state.freshPending = null
  if (state.transfer !== null) {
    const toldAt = state.transfer.toldAt === null ? null : now
    state.transfer = { ...state.transfer, startedAt: now, toldAt }
  }
  for (const id of state.forwardedReads.keys()) state.forwardedReads.set(id, now)
  for (const progress of state.progress.values()) {
    progress.waitingSince = now
    progress.transferAt = now
    progress.transferPauseMs = 0
    progress.busyAt = Number.NEGATIVE_INFINITY
    progress.stuckSince = null
    progress.lostAt = null
    progress.contactAt = null
    const hasAnswered = keeps.echoes && progress.peerSentMs >= 0
    progress.confirmedAt = hasAnswered ? NOW : Number.NEGATIVE_INFINITY
    if (progress.promisedUntil <= now) progress.promisedUntil = Number.NEGATIVE_INFINITY
    progress.peerSentMs = hasAnswered ? NOW : -1
    if (!keeps.boots) progress.peerBoot = 0
  }
}

/** Drops expired lease promises. A message sent more than one lease ago no longer promises anything. */
function normalizeLeases(state: CoreState, isKept: boolean): void {
  if (state.promisedUntil <= state.now) state.promisedUntil = Number.NEGATIVE_INFINITY
  state.leaseWantedUntil = isKept ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY
}

/** Advances this node's clock. */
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
