// Decides when a leader sends a snapshot (§7): as soon as it hears from a peer that needs one. Each peer
// has one transfer at a time, which stays open while the peer is unresponsive, until the log after it is compacted.
// The backoff doubles with each consecutive failure (H57). The driver opens the latest snapshot and sends the bytes.
import type { Core } from './core.js'
import type { SnapshotUnsentEvent } from './event.js'
import { becomeProbe, heardAt, type Progress } from './progress.js'
import { lastWithheldIndex } from './snapshot-need.js'
import type { LogIndex, NodeId } from './types.js'

/** Maximum backoff after failed snapshot transfers to a peer, in ms; an election timeout if that is longer. */
const MAX_TRANSFER_PAUSE_MS = 60_000

/**
 * Leader only, after a peer responds: starts a snapshot transfer if the peer needs one, or clears a transfer that it no
 * longer needs.
 */
export function continueSnapshot(core: Core, peer: NodeId, progress: Progress): void {
  const { state, output } = core
  if (progress.state !== 'snapshot') {
    progress.transfer = 0
    if (progress.matchIndex >= state.commitIndex) progress.transferIndex = 0
    resetTransferBackoff(progress)
    return
  }
  if (progress.transfer !== 0 || state.now < progress.transferAt) return
  state.snapshotTransferCount += 1
  progress.transfer = state.snapshotTransferCount
  progress.transferIndex = state.snapshotIndex
  const { currentTerm: term } = state
  output.sendSnapshots.push({ to: peer, term, addedAt: progress.session, transfer: progress.transfer })
}

/**
 * Aborts a snapshot transfer to an unresponsive peer once the entries after that snapshot have been compacted. When the
 * peer responds again, a new transfer starts with the latest snapshot.
 */
export function checkSnapshotTransfers(core: Core): void {
  const { state, options } = core
  for (const progress of state.progress.values()) {
    if (progress.transfer === 0 || progress.transferIndex >= state.log.baseIndex) continue
    if (state.now - heardAt(state, progress) >= options.electionTimeoutMs) {
      wait(core, progress, options.electionTimeoutMs)
    }
  }
}

/** Handles a snapshot transfer that the driver failed to send. */
export function onSnapshotUnsent(core: Core, { peer, transfer }: SnapshotUnsentEvent): void {
  const progress = core.state.progress.get(peer)
  if (progress?.transfer === transfer) failTransfer(core, progress)
}

/**
 * Records a snapshot transfer that failed locally or on the peer. The backoff starts at an election timeout and doubles
 * with each consecutive failure. Otherwise a persistent cause, such as a full disk, would have the whole snapshot
 * resent constantly (H57).
 */
export function failTransfer(core: Core, progress: Progress): void {
  const { electionTimeoutMs } = core.options
  const longestMs = Math.max(electionTimeoutMs, MAX_TRANSFER_PAUSE_MS)
  progress.transferPauseMs = Math.min(Math.max(electionTimeoutMs, 2 * progress.transferPauseMs), longestMs)
  wait(core, progress, progress.transferPauseMs)
  // A peer that needed the snapshot only because of an activation may now get the entries instead.
  if (progress.state === 'snapshot' && progress.nextIndex > lastWithheldIndex(core.state, progress)) {
    becomeProbe(progress, progress.nextIndex)
  }
}

/** Resets the snapshot backoff, because the peer no longer needs a snapshot or has restarted. */
export function resetTransferBackoff(progress: Progress): void {
  progress.transferAt = 0
  progress.transferPauseMs = 0
}

function wait({ state }: Core, progress: Progress, pauseMs: number): void {
  progress.transfer = 0
  progress.transferAt = state.now + pauseMs
}

/**
 * Returns the first index that a peer will need after the snapshot being sent to it, or Infinity if no transfer is in
 * progress.
 */
export function firstIndexAfterTransfer({ transfer, transferIndex }: Progress): LogIndex {
  return transfer === 0 ? Number.POSITIVE_INFINITY : transferIndex + 1
}
