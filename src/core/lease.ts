// Leader leases (thesis §6.4.1). A lease rests on an explicit promise from each voter not to elect another node until
// the promise expires. A leader with promises from a quorum serves reads without a ReadIndex round. This file
// implements both sides: the voter's promise, which survives a restart, and the leader's lease, which starts when the
// acknowledged heartbeat was *sent*.
import type { Core } from './core.js'
import type { Heartbeat, RequestVote } from './messages.js'
import type { Progress } from './progress.js'
import { quorumValue } from './quorum.js'
import type { CoreView } from './state.js'

/** How long a leader keeps requesting lease promises after a lease read, in ms. */
const LEASE_DEMAND_MS = 10_000

/** Maximum lease promise of a voter, in ms. After a leader crash, the cluster may be leaderless for this long. */
const MAX_LEASE_MS = 60_000

/** Returns the lease duration that a heartbeat should request, in ms; 0 for none. */
export function requestedLeaseMs({ state, options }: Core): number {
  const isWanted = state.now < state.leaseWantedUntil && !state.hasEndedLease
  return isWanted ? Math.min(options.electionTimeoutMs, MAX_LEASE_MS) : 0
}

/**
 * Handles the current leader's request for a lease promise. Returns the promised duration in ms from now, or 0 for
 * none. The longest duration is persisted before it is promised, because the promise must survive a restart (H69).
 */
export function grantLease({ state, rules, output }: Core, { leaseMs }: Heartbeat): number {
  if (leaseMs <= 0 || leaseMs > MAX_LEASE_MS) return 0
  if (leaseMs > state.leasePromiseMs) {
    state.leasePromiseMs = leaseMs
    output.setLeasePromise(leaseMs)
  }
  if (!rules.isPromiseDurable(leaseMs, state.persistedLeasePromiseMs)) return 0
  state.promisedUntil = Math.max(state.promisedUntil, state.now + leaseMs)
  return leaseMs
}

/** Returns whether this voter is bound by a lease promise. If so, it votes for no node, including itself. */
export function isBoundByLease({ state, rules }: Core): boolean {
  return rules.isPromiseKept(state.now, state.promisedUntil)
}

/**
 * Returns whether this voter must reject a vote request because it promised not to vote during a leader's lease. An
 * election caused by a leadership transfer is exempt (H20): the transferring leader has given up its lease, and all
 * earlier leases had ended when it was elected. So the voter doesn't need to know which leader it made the promise to,
 * which it can't know after a restart.
 */
export function forbidsVote(core: Core, { leadershipTransfer }: Pick<RequestVote, 'leadershipTransfer'>): boolean {
  return isBoundByLease(core) && !leadershipTransfer
}

/**
 * Leader only: records a peer's promise not to elect another node, given in response to the heartbeat sent at `sentMs`
 * (leader's clock). The peer's clock may run faster, so the promised duration is shortened by the maximum clock drift.
 */
export function recordLeasePromise(
  { state, options, rules }: Core,
  progress: Progress,
  promise: { sentMs: number; leaseMs: number },
): void {
  const { sentMs, leaseMs } = promise
  if (leaseMs <= 0 || sentMs <= state.clockJumpedAt) return
  const until = rules.leaseBegins(sentMs, state.now) + leaseMs / (1 + options.maxClockDriftRatio)
  progress.promisedUntil = Math.max(progress.promisedUntil, until)
}

/**
 * Returns when this node's lease expires, in ms of the event clock: -Infinity without a lease, Infinity for a sole
 * voter. Like every quorum, it uses the current configuration, committed or not. That is safe because a promise binds
 * its voter in any configuration, and the majorities of consecutive configurations overlap.
 */
export function leaseEnd(state: CoreView): number {
  // A leader doesn't know the commit index until an entry of its own term is committed (H63).
  const knowsCommit = state.role === 'leader' && state.commitIndex >= state.termFirstIndex
  if (!knowsCommit || state.hasEndedLease) return Number.NEGATIVE_INFINITY
  return quorumValue(state.quorum, (id) => {
    // The leader counts towards its own lease indefinitely, because it can't vote for another node without stepping
    // down first.
    if (id === state.leaderId) return Number.POSITIVE_INFINITY
    return state.progress.get(id)?.promisedUntil ?? Number.NEGATIVE_INFINITY
  })
}

/**
 * Leader only: returns whether a read can be served from the lease. As a side effect, heartbeats ask followers to renew
 * the lease for the next `LEASE_DEMAND_MS`.
 */
export function hasLease({ state }: Core): boolean {
  state.leaseWantedUntil = state.now + LEASE_DEMAND_MS
  return state.now < leaseEnd(state)
}

/**
 * Gives up the lease for the rest of the term. Called when TimeoutNow is sent, because another node may be elected from
 * then on (H117).
 */
export function endLease({ state }: Core): void {
  state.hasEndedLease = true
}
