// Log time: what the timestamps of entries say, and the only clock of a state machine. Only the leader advances it. It advances from the
// newest timestamp with the leader's monotonic clock, and is slewed towards the leader's wall clock, so that it never goes back, stops, or
// follows a wall clock that jumps and jumps back (H127).
import type { Core } from './core.js'
import type { CoreState } from './state.js'
import type { LogEntry, Term } from './types.js'

/** The maximum rate difference between log time and the monotonic clock, as a ratio, while log time is slewed towards the wall clock. */
const MAX_DRAW_RATIO = 0.1

/** If the wall clock is further ahead, slewing would take too long: log time jumps to it, ms. */
const MAX_DRAWN_MS = 10_000

/** A log that was idle for longer than this before this start is worth a warning, ms. */
const LONG_PAUSE_MS = 3_600_000

/**
 * A wall clock that gains or loses more than this against the monotonic one between two events has jumped, ms. A smaller difference just
 * means a busy machine.
 */
const JUMP_MS = 1_000

/** Healthy clocks drift apart by less than this in the time between two events, as a ratio. */
const DRIFT_RATIO = 0.001

/**
 * Entries came from the leader, the last of them with this timestamp. If that leader made it and doesn't know it committed yet, it is a
 * moment old, and shows what log time is now. Other entries only give a lower bound for log time.
 */
export function noteLogTime(state: CoreState, last: LogEntry, leader: { term: Term; leaderCommit: number }): void {
  raiseLogTime(state, last.timestamp)
  if (last.term !== leader.term || last.index <= leader.leaderCommit) return
  state.logAheadMs = state.logTime - state.now
  state.isLogTimeKnown = true
}

/** The log, or a snapshot in place of it, holds this timestamp: log time is that or later. */
export function raiseLogTime(state: CoreState, timestamp: number): void {
  state.logTime = Math.max(state.logTime, timestamp)
  state.logAheadMs = Math.max(state.logAheadMs, state.logTime - state.now)
  state.logTimeAt = state.now
}

/** Leader only, or the founder of a cluster: advances log time to the present, and returns it. Without a wall clock it doesn't advance. */
export function passLogTime(core: Core): number {
  const { state, rules } = core
  if (state.wallTime === 0) return state.logTime
  if (!state.isLogTimeKnown) beginWithWallClock(core)
  else if (rules.isWallClockTried(state.now - state.wallSteadySince)) followWallClock(core)
  state.logTimeAt = state.now
  state.logTime = Math.max(state.logTime, Math.round(state.now + state.logAheadMs))
  return state.logTime
}

/** Records both clocks of an event, before the state does. A wall clock's trial period begins with its first reading, and again after a jump. */
export function noticeWallClock(state: CoreState, { now, wallTime }: { now: number; wallTime: number }): void {
  const mostMs = JUMP_MS + DRIFT_RATIO * (now - (state.wallTime - state.wallAheadMs))
  const hasJumped = Math.abs(wallTime - now - state.wallAheadMs) > mostMs
  if (state.wallTime === 0 || hasJumped) restartWallClockTrial(state)
}

/** Each new leader restarts the trial period of its wall clock. */
export function restartWallClockTrial(state: CoreState): void {
  state.wallSteadySince = state.now
}

/**
 * No new entry has arrived since this node started, so only the wall clock shows how old the log is. It is used immediately, so that
 * anything that expired in the meantime ends before anything new begins.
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
  if (behindMs > MAX_DRAWN_MS) {
    state.logAheadMs = state.wallAheadMs
    output.logTimeJumpMs = Math.round(behindMs)
    // A runaway clock is not followed at its own pace.
    restartWallClockTrial(state)
    return
  }
  const mostMs = MAX_DRAW_RATIO * (state.now - state.logTimeAt)
  state.logAheadMs += Math.min(mostMs, Math.max(-mostMs, behindMs))
}
