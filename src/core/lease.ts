// Leases (thesis §6.4.1): a promise of each voter, not an opinion of the leader. A voter that promised elects nobody else until its promise
// is over, and a leader with the promises of a quorum answers reads without a round. This file implements both sides: the voter's promise,
// which outlives its restart, and the leader's lease, which counts from when it *sent* the heartbeat that was answered.
import type { Core } from './core.js'
import type { Heartbeat, RequestVote } from './messages.js'
import type { Progress } from './progress.js'
import { quorumValue } from './quorum.js'
import type { CoreView } from './state.js'

/** After a read by lease a leader keeps asking for promises for this long, ms. */
const LEASE_DEMAND_MS = 10_000

/** Longest promise that a voter makes, ms. After its leader has died a cluster may be without one for that long. */
const MAX_LEASE_MS = 60_000

/** The promise that a heartbeat asks for, ms; 0 for none. */
export function leaseAsked({ state, options }: Core): number {
  const isWanted = state.now < state.leaseWantedUntil && !state.hasEndedLease
  return isWanted ? Math.min(options.electionTimeoutMs, MAX_LEASE_MS) : 0
}

/**
 * The leader of this term asks for a promise. Returns its length, ms from now; 0 for none. The longest one is stored
 * before it is made, because it binds this node after a restart too (H69).
 */
export function promiseTo({ state, rules, output }: Core, { leaseMs }: Heartbeat): number {
  if (leaseMs <= 0 || leaseMs > MAX_LEASE_MS) return 0
  if (leaseMs > state.leasePromiseMs) {
    state.leasePromiseMs = leaseMs
    output.setLeasePromise(leaseMs)
  }
  if (!rules.isPromiseDurable(leaseMs, state.persistedLeasePromiseMs)) return 0
  state.promisedUntil = Math.max(state.promisedUntil, state.now + leaseMs)
  return leaseMs
}

/** Whether a promise to its leader binds this voter: then it votes for nobody, not even for itself. */
export function isBound({ state, rules }: Core): boolean {
  return rules.isPromiseKept(state.now, state.promisedUntil)
}

/**
 * Whether a promise forbids this vote. It doesn't if a leader asked for the election itself (H20): that leader has given up
 * its lease, and was elected when those of all leaders before it were over. So it doesn't matter who holds the promise, which
 * no voter knows after a restart.
 */
export function forbidsVote(core: Core, { leadershipTransfer }: Pick<RequestVote, 'leadershipTransfer'>): boolean {
  return isBound(core) && !leadershipTransfer
}

/**
 * Leader only: a peer answered the heartbeat sent at `sentMs`, by this leader's clock. The peer's clock may run faster,
 * so its promise is taken to end earlier.
 */
export function notePromise(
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
 * When this node's lease ends, ms of the events' clock; -Infinity where it has none, Infinity for the only voter. Like every majority it is
 * one of the configuration in force, committed or not: a promise binds its voter whatever the configuration, and the majorities of two
 * consecutive configurations overlap.
 */
export function leaseEnd(state: CoreView): number {
  // Until an entry of its own term is committed, a leader doesn't know how much is (H63).
  const knowsCommit = state.role === 'leader' && state.commitIndex >= state.termFirstIndex
  if (!knowsCommit || state.hasEndedLease) return Number.NEGATIVE_INFINITY
  return quorumValue(state.quorum, (id) => {
    // A leader votes for nobody else: it would have to step down first.
    if (id === state.leaderId) return Number.POSITIVE_INFINITY
    return state.progress.get(id)?.promisedUntil ?? Number.NEGATIVE_INFINITY
  })
}

/** Leader only: whether a read needs no round now. After this its heartbeats ask for promises for `LEASE_DEMAND_MS`. */
export function hasLease({ state }: Core): boolean {
  state.leaseWantedUntil = state.now + LEASE_DEMAND_MS
  return state.now < leaseEnd(state)
}

/** A TimeoutNow is being sent: others may be elected from now on, so this leader has no lease for the rest of its term (H117). */
export function endLease({ state }: Core): void {
  state.hasEndedLease = true
}
