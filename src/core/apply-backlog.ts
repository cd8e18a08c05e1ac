// Tracks a state machine that makes progress, but needs a long time for the committed entries that are waiting. Such a
// node makes a poor leader: its leadership tasks start, and its calls return, only once it has caught up. This file
// decides when a node counts as behind; apply-stall.ts declines and offers leadership accordingly.
import type { Core } from './core.js'
import type { ApplyBacklog, CoreView } from './state.js'

/** A node is behind from this backlog on, in election timeouts, until the backlog falls below `CAUGHT_UP_TIMEOUTS`. */
const BEHIND_TIMEOUTS = 2
const CAUGHT_UP_TIMEOUTS = 1
/**
 * A leader offers leadership from this backlog on, in election timeouts. It is well above `BEHIND_TIMEOUTS`, so that a
 * voter that is about as far behind declines, and leadership doesn't move between equals.
 */
const FAR_BEHIND_TIMEOUTS = 5
/** How long a leader that falls far behind during its term waits before its first offers, in election timeouts. */
const PATIENCE_TIMEOUTS = 10
/** Maximum backoff between rounds of offers, in ms. It is long because leading may be what makes a node fall behind. */
const MAX_PATIENCE_MS = 600_000
/** The backoff is reset once the node has kept up for this multiple of it. */
const HEALTHY_AFTER_FACTOR = 10

/** Records the driver's estimate of how long applying the waiting entries will take. */
export function recordBacklog({ state, options }: Core, backlogMs: number): void {
  const { backlog: before } = state.applyStall
  const timeouts = backlogMs / options.electionTimeoutMs
  const wasBehind = before?.isBehind === true
  const isBehind = timeouts >= (wasBehind ? CAUGHT_UP_TIMEOUTS : BEHIND_TIMEOUTS)
  if (!isBehind && !wasBehind) return
  const backlog: ApplyBacklog = {
    isBehind,
    farBehindSince: timeouts >= FAR_BEHIND_TIMEOUTS ? (before?.farBehindSince ?? state.now) : null,
    lateAt: state.now,
    patienceMs: before?.patienceMs ?? PATIENCE_TIMEOUTS * options.electionTimeoutMs,
  }
  state.applyStall = { ...state.applyStall, backlog }
}

/** Returns whether this node has a backlog that makes it decline leadership where another node can take it. */
export function isBehind({ applyStall }: Pick<CoreView, 'applyStall'>): boolean {
  return applyStall.backlog?.isBehind === true
}

/** Returns whether the node has kept up for long enough to drop the history of its backlog. */
export function isBacklogOver(backlog: ApplyBacklog, now: number): boolean {
  return !backlog.isBehind && now - backlog.lateAt >= HEALTHY_AFTER_FACTOR * backlog.patienceMs
}

/**
 * Leader only: returns the backlog with its next backoff if a round of offers is due; otherwise null. A leader that was
 * elected with its backlog waits only until its peers have measured theirs, because no leadership task runs meanwhile.
 */
export function backlogAfterOffer({ state, options, rules }: Core): ApplyBacklog | null {
  const { backlog, askedAt, askedIn } = state.applyStall
  if (backlog === undefined || backlog.farBehindSince === null) return null
  const { farBehindSince, patienceMs } = backlog
  if (state.lastApplied < state.termFirstIndex && askedIn !== state.currentTerm)
    return rules.isStuck(state.now - farBehindSince, options.electionTimeoutMs) ? backlog : null
  if (!rules.isStuck(state.now - Math.max(farBehindSince, askedAt), patienceMs)) return null
  return { ...backlog, patienceMs: Math.max(patienceMs, Math.min(2 * patienceMs, MAX_PATIENCE_MS)) }
}
