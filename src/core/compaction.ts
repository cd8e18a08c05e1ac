// Log compaction (§7): decides when the log drops entries that a snapshot covers. The snapshot must be durable, the
// snapshot policy sets how many entries are retained, and a leader also retains entries that a peer still needs. The
// driver decides when to take a snapshot.
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { SnapshotTakenEvent } from './event.js'
import { compactUpTo } from './log-trail.js'
import { heardAt, needSnapshot } from './progress.js'
import { settleFreshness } from './read-index.js'
import { checkSnapshotNeed } from './snapshot-need.js'
import { firstIndexAfterTransfer } from './snapshot-transfer.js'
import type { LogIndex } from './types.js'

/**
 * Maximum number of entries retained for lagging peers beyond what the policy retains, regardless of size. A peer that
 * responds but never catches up must not fill the other nodes' disks. The driver limits the total bytes.
 */
export const MAX_ENTRIES_KEPT_FOR_PEERS = 1_048_576

/**
 * Handles `snapshotTaken`: a local snapshot became durable, or the newest one is reported again so that less log is
 * retained. A snapshot older than the newest is ignored (H119).
 */
export function onSnapshotTaken(core: Core, event: SnapshotTakenEvent): void {
  const { state } = core
  const { lastIncludedIndex, compactableIndex, expendableIndex = 0 } = event
  assert(
    compactableIndex <= lastIncludedIndex,
    'compaction up to %1 exceeds the snapshot; expected: only what the snapshot of %2 holds is forgotten',
    compactableIndex,
    lastIncludedIndex,
  )
  const durable = Math.min(state.commitIndex, state.persistedIndex)
  assert(
    lastIncludedIndex <= durable,
    'snapshot index %1 exceeds the durable commit index %2; expected: a snapshot of %1 holds what is committed and durable',
    lastIncludedIndex,
    durable,
  )
  if (lastIncludedIndex < state.snapshotIndex) return
  // Everything in the snapshot has been applied, even if the `applied` event hasn't arrived yet.
  state.lastApplied = Math.max(state.lastApplied, lastIncludedIndex)
  settleFreshness(state)
  state.snapshotIndex = lastIncludedIndex
  state.compactableIndex = Math.max(state.compactableIndex, compactableIndex)
  state.expendableIndex = Math.max(state.expendableIndex, expendableIndex)
  compactLog(core)
  // The snapshot may be the first to cover an activation.
  for (const progress of state.progress.values()) checkSnapshotNeed(state, progress)
}

/** Compacts the log as far as currently allowed. Entries that a peer still needs are checked again on each tick. */
export function compactLog(core: Core): void {
  const { state, output } = core
  // Don't compact while a snapshot is being installed, because the whole log is about to be replaced.
  if (state.installing !== null) return
  const { compactableIndex, expendableIndex } = state
  const forcedIndex = Math.max(expendableIndex, compactableIndex - MAX_ENTRIES_KEPT_FOR_PEERS)
  const index = Math.min(compactableIndex, Math.max(firstNeeded(core) - 1, forcedIndex))
  if (index <= state.log.baseIndex) return
  compactUpTo(state.log, index)
  for (const progress of state.progress.values()) needSnapshot(progress, index)
  output.setCompactTo(index)
}

/**
 * Returns the lowest index that any peer may still need: the one after its matchIndex, or after the snapshot being sent
 * to it (H58). A peer not heard from within an election timeout gets only what the policy retains, unless it is
 * catching up from a snapshot: a pause must not waste that transfer.
 */
function firstNeeded({ state, options, rules }: Core): LogIndex {
  let first = Number.POSITIVE_INFINITY
  for (const progress of state.progress.values()) {
    const isLive = rules.isWaitedFor(state.now - heardAt(state, progress), options.electionTimeoutMs)
    const { state: mode, matchIndex } = progress
    if (mode === 'snapshot') first = Math.min(first, firstIndexAfterTransfer(progress))
    else if (isLive || progress.transferIndex > 0) first = Math.min(first, matchIndex + 1)
  }
  return first
}
