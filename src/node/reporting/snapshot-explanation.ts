// Explains that a node is receiving or restoring a snapshot, which takes minutes for a large state.
import type { CoreView } from '../../core/state.js'
import { progressText } from './progress-text.js'
import type { SnapshotProgress } from '../snapshots/snapshot-progress.js'

interface Facts {
  readonly snapshotProgress?: SnapshotProgress | undefined
}

/** Explains that this node is receiving or installing a leader's snapshot; null if it is doing neither. */
export function explainSnapshot(
  { installing, leaderId }: CoreView,
  { snapshotProgress: progress }: Facts,
  hearsLeader: boolean,
): string | null {
  if (installing !== null) {
    // An installation has phases without restore progress: verifying the snapshot before, and committing states on disk
    // after.
    const work =
      progress?.activity === 'restoring'
        ? restoringText(progress)
        : `installing the snapshot of index ${installing.meta.lastIncludedIndex}`
    const leaderless = hearsLeader ? '' : ' It hears no leader.'
    return `This node is ${work}. Until that ends it applies no entries and starts no election.${leaderless}`
  }
  // An interrupted transfer stays open so that it can resume. Don't report the transfer while no leader is heard,
  // because the missing leader is the real problem.
  if (progress?.activity !== 'receiving' || !hearsLeader) return null
  return `This node is catching up from the leader '${leaderId}': it has received ${progressText(progress)} of the snapshot of index ${progress.index}.`
}

export function restoringText(progress: SnapshotProgress): string {
  return `restoring the snapshot of index ${progress.index}: ${progressText(progress)}`
}
