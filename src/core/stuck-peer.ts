// Tracks stuck peers: those that respond to heartbeats but acknowledge no entries. `large-messages.ts` uses this to
// detect a network that drops large messages.
import type { Core } from './core.js'
import type { Progress } from './progress.js'

/** How often lost entries are resent at once. Further attempts wait for a heartbeat. */
const IMMEDIATE_RESENDS = 4

/** Marks the peer as not stuck: entries reach it, or it needs none. */
export function clearStuck(progress: Progress): void {
  progress.stuckSince = null
  progress.lostAt = null
  progress.resends = 0
}

/**
 * Records that entries were lost on the way to a peer that has stopped acknowledging them. A loss is detected when the
 * peer rejects a later AppendEntries because it lacks them, or when the connection closes.
 */
export function recordLoss({ state }: Core, progress: Progress): void {
  if (progress.stuckSince !== null) progress.lostAt = state.now
}

/** Counts a resend of lost entries, and returns whether it must wait, because the link may keep losing them. */
export function shouldDelayResend(progress: Progress): boolean {
  progress.resends += 1
  return progress.resends > IMMEDIATE_RESENDS
}

/**
 * Returns whether the next AppendEntries probe should carry no entries. If the network drops large messages, a probe
 * with entries would get no response, so the leader would never learn that entries were lost.
 */
export function shouldProbeEmpty({ state, options }: Core, { stuckSince }: Progress): boolean {
  return stuckSince !== null && state.now - stuckSince >= options.electionTimeoutMs
}
