// Tells the core how far the log may be compacted: after each snapshot, and between snapshots as the state's size and
// the free disk space change. Logs each peer that needs a snapshot as a result. `LogRetention` computes the limits.
import type { LogIndex } from '../../core/types.js'
import type { NodeLog } from '../log/node-log.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { FullSnapshots } from './full-snapshots.js'
import { isDiskShort, LogRetention, type StateSizes, type Trailing } from './log-retention.js'
import type { SnapshotProgress } from './snapshot-progress.js'

/** Minimum time between two checks of the limits, in ms. On an idle node, only a measurement of the disk moves them. */
const CHECK_INTERVAL_MS = { busy: 100, idle: 500 }

type Applied = Pick<NodeLog, 'appliedIndex' | 'appliedBytes' | 'appliedWeight'>

/** A live view of the local snapshots. */
interface LocalSnapshots {
  readonly full: FullSnapshots
  readonly snapshotIndex: LogIndex
  readonly latestBytes: number
  /** Progress of the snapshot being written; null if there is none. */
  readonly progress: SnapshotProgress | null
}

export class LogCompactor {
  readonly #runtime: NodeRuntime
  readonly #log: Applied
  readonly #snapshots: LocalSnapshots
  readonly #retention: LogRetention
  /** Set until the states on disk have been measured, so that a restart doesn't mistake them for small ones. */
  #isMeasuring: boolean
  #checked = { at: Number.NEGATIVE_INFINITY, index: 0 }
  #indexByDisk: LogIndex = 0
  /** The log's base index at the end of the last turn. */
  #baseIndex: LogIndex

  constructor(runtime: NodeRuntime, log: Applied, snapshots: LocalSnapshots) {
    const { logStore } = runtime.options
    this.#runtime = runtime
    this.#log = log
    this.#snapshots = snapshots
    this.#baseIndex = runtime.state.log.baseIndex
    this.#isMeasuring = runtime.options.stateMachine.disks !== null && logStore.stateFolders?.sizeBytes !== undefined
    const { snapshotIndex } = snapshots
    this.#retention = new LogRetention(runtime, { snapshotIndex, logBytes: logStore.sizeBytes ?? 0 })
  }

  /** Whether disk space requires compacting entries that no snapshot covers yet. */
  get needsSnapshot(): boolean {
    return this.#indexByDisk > this.#snapshots.snapshotIndex
  }

  /** Starts measuring the states on disk. */
  begin(): void {
    if (this.#isMeasuring) void this.#runtime.diskSpace.refresh().then(() => void (this.#isMeasuring = false))
  }

  /** Called whenever the snapshot policy is checked, because the limits can change while nothing is applied. */
  onApplied(): void {
    this.#retention.onApplied(this.#log, this.#stateBytes)
  }

  /** Called when a local snapshot begins. Pass the result to `taken`. */
  began(isFull: boolean): Trailing {
    const trailing = this.#retention.began(this.#log, this.#stateBytes)
    this.#retainForPeers(isFull ? Number.POSITIVE_INFINITY : this.#snapshots.full.fullBytes)
    return trailing
  }

  /** Called when a local snapshot is durable and has become the latest one. */
  taken(trailing: Trailing): void {
    this.#retainForPeers(this.#snapshots.full.fullBytes)
    this.#runtime.push({ type: 'snapshotTaken', ...this.#retention.taken(trailing, this.#sizes) })
  }

  /** Called when a local snapshot has failed or was abandoned. */
  failed(): void {
    this.#retainForPeers(this.#snapshots.full.fullBytes)
  }

  /** Called when the leader's snapshot at `index` has been installed. */
  installed(index: LogIndex): void {
    this.#retention.installed(index, this.#log)
  }

  /** Called at the end of each turn. */
  endTurn(): void {
    const { state, diskSpace } = this.#runtime
    if (state.log.baseIndex !== this.#baseIndex) this.#reportStrandedPeers()
    this.#baseIndex = state.log.baseIndex
    const intervalMs = state.lastApplied === this.#checked.index ? CHECK_INTERVAL_MS.idle : CHECK_INTERVAL_MS.busy
    if (state.now < this.#checked.at + intervalMs || state.installing !== null) return
    this.#checked = { at: state.now, index: state.lastApplied }
    this.onApplied()
    const sizes = this.#sizes
    this.#indexByDisk = this.#retention.indexByDisk(sizes)
    const limits = this.#retention.tighterLimits(state, sizes)
    if (limits?.lastIncludedIndex === state.snapshotIndex) this.#runtime.push({ type: 'snapshotTaken', ...limits })
    if (isDiskShort(diskSpace)) this.#snapshots.full.abortStalledTransfers()
  }

  /** Size of the state. The last full snapshot stands in for states on disk that can't be measured. */
  get #stateBytes(): number {
    if (this.#isMeasuring) return Number.POSITIVE_INFINITY
    const { full, latestBytes } = this.#snapshots
    if (!full.hasDiskStates) return latestBytes
    const { diskSpace, rules } = this.#runtime
    return rules.snapshotBytesForPeers({ latestBytes, fullBytes: diskSpace.stateBytes || full.fullBytes })
  }

  get #sizes(): StateSizes {
    const { full, progress } = this.#snapshots
    const stateBytes = this.#stateBytes
    // States on disk get no space in advance. Their files may be twice as large as their snapshot, and giving up the log
    // for that estimate would cause the very snapshot that the log avoids.
    const ownBytes = full.hasDiskStates ? 0 : stateBytes
    const snapshotBytes = Math.max(ownBytes, this.#runtime.diskSpace.refusedSnapshotBytes)
    return { stateBytes, neededBytes: Math.max(0, snapshotBytes - (progress?.doneBytes ?? 0)) }
  }

  /** Sets how much log is kept for peers. `fullBytes` is Infinity while a full snapshot is being written. */
  #retainForPeers(fullBytes: number): void {
    const { options, rules } = this.#runtime
    if (options.stateMachine.disks === null) return
    this.#retention.bytesForPeers = rules.snapshotBytesForPeers({ latestBytes: this.#snapshots.latestBytes, fullBytes })
  }

  /** Logs the peers whose next entry the last compaction has removed. */
  #reportStrandedPeers(): void {
    const { state } = this.#runtime
    const { baseIndex } = state.log
    const isForDisk = this.#indexByDisk > this.#baseIndex
    for (const [peer, { matchIndex, transfer, transferIndex }] of state.progress) {
      const heldIndex = transfer === 0 ? matchIndex : transferIndex
      if (heldIndex < this.#baseIndex || heldIndex >= baseIndex) continue
      const reason = isForDisk ? 'disk space is short' : 'the peer is further behind than the log is retained'
      const level = isForDisk || transferIndex > 0 ? 'warn' : 'info'
      const fields = { peer, index: baseIndex, reason }
      this.#runtime.report(level, 'Log compacted past a peer, which will need a snapshot', fields, `compacted ${peer}`)
    }
  }
}
