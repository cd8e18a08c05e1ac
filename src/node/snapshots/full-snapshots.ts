// Decides whether a node with states on disk holds a checkpoint, which omits those states, or a full snapshot. Only a
// full snapshot may leave the node. A full snapshot is a second copy of the state, so it is written when a transfer or
// a backup needs it, and replaced by a checkpoint soon afterwards. While no state on disk is in use, every snapshot is
// full.
import { heardAt, type Progress } from '../../core/progress.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { isDiskShort } from './log-retention.js'

/**
 * A full snapshot is kept for this many election timeouts after its last use, for the next backup or the next member to
 * be added. A transfer counts as a use even while its peer is unreachable.
 */
export const FULL_SNAPSHOT_KEPT_TIMEOUTS = 20

/** While disk space is short, a transfer is aborted once its peer has been silent for this many election timeouts. */
const STALLED_TIMEOUTS = 4

export class FullSnapshots {
  readonly #runtime: NodeRuntime
  #isLatestFull: boolean
  /** Whether the last snapshot that is known to be stored is full. */
  #isStoredFull: boolean
  #fullBytes = 0
  /** Number of snapshot transfers and backups in progress. */
  #userCount = 0
  #keptUntil = Number.NEGATIVE_INFINITY

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
    this.#isLatestFull = !runtime.options.stateMachine.hasRestoredCheckpoint
    this.#isStoredFull = this.#isLatestFull
  }

  /** Whether the latest snapshot is full, and no checkpoint is being written to replace it. */
  get isLatestFull(): boolean {
    return this.#isLatestFull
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
    return this.#userCount > 0 || !this.hasDiskStates
  }

  /** Whether the latest snapshot duplicates the states on disk. */
  get holdsCopy(): boolean {
    return this.#isStoredFull && this.hasDiskStates
  }

  /** Whether a peer or a backup may still need the stored full snapshot. On a full disk, only a current use counts. */
  get isCopyNeeded(): boolean {
    const { state, diskSpace } = this.#runtime
    return this.#userCount > 0 || (!isDiskShort(diskSpace) && (state.now < this.#keptUntil || this.#isPeerWaiting))
  }

  /** Aborts the transfers to unresponsive peers, so that their snapshots can be deleted. Called while disk space is short. */
  abortStalledTransfers(): void {
    for (const [peer, progress] of this.#runtime.state.progress) {
      const { transfer } = progress
      if (transfer === 0 || !this.#isSilent(progress, STALLED_TIMEOUTS)) continue
      const fields = { peer, reason: 'the peer is unresponsive, and disk space is short' }
      this.#runtime.report('warn', 'Snapshot not sent', fields, `unsent ${peer}`)
      this.#runtime.push({ type: 'snapshotUnsent', peer, transfer })
    }
  }

  /** Makes every snapshot full until the returned function is called. */
  use(): () => void {
    this.#userCount += 1
    return () => {
      this.#userCount -= 1
      this.#keep()
    }
  }

  /**
   * Called when a local snapshot begins. From the start of a checkpoint, the latest snapshot no longer counts as full,
   * because even a checkpoint that fails may end up stored.
   */
  began(isFull: boolean): void {
    if (!isFull) this.#isLatestFull = false
  }

  /** Called when a full snapshot has been stored. A snapshot from the leader needn't be kept once it is restored. */
  stored(sizeBytes: number, origin: 'local' | 'leader'): void {
    this.#isLatestFull = true
    this.#isStoredFull = true
    this.#fullBytes = sizeBytes
    if (origin === 'local' && this.hasDiskStates) this.#keep()
  }

  /** Called when a checkpoint has been stored. */
  replaced(): void {
    this.#isStoredFull = false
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
