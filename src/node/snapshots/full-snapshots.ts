// Decides whether a node with states on disk holds a checkpoint, which omits those states, or a full snapshot. Only a
// full snapshot may leave the node. A full snapshot is a second copy of the state, so it is written when a transfer or
// a backup needs it, and replaced by a checkpoint soon afterwards. While no state on disk is in use, every snapshot is
// full.
import { heardAt } from '../../core/progress.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** A full snapshot is kept for this many election timeouts after its last use, so that a broken transfer can resume. */
export const FULL_SNAPSHOT_KEPT_TIMEOUTS = 20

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

  /** Whether a snapshot that began now would be full. */
  get isNextFull(): boolean {
    return this.#userCount > 0 || !this.#hasDiskStates
  }

  /** Whether the latest snapshot duplicates the states on disk. */
  get holdsCopy(): boolean {
    return this.#isStoredFull && this.#hasDiskStates
  }

  /** Whether a peer or a backup may still need the stored full snapshot, and the log that follows it. */
  get isCopyNeeded(): boolean {
    return this.#userCount > 0 || this.#runtime.state.now < this.#keptUntil || this.#isPeerCatchingUp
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
    if (origin === 'local' && this.#hasDiskStates) this.#keep()
  }

  /** Called when a checkpoint has been stored. */
  replaced(): void {
    this.#isStoredFull = false
  }

  get #hasDiskStates(): boolean {
    return this.#runtime.options.stateMachine.disks?.isUsed === true
  }

  /** Whether a live peer still needs entries that would be compacted after a new checkpoint. */
  get #isPeerCatchingUp(): boolean {
    const { state, settings } = this.#runtime
    for (const progress of state.progress.values()) {
      const isLive = state.now - heardAt(state, progress) < settings.electionTimeoutMs
      if (isLive && progress.matchIndex < state.commitIndex - settings.snapshot.trailingEntries) return true
    }
    return false
  }

  #keep(): void {
    const { state, settings } = this.#runtime
    this.#keptUntil = state.now + FULL_SNAPSHOT_KEPT_TIMEOUTS * settings.electionTimeoutMs
  }
}
