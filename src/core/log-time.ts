// Log time: the clock formed by entry timestamps, and the only clock that a state machine may read. Only the leader
// advances it, from the newest timestamp and by its monotonic clock, slewing towards its wall clock. Log time therefore
// never goes back, never stops, and doesn't follow a temporary jump of the wall clock (H127).
import type { Core } from './core.js'
import type { CoreState } from './state.js'
import type { LogEntry, Term } from './types.js'

/**
 * Maximum slew rate: the ratio by which log time may run faster or slower than the monotonic clock to approach the wall
 * clock.
 */
const MAX_SLEW_RATIO = 0.1

/**
 * Step threshold, in ms. If the wall clock is further ahead than this, slewing would take too long and log time jumps
 * to it.
 */
const STEP_THRESHOLD_MS = 10_000

/** Idle time of the log before startup above which a warning is logged, in ms. */
const LONG_PAUSE_MS = 3_600_000

/**
 * Threshold for a wall clock jump, in ms gained or lost against the monotonic clock between two events. Smaller
 * differences are normal on a busy machine.
 */
const JUMP_MS = 1_000

/** Maximum drift ratio between a healthy wall clock and the monotonic clock. */
const DRIFT_RATIO = 0.001

/**
 * Updates log time from the last entry received from the leader. If that leader created the entry and hasn't committed
 * it yet, the entry is recent and gives the current log time. Any other entry gives only a lower bound.
 */
export function observeLogTime(state: CoreState, last: LogEntry, leader: { term: Term; leaderCommit: number }): void {
  raiseLogTime(state, last.timestamp)
  if (last.term !== leader.term || last.index <= leader.leaderCommit) return
  state.logAheadMs = state.logTime - state.now
  state.isLogTimeKnown = true
}

/** Raises log time to at least `timestamp`, which comes from a log entry or a snapshot. */
export function raiseLogTime(state: CoreState, timestamp: number): void {
  state.logTime = Math.max(state.logTime, timestamp)
  state.logAheadMs = Math.max(state.logAheadMs, state.logTime - state.now)
  state.logTimeAt = state.now
}

/**
 * Leader or bootstrap node only: advances log time to the present and returns it. Log time doesn't advance without a
 * wall clock reading.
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
 * Restarts the wall clock's trial period on its first reading and after a jump. Call it before storing the event's
 * clocks in the state.
 */
export function observeWallClock(state: CoreState, { now, wallTime }: { now: number; wallTime: number }): void {
  const maxMs = JUMP_MS + DRIFT_RATIO * (now - (state.wallTime - state.wallAheadMs))
  const hasJumped = Math.abs(wallTime - now - state.wallAheadMs) > maxMs
  if (state.wallTime === 0 || hasJumped) restartWallClockTrial(state)
}

/** Restarts the trial period, during which log time doesn't follow the wall clock. Every new leader does so. */
export function restartWallClockTrial(state: CoreState): void {
  state.wallSteadySince = state.now
}

/**
 * Initializes log time from the wall clock, the only source when no new entry has arrived since startup. Skips the
 * trial period, so that anything that expired during the downtime expires before new commands are applied.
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
    // Start a new trial period, so that log time doesn't keep pace with a runaway clock.
    restartWallClockTrial(state)
    return
  }
  const maxMs = MAX_SLEW_RATIO * (state.now - state.logTimeAt)
  state.logAheadMs += Math.min(maxMs, Math.max(-maxMs, behindMs))
}
