// The IPC calls of a process with a large state in LevelDB, and the shape of its data. Records are numbered from 0, and
// a record's number determines its key and value.
import type { RaftStatus } from 'helios-raft'

/**
 * Whether the state machine has the `disk` property, through which the node makes the state persist across restarts.
 */
export type Variant = 'disk' | 'no-disk'
export const VARIANTS: readonly Variant[] = ['disk', 'no-disk']

export const VALUE_BYTES = 8 * 1024
export const RECORDS_PER_COMMAND = 16
/** The number of concurrent proposals while the initial records are written. */
export const WRITERS = 16

export interface LargeStateSetup {
  readonly id: string
  readonly address: string
  readonly directory: string
  readonly variant: Variant
  readonly bootstraps: boolean
}

interface LargeStateStatus
  extends Pick<RaftStatus, 'lastIndex' | 'commitIndex' | 'lastApplied' | 'snapshotIndex' | 'snapshotProgress'> {
  readonly receivedSnapshots: number
}

/** The request and reply types of each IPC call to a `large-state` process. */
export interface LargeStateCalls {
  readonly start: [null, null]
  readonly ready: [null, null]
  /** Writes the records `first..last` as fast as possible. */
  readonly write: [{ readonly first: number; readonly last: number }, null]
  /**
   * Writes records at a fixed rate, starting with record `first`, until `stopWriting` is called. Replies with the
   * number of records written.
   */
  readonly keepWriting: [{ readonly first: number; readonly bytesPerSecond: number }, number]
  readonly stopWriting: [null, null]
  /**
   * Makes linearizable reads of `samples` records, spread evenly over the record numbers `0..last`. Fails if a record
   * is wrong.
   */
  readonly verify: [{ readonly last: number; readonly samples: number }, null]
  readonly takeSnapshot: [null, null]
  readonly addLearner: [{ readonly id: string; readonly address: string }, null]
  readonly status: [null, LargeStateStatus]
  /** Replies with the peak size of the V8 heap since the previous `peakHeap` call, in bytes. */
  readonly peakHeap: [null, number]
}
