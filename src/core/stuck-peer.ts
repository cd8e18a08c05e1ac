// Tracks peers that acknowledge no entries. `large-messages.ts` acts on this information.
import type { Core } from './core.js'
import type { Progress } from './progress.js'

/** Marks the peer as not stuck: entries reach it, or it needs none. */
export function clearStuck(progress: Progress): void {
  progress.stuckSince = null
  progress.lostAt = null
}

/**
 * Records that entries sent to a stuck peer were lost: it rejected a later append for lack of them, or the connection
 * closed.
 */
export function recordLoss({ state }: Core, progress: Progress): void {
  if (progress.stuckSince !== null) progress.lostAt = state.now
}

/**
 * Returns whether the next probe should be empty. A large probe that is dropped gets no response, so the loss would
 * never be detected.
 */
export function shouldProbeEmpty({ state, options }: Core, { stuckSince }: Progress): boolean {
  return stuckSince !== null && state.now - stuckSince >= options.electionTimeoutMs
}
