// The IPC calls of a process whose memory is measured while it handles a large snapshot.
import type { Peak } from '../measure/peak-memory.js'
import type { Store } from './stores.js'

export interface SnapshotSetup {
  readonly id: string
  readonly address: string
  readonly store: Store
  readonly directory: string
}

/** The request and reply types of each IPC call to a `snapshot-memory` process. */
export interface SnapshotCalls {
  /** Starts the node. Replies with the size of the state that it restored, in bytes. */
  readonly start: [{ readonly bootstraps: boolean }, number]
  readonly takeSnapshot: [{ readonly sizeBytes: number }, null]
  readonly addLearner: [{ readonly id: string; readonly address: string }, null]
  /** Replies once the node has received and restored a state of this size. */
  readonly awaitState: [{ readonly sizeBytes: number }, null]
  readonly backUp: [{ readonly file: string }, null]
  readonly restoreBackup: [{ readonly file: string }, null]
  readonly recoverCluster: [null, null]
  /** Replies with the peak memory use since the previous `peak` call. */
  readonly peak: [null, Peak]
  readonly stop: [null, null]
}
