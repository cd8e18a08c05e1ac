// When a leader sends a snapshot (§7): as soon as it hears a peer that needs entries which the log no longer holds.
// Each peer gets one transfer at a time, which is given up when the peer falls silent or says that it failed. The pause
// before the next one doubles with each failure in a row (H57). Sees no bytes: the driver opens the newest snapshot and
// sends it.
import type { Core } from './core.js'
import type { SnapshotUnsentEvent } from './event.js'
import { heardAt, type Progress } from './progress.js'
import type { LogIndex, NodeId } from './types.js'

/** Longest pause after failed transfers to a peer, ms; an election timeout if that is longer. */
const MAX_TRANSFER_PAUSE_MS = 60_000

/** Leader only: the peer has just answered. Begins a transfer if it needs one, and forgets one that it no longer needs. */
export function continueSnapshot(core: Core, peer: NodeId, progress: Progress): void {
  const { state, output } = core
  if (progress.state !== 'snapshot') {
    progress.transfer = 0
    forgetFailures(progress)
    return
  }
  if (progress.transfer !== 0 || state.now < progress.transferAt) return
  state.lastTransfer += 1
  progress.transfer = state.lastTransfer
  progress.transferIndex = state.snapshotIndex
  const { currentTerm: term } = state
  output.sendSnapshots.push({ to: peer, term, addedAt: progress.session, transfer: progress.transfer })
}

/** Gives up transfers to silent peers. When one responds again, a new transfer begins with the latest snapshot. */
export function checkTransfersOfSnapshots(core: Core): void {
  const { state, options } = core
  for (const progress of state.progress.values()) {
    if (progress.transfer === 0) continue
    if (state.now - heardAt(state, progress) >= options.electionTimeoutMs)
      wait(core, progress, options.electionTimeoutMs)
  }
}

/** The driver could not send it. */
export function onSnapshotUnsent(core: Core, { peer, transfer }: SnapshotUnsentEvent): void {
  const progress = core.state.progress.get(peer)
  if (progress?.transfer === transfer) failTransfer(core, progress)
}

/**
 * A transfer failed, here or on the peer. The next one begins after an election timeout, and the pause doubles with each failure in a row:
 * if the cause persists, as with a full disk, the whole snapshot would be sent again and again (H57).
 */
export function failTransfer(core: Core, progress: Progress): void {
  const { electionTimeoutMs } = core.options
  const longestMs = Math.max(electionTimeoutMs, MAX_TRANSFER_PAUSE_MS)
  progress.transferPauseMs = Math.min(Math.max(electionTimeoutMs, 2 * progress.transferPauseMs), longestMs)
  wait(core, progress, progress.transferPauseMs)
}

/** The peer needs no snapshot any more, or it has restarted: earlier failures say nothing about the next transfer. */
export function forgetFailures(progress: Progress): void {
  progress.transferAt = 0
  progress.transferPauseMs = 0
}

function wait({ state }: Core, progress: Progress, pauseMs: number): void {
  progress.transfer = 0
  progress.transferAt = state.now + pauseMs
}

/** The first index that a peer in state `snapshot` will need; Infinity while nothing is sent to it. */
export function firstBehindTransfer({ transfer, transferIndex }: Progress): LogIndex {
  return transfer === 0 ? Number.POSITIVE_INFINITY : transferIndex + 1
}
