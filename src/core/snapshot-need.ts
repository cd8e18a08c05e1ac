// Decides which entries a peer gets through a snapshot instead of the log: the compacted ones (§7), and those before the
// activation of a state machine version, once the leader's snapshot covers it. The application may then have removed
// the older version's rules, so a new member would replay those entries wrongly. Never changes what the log retains.
import { needSnapshot, type Progress } from './progress.js'
import type { CoreState } from './state.js'
import type { LogIndex } from './types.js'

/** Leader only: switches a peer to the `snapshot` state unless its next entry may be sent from the log. */
export function checkSnapshotNeed(state: CoreState, progress: Progress): void {
  needSnapshot(progress, lastWithheldIndex(state, progress))
}

/**
 * Leader only: returns the last index that the peer must have before it gets entries. Ignores the activations that the
 * peer has reached, so the cost is constant for a peer that keeps up.
 *
 * After a restart, the oldest known configuration may be an activation whose predecessor was compacted. It doesn't
 * count, because it may as well be a change of members, and a new member needs the snapshot of a compacted log anyway.
 */
export function lastWithheldIndex({ log, snapshotIndex }: CoreState, progress: Progress): LogIndex {
  const reachedIndex = Math.max(progress.nextIndex, log.baseIndex + 1)
  for (let at = log.configurations.length - 1; ; at--) {
    const held = log.configurations[at]
    if (held === undefined || held.index <= reachedIndex) return log.baseIndex
    const previous = log.configurations[at - 1]
    const isActivation =
      previous !== undefined && (held.configuration.stateVersion ?? 1) > (previous.configuration.stateVersion ?? 1)
    if (isActivation && held.index <= snapshotIndex && !mayReplayUpTo(progress, held.index)) return held.index - 1
  }
}

/**
 * Returns whether a peer gets the entries before an activation after all, because a snapshot that covers it didn't
 * arrive. A quorum may depend on that peer. It still has the old rules if it was a member before the activation: they
 * may be removed only once every member has a later snapshot, and this one has none.
 */
function mayReplayUpTo({ addedAt, transfer, transferIndex }: Progress, activationIndex: LogIndex): boolean {
  return addedAt < activationIndex && transfer === 0 && transferIndex >= activationIndex
}
