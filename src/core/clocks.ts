// Detects a suspended machine by comparing the monotonic and wall clocks of an event. The monotonic clock may stop
// during a suspend, so only the wall clock shows the gap, and earlier timestamps are older than they appear.
import type { Core } from './core.js'
import { observeWallClock } from './log-time.js'
import { RULES, type Rules } from './rules.js'
import type { CoreState } from './state.js'

/** Readings of a machine's two clocks, in ms. `now` is monotonic; `wallTime` is ms since 1970 and can be adjusted. */
interface Clocks {
  readonly now: number
  /** Wall clock in ms since 1970, read after `now`. */
  readonly wallTime: number
}

/**
 * Records an event's monotonic and wall clock readings. If the wall clock has jumped, discards everything that depends
 * on elapsed time: leases, quorum confirmations, and how fresh the local state is known to be.
 */
export function observeClocks(core: Core, clocks: Clocks): void {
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
  observeWallClock(state, clocks)
  state.wallTime = clocks.wallTime
  state.wallAheadMs = clocks.wallTime - clocks.now
}

/**
 * Returns whether the machine was suspended, or its wall clock set forward, since the last event that carried both
 * clocks.
 */
export function hasJumped(
  { wallTime: before, wallAheadMs }: Pick<CoreState, 'wallTime' | 'wallAheadMs'>,
  { now, wallTime }: Clocks,
  rules: Pick<Rules, 'isClockJump'> = RULES,
): boolean {
  return before > 0 && rules.isClockJump(wallTime - now - wallAheadMs)
}
