// What replication records about a peer that acknowledges no entries. `large-messages.ts` decides what follows from it.
import type { Core } from './core.js'
import type { Progress } from './progress.js'

/** Entries reach the peer, or it waits for none. */
export function noteArrival(progress: Progress): void {
  progress.stuckSince = null
  progress.lostAt = null
}

/** Entries that were sent to the peer are lost: it answered a later question without them, or their connection ended. */
export function noteLoss({ state }: Core, progress: Progress): void {
  if (progress.stuckSince !== null) progress.lostAt = state.now
}

/** Whether the next probe goes without entries. One that is lost gets no answer, so the loss would never show. */
export function probesEmpty({ state, options }: Core, { stuckSince }: Progress): boolean {
  return stuckSince !== null && state.now - stuckSince >= options.electionTimeoutMs
}
