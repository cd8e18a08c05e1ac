// Tracks the state commits, snapshots and restores of one running process, so that the coverage report can count which
// of these steps a crash interrupted (the crash points).
import type { CoreView } from '../../../../dist/core/state.js'
import type { LogIndex } from '../../../../dist/core/types.js'
import type { SnapshotOrigin } from '../../../../dist/testing/disk/states-on-disk.js'
import type { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import { omittedOn } from './stored-states.js'

/** How far the installation of a received snapshot has come. */
type InstallStage = 'beforeRestore' | 'withinRestore' | 'afterRestore' | 'afterRestoreCommit'

export class CrashPoints {
  /** The states that have changed since their last commit began. */
  readonly dirty: Set<string> = new Set()
  core: CoreView | null = null
  /** The snapshots that are being written or received. */
  readonly open: Set<SnapshotOrigin> = new Set()
  /** The stage of the snapshot installation; null unless this incarnation received the latest snapshot. */
  install: InstallStage | null = null
  /** Index of the last commit that became durable. */
  landedIndex: LogIndex = 0

  /**
   * Returns the names of the steps that a crash would interrupt now.
   * @param inFlight - the indexes of the commits in progress
   */
  at(disk: VirtualDisk, inFlight: readonly LogIndex[]): readonly string[] {
    const { core, landedIndex } = this
    const open = [...this.open]
    const local = open.find(({ isReceived }) => !isReceived)
    // Until a snapshot's first chunk is written, it isn't known whether it is a full snapshot or a checkpoint.
    const isCheckpoint = local !== undefined && local.omitted.length > 0
    const isCompactionDue =
      core !== null && (core.snapshotIndex < disk.snapshots.latestIndex || core.log.baseIndex > disk.baseIndex)
    const points = {
      beforeCommit: this.dirty.size > 0 && inFlight.length === 0,
      betweenParts: inFlight.includes(landedIndex),
      beforeCheckpoint: isCheckpoint && inFlight.length === 0,
      beforeCompaction: isCompactionDue && omittedOn(disk).length > 0,
      writingFull: local?.hasChunks === true && !isCheckpoint && landedIndex > 0,
      receivingFull: open.some(({ isReceived }) => isReceived),
    }
    const reached = Object.entries(points).flatMap(([name, isReached]) => (isReached ? [name] : []))
    return this.install === null ? reached : [...reached, this.install]
  }
}
