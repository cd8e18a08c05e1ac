// Log compaction (§7): when the log drops entries that a snapshot covers. The snapshot must be durable, the policy says how many entries
// stay, and a leader also keeps what a live peer still needs. When to take a snapshot is up to the driver.
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { SnapshotTakenEvent } from './event.js'
import { compactUpTo } from './log-trail.js'
import { heardAt, needSnapshot } from './progress.js'
import { settleFreshness } from './read-index.js'
import { firstBehindTransfer } from './snapshot-transfer.js'
import type { LogIndex } from './types.js'

/**
 * Maximum number of entries kept for peers beyond what the policy keeps, whatever their size: a peer that answers but never catches up must
 * not fill everyone's disks. The driver limits their bytes.
 */
export const MAX_ENTRIES_KEPT_FOR_PEERS = 1_048_576

/** A snapshot of this node is durable. One that is older than the newest is ignored (H119). */
export function onSnapshotTaken(core: Core, event: SnapshotTakenEvent): void {
  const { state } = core
  const { lastIncludedIndex, compactableIndex, expendableIndex = 0 } = event
  assert(compactableIndex <= lastIncludedIndex, 'only what the snapshot of % holds is forgotten', lastIncludedIndex)
  const durable = Math.min(state.commitIndex, state.persistedIndex)
  assert(lastIncludedIndex <= durable, 'a snapshot of % holds what is committed and durable', lastIncludedIndex)
  if (lastIncludedIndex < state.snapshotIndex) return
  // Everything in the snapshot was applied, even if the `applied` event is still to come.
  state.lastApplied = Math.max(state.lastApplied, lastIncludedIndex)
  settleFreshness(state)
  state.snapshotIndex = lastIncludedIndex
  state.compactableIndex = Math.max(state.compactableIndex, compactableIndex)
  state.expendableIndex = Math.max(state.expendableIndex, expendableIndex)
  compactLog(core)
}

/** Drops the entries that may go now. Entries that a peer still needs are tried again with each tick. */
export function compactLog(core: Core): void {
  const { state, output } = core
  // The whole log is about to be replaced.
  if (state.installing !== null) return
  const { compactableIndex, expendableIndex } = state
  const keptForNobody = Math.max(expendableIndex, compactableIndex - MAX_ENTRIES_KEPT_FOR_PEERS)
  const index = Math.min(compactableIndex, Math.max(firstNeeded(core) - 1, keptForNobody))
  if (index <= state.log.baseIndex) return
  compactUpTo(state.log, index)
  for (const progress of state.progress.values()) needSnapshot(progress, index)
  output.setCompactTo(index)
}

/**
 * The first index that a peer of this leader may still need: the one after what it is known to hold, or after the snapshot that it is being
 * sent (H58). A peer that was not heard from within an election timeout is not waited for, or one dead node would fill everyone's disks.
 */
function firstNeeded({ state, options, rules }: Core): LogIndex {
  let first = Number.POSITIVE_INFINITY
  for (const progress of state.progress.values()) {
    const isLive = rules.isWaitedFor(state.now - heardAt(state, progress), options.electionTimeoutMs)
    const { state: mode, matchIndex } = progress
    if (isLive) first = Math.min(first, mode === 'snapshot' ? firstBehindTransfer(progress) : matchIndex + 1)
  }
  return first
}
