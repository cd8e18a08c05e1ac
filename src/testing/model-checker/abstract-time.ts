// Time, abstracted away. The search lets a timer expire by moving a deadline or contact of the state into the past, and
// `forgetTime` makes states equal that differ only in times. All clocks are frozen at NOW, except in models of leases:
// there they advance together, a few steps per run, and promises are kept until they expire. The README says for each
// field why safety loses nothing.
import type { CoreState } from '../../core/state.js'

/** What every clock reads at the start, in ms. Without leases it never changes. */
export const NOW = 1_000
export const ELECTION_TIMEOUT_MS = 100
export const HEARTBEAT_INTERVAL_MS = 30
/** One step of all clocks. A lease is an election timeout long, which is two steps, so that it may be halfway over. */
const TIME_STEP_MS: number = ELECTION_TIMEOUT_MS / 2

/** The times of a state that are not forgotten. */
export interface KeptTimes {
  /** Whether a leader was heard. */
  readonly contact: boolean
  /** Promises to a leader, and the leader's view of them. Clients read by lease all the time. */
  readonly leases: boolean
  /** Which start of a peer was heard of last: an answer from before it may be of another program. */
  readonly boots: boolean
  /** Whether a peer has answered a heartbeat: only then do its heartbeats say that an entry of their term is committed. */
  readonly echoes: boolean
}

/** Makes all times equal on which only timers and freshness depend. */
export function forgetTime(state: CoreState, keeps: KeptTimes): void {
  const { now } = state
  state.wallTime = 0
  state.wallAheadMs = 0
  state.wallSteadySince = now
  // Without a wall clock all entries have the timestamp 0.
  state.logTimeAt = now
  state.logAheadMs = 0
  state.isLogTimeKnown = false
  state.clockJumpedAt = Number.NEGATIVE_INFINITY
  forgetLeases(state, keeps.leases)
  state.prng = 1
  state.electionDeadline = now + 2 * ELECTION_TIMEOUT_MS
  state.heartbeatDeadline = now + HEARTBEAT_INTERVAL_MS
  // News of a commit always waits, for a heartbeat that may be due at any time.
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

/** Drops expired promises. A message that was sent a lease ago promises nothing any more. */
function forgetLeases(state: CoreState, isKept: boolean): void {
  if (state.promisedUntil <= state.now) state.promisedUntil = Number.NEGATIVE_INFINITY
  state.leaseWantedUntil = isKept ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY
}

/** Advances this node's clock. */
export function passTime(state: CoreState): void {
  state.now += TIME_STEP_MS
}

/** How often the clocks have advanced since the beginning. */
export function stepsPassed({ now }: CoreState): number {
  return (now - NOW) / TIME_STEP_MS
}

/** The election timeout of a node that doesn't lead is over. */
export function expireElectionTimer(state: CoreState): void {
  state.electionDeadline = state.now
  state.leaderContactAt = Number.NEGATIVE_INFINITY
}

/** A leader heard nobody for an election timeout. */
export function expireQuorumContact(state: CoreState): void {
  state.quorumCheckSince = state.now - ELECTION_TIMEOUT_MS
  for (const progress of state.progress.values()) progress.contactAt = null
}

/** The next heartbeat is due. */
export function expireHeartbeat(state: CoreState): void {
  state.heartbeatDeadline = state.now
}

/** Handing over took an election timeout. */
export function expireTransfer(state: CoreState): void {
  if (state.transfer === null) return
  state.transfer = { ...state.transfer, startedAt: state.now - ELECTION_TIMEOUT_MS }
}

/** The leader was last heard from too long ago to be defended. */
export function expireLeaderContact(state: CoreState): void {
  state.leaderContactAt = Number.NEGATIVE_INFINITY
}

/** Nothing was heard of what is in flight to any peer for a heartbeat interval. */
export function expireWaits(state: CoreState): void {
  for (const progress of state.progress.values()) progress.waitingSince = state.now - HEARTBEAT_INTERVAL_MS
}
