// When a leader tells its peers that more is committed (H30). A lone write is announced immediately, in a heartbeat, so that every node
// shows it one message later. While callers are busy the next append carries the new commit index for free. Safety never depends on it: a
// lost announcement is repeated with the next regular heartbeat.
import type { Core } from './core.js'
import { sendHeartbeat } from './heartbeat.js'
import type { Progress } from './progress.js'
import type { CoreState } from './state.js'

/** A burst of entries ends when all of them have been committed for this long, ms. A caller that writes in a loop is back sooner. */
const BURST_GAP_MS = 0.5

/** The first entries of a burst are announced immediately: one application request often makes a few writes in a row. */
const FEW_ENTRIES = 4

/** How long the announcement of later entries waits for an append, ms. */
const NEWS_WAIT_MS = 1

/** Called before a node appends entries of its own. The new entries go to every peer, and carry any pending announcement. */
export function noteAppend(state: CoreState): void {
  const { lastIndex } = state.log
  if (state.commitIndex === lastIndex && state.now - state.committedAt >= BURST_GAP_MS) state.burstAfter = lastIndex
  state.newsDeadline = Number.POSITIVE_INFINITY
}

/**
 * Leader only: notifies the peers that hold committed entries without knowing it. A peer with a message in flight is notified once it has
 * answered, unless one of its own forwards or reads is waiting for the commit.
 */
export function announceCommit(core: Core): void {
  const { state } = core
  const mayWait = state.commitIndex - state.burstAfter > FEW_ENTRIES && state.now < state.newsDeadline
  for (const [peer, progress] of state.progress) {
    if (Math.min(state.commitIndex, progress.matchIndex) <= progress.toldCommit) continue
    const isAwaited = progress.awaitsCommit > progress.toldCommit
    if (!isAwaited && !isQuiet(state, progress)) continue
    if (isAwaited || !mayWait) sendHeartbeat(core, peer, progress)
    else state.newsDeadline = Math.min(state.newsDeadline, state.now + NEWS_WAIT_MS)
  }
}

/** Leader only, with each tick: sends announcements that no append carried in time. */
export function announceLateNews(core: Core): void {
  if (core.state.now < core.state.newsDeadline) return
  announceCommit(core)
  core.state.newsDeadline = Number.POSITIVE_INFINITY
}

function isQuiet({ log }: CoreState, { inflight, nextIndex }: Progress): boolean {
  return inflight.length === 0 && nextIndex > log.lastIndex
}
