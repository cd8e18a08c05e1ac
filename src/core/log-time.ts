// Log time: the clock formed by entry timestamps, and the only clock that a state machine may read. Only the leader
// advances it, from the newest timestamp and by its monotonic clock, slewing towards its wall clock. Log time therefore
// never goes back, never stops, and doesn't follow a temporary jump of the wall clock (H127).
import type { Core } from './core.js'
import type { CoreState } from './state.js'
import type { LogEntry, Term } from './types.js'

/**
 * Maximum slew rate: the ratio by which log time (the clock in entry timestamps) may run faster or slower than the
 * monotonic clock to approach the wall clock.
 */
const MAX_SLEW_RATIO = 0.1

/**
 * If the wall clock is more than this many ms ahead of log time (the clock in entry timestamps), log time jumps to it,
 * because catching up gradually would take too long.
 */
const STEP_THRESHOLD_MS = 10_000

/**
 * A warning is logged if, after startup, the wall clock is more than this many ms ahead of the last entry's timestamp.
 */
const LONG_PAUSE_MS = 3_600_000

/**
 * Threshold for a wall clock jump, in ms gained or lost against the monotonic clock between two events. Smaller
 * differences are normal on a busy machine.
 */
const JUMP_MS = 1_000

/** Maximum drift ratio between a healthy wall clock and the monotonic clock. */
const DRIFT_RATIO = 0.001

/**
 * Updates log time (the clock in entry timestamps) from the last entry received from the leader. If that leader created
 * the entry and hasn't committed it yet, the entry is recent, so its timestamp is the current log time. Any other entry
 * gives only a lower bound.
 */
export function observeLogTime(state: CoreState, last: LogEntry, leader: { term: Term; leaderCommit: number }): void {
  raiseLogTime(state, last.timestamp)
  if (last.term !== leader.term || last.index <= leader.leaderCommit) return
  state.logAheadMs = state.logTime - state.now
  state.isLogTimeKnown = true
}

/**
 * Raises log time (the clock in entry timestamps) to at least `timestamp`, which comes from a log entry or a snapshot.
 */
export function raiseLogTime(state: CoreState, timestamp: number): void {
  state.logTime = Math.max(state.logTime, timestamp)
  state.logAheadMs = Math.max(state.logAheadMs, state.logTime - state.now)
  state.logTimeAt = state.now
}

/**
 * Leader or bootstrap node only: advances log time (the clock in entry timestamps) to the present and returns it. It
 * stays unchanged until an event has supplied a wall clock reading.
 */
export function advanceLogTime(core: Core): number {
  const { state, rules } = core
  if (state.wallTime === 0) return state.logTime
  if (!state.isLogTimeKnown) beginWithWallClock(core)
  else if (rules.isWallClockTried(state.now - state.wallSteadySince)) followWallClock(core)
  state.logTimeAt = state.now
  state.logTime = Math.max(state.logTime, Math.round(state.now + state.logAheadMs))
  return state.logTime
}

/**
 * Checks a wall clock reading. After the first reading or a jump, entry timestamps don't follow the wall clock until it
 * has been steady for a trial period. Call this before storing the event's clocks in the state.
 */
export function observeWallClock(state: CoreState, { now, wallTime }: { now: number; wallTime: number }): void {
  const maxMs = JUMP_MS + DRIFT_RATIO * (now - (state.wallTime - state.wallAheadMs))
  const hasJumped = Math.abs(wallTime - now - state.wallAheadMs) > maxMs
  if (state.wallTime === 0 || hasJumped) restartWallClockTrial(state)
}

/**
 * Restarts the trial period for which the wall clock must run without a jump before entry timestamps follow it. Every
 * new leader calls this.
 */
export function restartWallClockTrial(state: CoreState): void {
  state.wallSteadySince = state.now
}

/**
 * Initializes log time (the clock in entry timestamps) from the wall clock, the only source when no new entry has
 * arrived since startup. It doesn't wait for the wall clock to prove steady, so that anything due during the downtime
 * expires before new commands are applied.
 */
function beginWithWallClock({ state, output }: Core): void {
  const behindMs = state.wallAheadMs - state.logAheadMs
  state.isLogTimeKnown = true
  if (behindMs <= 0) return
  state.logAheadMs = state.wallAheadMs
  if (state.logTime > 0 && behindMs > LONG_PAUSE_MS) output.logTimeJumpMs = Math.round(behindMs)
}

function followWallClock({ state, output }: Core): void {
  const behindMs = state.wallAheadMs - state.logAheadMs
  if (behindMs > STEP_THRESHOLD_MS) {
    state.logAheadMs = state.wallAheadMs
    output.logTimeJumpMs = Math.round(behindMs)
    // Require the wall clock to prove steady again, so that entry timestamps don't keep pace with a runaway clock.
    restartWallClockTrial(state)
    return
  }
  const maxMs = MAX_SLEW_RATIO * (state.now - state.logTimeAt)
  state.logAheadMs += Math.min(maxMs, Math.max(-maxMs, behindMs))
}
