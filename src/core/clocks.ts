// Compares the two clocks of an event. A machine's monotonic clock may stop while it is suspended, and only the wall clock shows the gap:
// anything measured before it is older than it seems.
import type { Core } from './core.js'
import { noticeWallClock } from './log-time.js'
import { RULES, type Rules } from './rules.js'
import type { CoreState } from './state.js'

/** Both clocks of a machine, ms. The first never goes back; the second is ms since 1970, and can be adjusted. */
interface Clocks {
  readonly now: number
  /** Read after `now`. */
  readonly wallTime: number
}

/** Records both clocks of an event. After a jump, leases, confirmations and freshness from before it no longer count. */
export function noticeClocks(core: Core, clocks: Clocks): void {
  const { state, rules } = core
  if (hasJumped(state, clocks, rules)) {
    state.clockJumpedAt = state.now
    state.freshAt = Number.NEGATIVE_INFINITY
    state.freshPending = null
    for (const progress of state.progress.values()) {
      progress.confirmedAt = Number.NEGATIVE_INFINITY
      progress.promisedUntil = Number.NEGATIVE_INFINITY
    }
  }
  noticeWallClock(state, clocks)
  state.wallTime = clocks.wallTime
  state.wallAheadMs = clocks.wallTime - clocks.now
}

/** Whether the machine was suspended since the last event that brought both clocks, or its wall clock was set forward. */
export function hasJumped(
  { wallTime: before, wallAheadMs }: Pick<CoreState, 'wallTime' | 'wallAheadMs'>,
  { now, wallTime }: Clocks,
  rules: Pick<Rules, 'isClockJump'> = RULES,
): boolean {
  return before > 0 && rules.isClockJump(wallTime - now - wallAheadMs)
}
