// Decides when a leader sends a new commit index to its peers (H30). An isolated write is announced immediately in a
// heartbeat, so that it becomes visible on every node one message later. Under load, the commit index is piggybacked on
// the next append. Safety never depends on this: the next regular heartbeat repeats a lost announcement.
import type { Core } from './core.js'
import { sendCommitNotice } from './heartbeat.js'
import type { Progress } from './progress.js'
import { sendEmptyAppend } from './send-entries.js'
import type { CoreState } from './state.js'
import type { NodeId } from './types.js'

/**
 * A burst of entries counts as over after this long without a commit, in ms. A client that writes in a loop sends its
 * next proposal within this time, even through a follower.
 */
const BURST_GAP_MS = 2

/**
 * In a burst of writes, the commits of this many first entries are announced to followers immediately, because one
 * application request often makes a few writes in a row.
 */
const EAGER_COMMIT_ENTRIES = 4

/**
 * Maximum time, in ms, that the leader delays sending a new commit index in the hope of piggybacking it on an
 * AppendEntries.
 */
const PIGGYBACK_WAIT_MS = 5

/**
 * Called before a node appends its own entries. Records whether they start a new burst of writes, and cancels any
 * pending commit announcement, because the AppendEntries for these entries carry the commit index to every peer.
 */
export function recordAppend(state: CoreState): void {
  const { lastIndex } = state.log
  if (state.commitIndex === lastIndex && state.now - state.committedAt >= BURST_GAP_MS) {
    state.indexBeforeBurst = lastIndex
  }
  state.commitBroadcastDeadline = Number.POSITIVE_INFINITY
}

/**
 * Leader only: sends the commit index to peers that have entries but don't yet know that they are committed. A peer
 * with a message in flight is notified only after it responds, unless a proposal or read that it forwarded is waiting
 * for the commit.
 */
export function announceCommit(core: Core): void {
  const { state } = core
  const mayWait =
    state.commitIndex - state.indexBeforeBurst > EAGER_COMMIT_ENTRIES && state.now < state.commitBroadcastDeadline
  for (const [peer, progress] of state.progress) {
    announceAwaitedCommit(core, peer, progress)
    if (!hasUnsentCommit(state, progress) || !isQuiet(state, progress)) continue
    if (!mayWait) sendCommitNotice(core, peer, progress)
    else state.commitBroadcastDeadline = Math.min(state.commitBroadcastDeadline, state.now + PIGGYBACK_WAIT_MS)
  }
}

/**
 * Leader only: sends the commit index to a peer whose forwarded proposal or read waits for it. A heartbeat can commit
 * only what the peer has acknowledged, which would cost a far peer a second round trip. An empty AppendEntries follows
 * the entries in flight, and so commits them too.
 */
export function announceAwaitedCommit(core: Core, peer: NodeId, progress: Progress): void {
  const { state } = core
  if (progress.awaitsCommit <= progress.toldCommit) return
  const sentCommit = Math.min(state.commitIndex, progress.nextIndex - 1)
  if (progress.state === 'replicate' && sentCommit > Math.max(progress.matchIndex, progress.toldCommit)) {
    sendEmptyAppend(core, peer, progress)
    progress.toldCommit = sentCommit
  } else if (hasUnsentCommit(state, progress)) sendCommitNotice(core, peer, progress)
}

/** Leader only: announces the commit of the entries so far without a delay, as if their burst had ended. */
export function announceCommitEagerly(core: Core): void {
  core.state.indexBeforeBurst = core.state.log.lastIndex
  announceCommit(core)
}

/** Leader only, on each tick: sends the commit announcements that no append carried before their deadline. */
export function announceOverdueCommit(core: Core): void {
  if (core.state.now < core.state.commitBroadcastDeadline) return
  announceCommit(core)
  core.state.commitBroadcastDeadline = Number.POSITIVE_INFINITY
}

function hasUnsentCommit({ commitIndex }: CoreState, { matchIndex, toldCommit }: Progress): boolean {
  return Math.min(commitIndex, matchIndex) > toldCommit
}

function isQuiet({ log }: CoreState, { inflight, nextIndex }: Progress): boolean {
  return inflight.length === 0 && nextIndex > log.lastIndex
}
