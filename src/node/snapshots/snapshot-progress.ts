// The progress of writing, sending, receiving or restoring a snapshot, for `status()`.
import type { LogIndex } from '../../core/types.js'

/** The progress of the snapshot that a node is working on. */
export interface SnapshotProgress {
  /** Whether the node is `writing` its own snapshot, `receiving` the leader's, or `restoring` a snapshot, also during `start`. */
  readonly activity: 'writing' | 'receiving' | 'restoring'
  /** The last log index that the snapshot covers. */
  readonly index: LogIndex
  /** Bytes written, received or restored so far. */
  readonly doneBytes: number
  /** Size of the snapshot; null while it is being written. */
  readonly totalBytes: number | null
  /**
   * While `writing`, the empty chunks since the last bytes; absent if there are none. With `concurrentSnapshots`, each is
   * a step of encoding the state, during which `doneBytes` doesn't grow.
   */
  readonly encodingSteps?: number | undefined
}

/** The progress of the snapshot that a leader is transferring to a peer. */
export interface SnapshotTransfer {
  /**
   * `preparing`: the leader is writing a full snapshot, because its state is on disk. `sending`: chunks are on their way.
   * `installing`: the peer is verifying and restoring a snapshot; only the peer's own status shows that progress.
   */
  readonly activity: 'preparing' | 'sending' | 'installing'
  /** Bytes written while `preparing`; afterwards, bytes that the peer has. */
  readonly doneBytes: number
  /** Size of the snapshot; null while `preparing`. */
  readonly totalBytes: number | null
  /** While `preparing`, the `encodingSteps` of the leader's own `snapshotProgress`. */
  readonly encodingSteps?: number | undefined
}
