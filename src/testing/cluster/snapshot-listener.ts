// Forwards a simulated disk's snapshot and compaction events to the trace, the coverage counters and the invariant
// checker.
import type { NodeId } from '../../core/types.js'
import type { SnapshotPolicy } from '../../node/options/snapshot-policy.js'
import type { Coverage } from '../checkers/coverage.js'
import type { Invariants } from '../checkers/invariants.js'
import type { Timeline } from '../world/timeline.js'
import type { Trace } from '../trace/trace.js'
import type { DiskListener } from '../disk/disk-listener.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'

interface SnapshotListenerOptions {
  readonly id: NodeId
  readonly timeline: Timeline
  readonly trace: Trace
  readonly coverage: Coverage
  readonly invariants: Invariants
  /** The node's `snapshot` option. */
  readonly policy: SnapshotPolicy | undefined
  /** The process whose disk emits the events. */
  readonly process: { readonly disk: VirtualDisk; readonly state: string }
}

/** Returns the snapshot-related callbacks of a disk listener. */
export function snapshotListener(
  watched: SnapshotListenerOptions,
): Pick<DiskListener, 'onCompact' | 'onSnapshot' | 'onHit'> {
  const { id, timeline, trace, coverage, invariants, policy, process } = watched
  // Number of entries that the log must keep behind a snapshot. If `trailingBytes` is set, there is no such minimum.
  const kept = policy?.trailingBytes === undefined ? (policy?.trailingEntries ?? 0) : 0
  return {
    onCompact: (index, isReset) => {
      trace.record(timeline.nowMs, id, 'forget', { index })
      coverage.count(isReset ? 'point.logReset' : 'point.compaction')
      if (isReset && process.state === 'starting') coverage.count('point.logResetAtStart')
      // A reset replaces the whole log, and a repair discards damaged entries, so neither keeps trailing entries.
      const trailingEntries = isReset || process.disk.isDamageRead ? 0 : kept
      invariants.snapshots.checkCompaction(id, index, {
        snapshotIndex: process.disk.snapshots.latestIndex,
        trailingEntries,
      })
    },
    onSnapshot: (snapshot) => {
      trace.record(timeline.nowMs, id, 'snapshot', { index: snapshot.meta.lastIncludedIndex })
      coverage.count('point.snapshot')
      invariants.snapshots.stored(id, snapshot)
    },
    onHit: (hit) => coverage.count(`hit.${hit}`),
  }
}
