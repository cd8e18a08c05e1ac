// Tracks a state machine that makes progress, but needs a long time to apply the committed entries that are waiting.
// Such a node makes a poor leader: until it has caught up, the application's leader-only tasks don't start and calls
// don't return. This file decides when a node counts as behind; apply-stall.ts declines and offers leadership
// accordingly.
import type { Core } from './core.js'
import { type BackoffPolicy, nextBackoffMs } from './handover-backoff.js'
import type { ApplyBacklog } from './stall-state.js'
import type { CoreView } from './state.js'

/**
 * A node counts as behind once applying its backlog would take this many election timeouts. It stays behind until that
 * estimate falls below `CAUGHT_UP_TIMEOUTS`.
 */
const BEHIND_TIMEOUTS = 2
const CAUGHT_UP_TIMEOUTS = 1
/**
 * A leader offers to transfer leadership once its apply backlog reaches this many election timeouts. The value is well
 * above `BEHIND_TIMEOUTS`, so that a voter with a similar backlog declines and leadership doesn't bounce between them.
 */
const FAR_BEHIND_TIMEOUTS = 5
/**
 * How long a leader with a long apply backlog waits before it first offers to transfer leadership, in election
 * timeouts.
 */
const PATIENCE_TIMEOUTS = 10
/** The backoff between rounds of leadership offers. Its cap is long because leading may itself cause the backlog. */
const BACKOFF: BackoffPolicy = { factor: 2, maxMs: 600_000 }
/** The backoff between leadership offers is reset once the node has had no backlog for this many backoff periods. */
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

/** Returns whether this node's apply backlog is long enough that it declines offers of leadership. */
export function isBehind({ applyStall }: Pick<CoreView, 'applyStall'>): boolean {
  return applyStall.backlog?.isBehind === true
}

/** Returns whether the node has had no apply backlog for long enough that `ApplyBacklog` can be reset. */
export function isBacklogOver(backlog: ApplyBacklog, now: number): boolean {
  return !backlog.isBehind && now - backlog.lateAt >= HEALTHY_AFTER_FACTOR * backlog.patienceMs
}

/**
 * Leader only: if a round of leadership offers is due, returns the backlog state with its next backoff; otherwise null.
 * A leader that was already behind when elected skips the first backoff, because the application's leader-only tasks
 * can't start until it has caught up. It only gives its peers time to measure their own backlogs.
 */
export function backlogAfterOffer({ state, options, rules }: Core): ApplyBacklog | null {
  const { backlog, askedAt, askedIn } = state.applyStall
  if (backlog === undefined || backlog.farBehindSince === null) return null
  const { farBehindSince, patienceMs } = backlog
  if (state.lastApplied < state.termFirstIndex && askedIn !== state.currentTerm) {
    return rules.isStuck(state.now - farBehindSince, options.electionTimeoutMs) ? backlog : null
  }
  if (!rules.isStuck(state.now - Math.max(farBehindSince, askedAt), patienceMs)) return null
  return { ...backlog, patienceMs: nextBackoffMs(patienceMs, BACKOFF) }
}
