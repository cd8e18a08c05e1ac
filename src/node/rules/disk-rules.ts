// The node's rules for states on disk, which are part of the rule table in `node-rules.ts`.
import type { LogIndex } from '../../core/types.js'

/** A state on disk begins a commit this long after its first uncommitted change, in ms. */
export const COMMIT_INTERVAL_MS = 100
/**
 * A state on disk begins a commit after this many bytes of applied entries. If the previous commit is still running,
 * applying waits.
 */
export const COMMIT_BYTES: number = 4 * 1024 * 1024
/**
 * Each commit of a state on disk stores a record (a receipt). Receipts that only a replay of the whole log would need
 * are kept for at most this many entries.
 */
export const MAX_REPLAYABLE_ENTRIES = 100_000
/**
 * Limit on the bytes of session results in the records stored with each state commit (receipts), all of which are read
 * into memory at startup. At this size a checkpoint is taken, and receipts are no longer kept for a replay of the whole
 * log.
 */
export const MAX_RESULT_BYTES_IN_RECEIPTS: number = 32 * 1024 * 1024
/**
 * Maximum payload kept for lagging peers, in bytes; raised to twice the state's size if that is more. A peer needs the
 * entries written since the snapshot that it receives, plus those written during the transfer. Each part is at most
 * about as large as the snapshot, unless the peer is too slow ever to catch up (H58).
 */
export const MAX_BYTES_KEPT_FOR_PEERS: number = 128 * 1024 * 1024

/** How much has been applied since the last commit of the states on disk began. */
interface Uncommitted {
  readonly ms: number
  readonly bytes: number
}

/** The log positions that decide which records of past state commits (receipts) the next startup may need. */
interface ReceiptBounds {
  readonly snapshotIndex: LogIndex
  readonly appliedIndex: LogIndex
  /** Whether the log still begins at index 1, so that the node can replay it if the snapshot is damaged. */
  readonly isLogComplete: boolean
  /** Total size of the session results stored with state commits, assuming that none was deleted. */
  readonly resultBytes: number
}

export interface DiskRules {
  /** Whether a state on disk at `stateIndex` already contains the command at `index`, which is then skipped. */
  holdsCommand(index: LogIndex, stateIndex: LogIndex): boolean
  /**
   * Whether a state on disk at `stateIndex` already contains everything in a snapshot, so that restoring it is skipped.
   */
  holdsSnapshot(snapshotIndex: LogIndex, stateIndex: LogIndex): boolean
  /**
   * The index up to which the records of past state commits (receipts) may be deleted. Startup needs those after the
   * snapshot that it restores.
   */
  receiptsKeptAfter(bounds: ReceiptBounds): LogIndex
  /** Whether the states on disk should begin a commit now. */
  isCommitDue(uncommitted: Uncommitted): boolean
  /**
   * Whether applying entries must wait for the state commit in progress, to bound the uncommitted changes in memory.
   */
  awaitsCommit(uncommitted: Uncommitted): boolean
  /**
   * Whether a snapshot may begin. It may not while a state on disk is ahead of the applied index, because the snapshot
   * would mix data from different indexes.
   */
  maySnapshotAt(appliedIndex: LogIndex, stateIndex: LogIndex): boolean
  /**
   * The snapshot size that limits how much log is retained for lagging peers. It is the size of the full snapshot,
   * including the states on disk, because a lagging peer would receive that snapshot.
   */
  snapshotBytesForPeers(sizes: { readonly latestBytes: number; readonly fullBytes: number }): number
  /** The most payload that the log retains for lagging peers, given the size of the snapshot that they would get. */
  bytesKeptForPeers(snapshotBytes: number): number
  /**
   * The commit index at startup. It is at least the index of each state on disk, which holds only committed entries.
   * Reads therefore wait until the rest of the state machine has caught up with that index.
   */
  commitIndexAtStart(recordedIndex: LogIndex, stateIndex: LogIndex): LogIndex
  /** Whether the record of a state commit (a receipt) was written by a node with this log store. */
  isOwnReceipt(receiptStoreId: string, storeId: string | null): boolean
}

export const DISK_RULES: DiskRules = {
  holdsCommand: (index, stateIndex) => index <= stateIndex,
  holdsSnapshot: (snapshotIndex, stateIndex) => snapshotIndex <= stateIndex,
  receiptsKeptAfter: ({ snapshotIndex, isLogComplete, resultBytes }) =>
    isLogComplete && snapshotIndex <= MAX_REPLAYABLE_ENTRIES && resultBytes < MAX_RESULT_BYTES_IN_RECEIPTS
      ? 0
      : snapshotIndex,
  isCommitDue: ({ ms, bytes }) => ms >= COMMIT_INTERVAL_MS || bytes >= COMMIT_BYTES,
  awaitsCommit: ({ bytes }) => bytes >= COMMIT_BYTES,
  maySnapshotAt: (appliedIndex, stateIndex) => appliedIndex >= stateIndex,
  snapshotBytesForPeers: ({ latestBytes, fullBytes }) => Math.max(latestBytes, fullBytes),
  bytesKeptForPeers: (snapshotBytes) => Math.max(MAX_BYTES_KEPT_FOR_PEERS, 2 * snapshotBytes),
  commitIndexAtStart: (recordedIndex, stateIndex) => Math.max(recordedIndex, stateIndex),
  isOwnReceipt: (receiptStoreId, storeId) => receiptStoreId === storeId,
}
