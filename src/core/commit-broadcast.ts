// Decides when a leader sends a new commit index to its peers (H30). An isolated write is announced immediately in a
// heartbeat, so that it becomes visible on every node one message later. Under load, the commit index is piggybacked on
// the next append. Safety never depends on this: the next regular heartbeat repeats a lost announcement.
import type { Core } from './core.js'
import { sendHeartbeat } from './heartbeat.js'
import type { Progress } from './progress.js'
import type { CoreState } from './state.js'

/**
 * Idle time after the last commit that ends a burst of entries, in ms. A caller that writes in a loop proposes again
 * sooner than this.
 */
const BURST_GAP_MS = 0.5

/**
 * Number of entries at the start of a burst whose commit is announced immediately. One application request often makes
 * a few writes in a row.
 */
const EAGER_COMMIT_ENTRIES = 4

/** Maximum time that the announcement of later commits waits for an append to piggyback on, in ms. */
const PIGGYBACK_WAIT_MS = 1

/**
 * Updates burst tracking before a node appends its own entries. They go to every peer and carry any pending commit
 * announcement.
 */
export function recordAppend(state: CoreState): void {
  const { lastIndex } = state.log
  if (state.commitIndex === lastIndex && state.now - state.committedAt >= BURST_GAP_MS) state.burstAfter = lastIndex
  state.newsDeadline = Number.POSITIVE_INFINITY
}

/**
 * Leader only: sends the commit index to peers that store committed entries but don't know it yet. A peer with a
 * message in flight is notified only after it responds, unless one of its forwarded proposals or reads is waiting for
 * the commit.
 */
export function announceCommit(core: Core): void {
  const { state } = core
  const mayWait = state.commitIndex - state.burstAfter > EAGER_COMMIT_ENTRIES && state.now < state.newsDeadline
  for (const [peer, progress] of state.progress) {
    if (Math.min(state.commitIndex, progress.matchIndex) <= progress.toldCommit) continue
    const isAwaited = progress.awaitsCommit > progress.toldCommit
    if (!isAwaited && !isQuiet(state, progress)) continue
    if (isAwaited || !mayWait) sendHeartbeat(core, peer, progress)
    else state.newsDeadline = Math.min(state.newsDeadline, state.now + PIGGYBACK_WAIT_MS)
  }
}

/** Leader only, on each tick: sends the commit announcements that no append carried before their deadline. */
export function announceOverdueCommit(core: Core): void {
  if (core.state.now < core.state.newsDeadline) return
  announceCommit(core)
  core.state.newsDeadline = Number.POSITIVE_INFINITY
}

function isQuiet({ log }: CoreState, { inflight, nextIndex }: Progress): boolean {
  return inflight.length === 0 && nextIndex > log.lastIndex
}
