// Decides whether a node with states on disk holds a checkpoint, which omits those states, or a full snapshot. Only a
// full snapshot may leave the node. A full snapshot is a second copy of the state, so it is written when a transfer or
// a backup waits for it, and replaced by a checkpoint soon afterwards, or before the next one. While no state on disk
// is in use, every snapshot is full.
//
// A peer gets a file, not a stream from the live database. The transfer can then announce its size and digest, resume
// at any offset, and end the database's read transaction early.
import { heardAt, type Progress } from '../../core/progress.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { isDiskShort } from './log-retention.js'
import type { SnapshotCalls } from './snapshot-calls.js'

/**
 * A full snapshot is kept for this many election timeouts after its last use, for the next backup or the next member to
 * be added. An open transfer counts as a use even while its peer is unreachable, so that it can resume.
 */
export const FULL_SNAPSHOT_KEPT_TIMEOUTS = 20

/** While disk space is short, a transfer is aborted once its peer has been silent for this many election timeouts. */
const STALLED_TIMEOUTS = 4

/** The use of a full snapshot by one transfer or backup. */
export interface FullSnapshotUse {
  /** Lets later snapshots be checkpoints. Call it once the store has returned the full snapshot. */
  opened(): void
  /** Call it when the transfer or backup has ended. */
  release(): void
}

export class FullSnapshots {
  readonly #runtime: NodeRuntime
  readonly #calls: Pick<SnapshotCalls, 'fullCount'>
  #isAvailable: boolean
  /** Whether the store holds a full snapshot. Unlike `isAvailable`, it stays true while a checkpoint is being written. */
  #isStored: boolean
  #fullBytes = 0
  /** The transfers and backups that have yet to get their snapshot from the store. */
  readonly #unopened = new Set<FullSnapshotUse>()
  /** Those that read the latest snapshot. The store keeps an earlier one for as long as it is being read. */
  readonly #readers = new Set<FullSnapshotUse>()
  #keptUntil = Number.NEGATIVE_INFINITY

  constructor(runtime: NodeRuntime, calls: Pick<SnapshotCalls, 'fullCount'>, hasSnapshot: boolean) {
    this.#runtime = runtime
    this.#calls = calls
    this.#isAvailable = !runtime.options.stateMachine.hasRestoredCheckpoint
    this.#isStored = hasSnapshot && this.#isAvailable
  }

  /** Whether the latest snapshot may leave the node: it is full, and no checkpoint has begun to replace it. */
  get isAvailable(): boolean {
    return this.#isAvailable
  }

  /** Size of the last full snapshot since startup; 0 if there was none. */
  get fullBytes(): number {
    return this.#fullBytes
  }

  /** Whether a state on disk is in use. */
  get hasDiskStates(): boolean {
    return this.#runtime.options.stateMachine.disks?.isUsed === true
  }

  /** Whether a snapshot that began now would be full. */
  get isNextFull(): boolean {
    return !this.hasDiskStates || (this.#unopened.size > 0 && !this.#isOutdated)
  }

  /** Whether the store holds a full snapshot that repeats the states on disk, so that a checkpoint would free space. */
  get duplicatesStates(): boolean {
    return this.#isStored && this.hasDiskStates
  }

  /** Whether a peer or a backup may still need the stored full snapshot. On a full disk, only a current use counts. */
  get isNeeded(): boolean {
    const { state, diskSpace } = this.#runtime
    if (this.#unopened.size + this.#readers.size > 0) return !this.#isOutdated
    return !isDiskShort(diskSpace) && (state.now < this.#keptUntil || this.#isPeerWaiting)
  }

  /** Aborts transfers to unresponsive peers, so that their snapshots can be deleted. Called while space is short. */
  abortStalledTransfers(): void {
    for (const [peer, progress] of this.#runtime.state.progress) {
      const { transfer } = progress
      if (transfer === 0 || !this.#isSilent(progress, STALLED_TIMEOUTS)) continue
      const fields = { peer, reason: 'the peer is unresponsive, and disk space is short' }
      this.#runtime.report('warn', 'Snapshot not sent', fields, `unsent ${peer}`)
      this.#runtime.push({ type: 'snapshotUnsent', peer, transfer })
    }
  }

  /** Registers a transfer or backup. Until it calls `opened`, no checkpoint replaces a full snapshot that it needs. */
  use(): FullSnapshotUse {
    const use: FullSnapshotUse = {
      opened: () => {
        if (this.#unopened.delete(use)) this.#readers.add(use)
      },
      release: () => {
        this.#unopened.delete(use)
        if (this.#readers.delete(use)) this.#keep()
      },
    }
    this.#unopened.add(use)
    return use
  }

  /**
   * Called when a local snapshot begins. From the start of a checkpoint, the full snapshot is no longer available,
   * because even a checkpoint that fails may end up stored.
   */
  began(isFull: boolean): void {
    if (!isFull) this.#isAvailable = false
  }

  /** Called when a full snapshot has been stored. A snapshot from the leader needn't be kept once it is restored. */
  stored(sizeBytes: number, origin: 'local' | 'leader'): void {
    this.#isAvailable = true
    this.#isStored = true
    this.#fullBytes = sizeBytes
    this.#readers.clear()
    if (origin === 'local' && this.hasDiskStates) this.#keep()
  }

  /** Called when a checkpoint has been stored. */
  replaced(): void {
    this.#isStored = false
    this.#readers.clear()
  }

  /**
   * Whether all transfers and backups wait for a newer snapshot than the stored full one. A checkpoint is then taken
   * first, or the disk would have to hold two full snapshots.
   */
  get #isOutdated(): boolean {
    // A transfer or backup has one pending call while it waits for a snapshot. Without one, it takes the stored one.
    const aboutToOpenCount = this.#unopened.size - this.#calls.fullCount
    return this.duplicatesStates && this.#readers.size === 0 && aboutToOpenCount === 0
  }

  /** Whether a live peer needs a snapshot, as it does between a failed transfer and the next attempt. */
  get #isPeerWaiting(): boolean {
    for (const progress of this.#runtime.state.progress.values()) {
      if (progress.state === 'snapshot' && !this.#isSilent(progress, 1)) return true
    }
    return false
  }

  #isSilent(progress: Pick<Progress, 'contactAt'>, timeoutCount: number): boolean {
    const { state, settings } = this.#runtime
    return state.now - heardAt(state, progress) >= timeoutCount * settings.electionTimeoutMs
  }

  #keep(): void {
    const { state, settings } = this.#runtime
    this.#keptUntil = state.now + FULL_SNAPSHOT_KEPT_TIMEOUTS * settings.electionTimeoutMs
  }
}
