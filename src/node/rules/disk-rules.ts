// The node's decisions about states on disk, as part of the table in `node-rules.ts`.
import type { LogIndex } from '../../core/types.js'

/** A commit begins this long after the first uncommitted change, in ms. */
export const COMMIT_INTERVAL_MS = 100
/** A commit begins after this much log, in bytes. If one is still running by then, applying waits for it. */
export const COMMIT_BYTES: number = 4 * 1024 * 1024
/** Receipts that only a replay of the whole log would need are kept for at most this many entries. */
export const MAX_REPLAYABLE_ENTRIES = 100_000
/**
 * A start reads all receipts into memory. So this many bytes of results in them make a checkpoint due, and end keeping
 * them for a replay of the whole log.
 */
export const MAX_RESULT_BYTES_IN_RECEIPTS: number = 32 * 1024 * 1024

/** What has been applied since the last commit began. */
interface Uncommitted {
  readonly ms: number
  readonly bytes: number
}

/** The positions that decide which receipts the next start may need. */
interface ReceiptBounds {
  readonly snapshotIndex: LogIndex
  readonly appliedIndex: LogIndex
  /** Whether the log still begins at index 1, so that it can replace a damaged snapshot. */
  readonly isLogComplete: boolean
  /** Total size of the results in the receipts, if none has been deleted. */
  readonly resultBytes: number
}

export interface DiskRules {
  /** Whether a state at `stateIndex` already holds a command, which it then doesn't get again. */
  holdsCommand(index: LogIndex, stateIndex: LogIndex): boolean
  /** Whether a state at `stateIndex` already holds a snapshot, which it then doesn't restore. */
  holdsSnapshot(snapshotIndex: LogIndex, stateIndex: LogIndex): boolean
  /** Whether a receipt carries the results that sessions keep, since those commands don't run again. */
  keepsResultsInReceipts(): boolean
  /** The index up to which receipts may be deleted. A start needs those after the snapshot that it restores. */
  receiptsKeptAfter(bounds: ReceiptBounds): LogIndex
  /** The index that a commit records: exactly the last applied entry. */
  indexOfCommit(appliedIndex: LogIndex): LogIndex
  /** Whether a commit begins now. */
  isCommitDue(uncommitted: Uncommitted): boolean
  /** Whether applying waits for the commit in progress, which bounds the changes in memory. */
  awaitsCommit(uncommitted: Uncommitted): boolean
  /** Whether a failed commit stops the node. A retry could succeed although the failed sync has dropped data (H78). */
  stopsAfterFailedCommit(): boolean
  /** Whether a checkpoint is stored only once every state is durable at its index. */
  checkpointAwaitsCommit(): boolean
  /** Whether a snapshot may begin. While a state is ahead of the applied index, the parts are at different indexes. */
  maySnapshotAt(appliedIndex: LogIndex, stateIndex: LogIndex): boolean
  /** Whether the snapshot for a transfer or a backup must include the states on disk. */
  needsFullSnapshot(purpose: 'transfer' | 'backup'): boolean
  /** The snapshot size that limits the log kept for peers. A peer receives the full snapshot, not the checkpoint. */
  snapshotBytesForPeers(sizes: { readonly latestBytes: number; readonly fullBytes: number }): number
  /** The log that is kept for peers however small the snapshot is, in bytes. The simulator lowers it. */
  leastBytesForPeers(defaultBytes: number): number
  /** The commit index at startup. What a state holds is committed, and reads wait until the rest has caught up. */
  commitIndexAtStart(recordedIndex: LogIndex, stateIndex: LogIndex): LogIndex
  /** Whether a receipt was written next to this log. */
  isOwnReceipt(receiptStoreId: string, storeId: string | null): boolean
  /** Whether a start verifies that no commit is missing between the snapshot and a state's last receipt. */
  checksReceiptChain(): boolean
}

export const DISK_RULES: DiskRules = {
  holdsCommand: (index, stateIndex) => index <= stateIndex,
  holdsSnapshot: (snapshotIndex, stateIndex) => snapshotIndex <= stateIndex,
  keepsResultsInReceipts: () => true,
  receiptsKeptAfter: ({ snapshotIndex, isLogComplete, resultBytes }) =>
    isLogComplete && snapshotIndex <= MAX_REPLAYABLE_ENTRIES && resultBytes < MAX_RESULT_BYTES_IN_RECEIPTS
      ? 0
      : snapshotIndex,
  indexOfCommit: (appliedIndex) => appliedIndex,
  isCommitDue: ({ ms, bytes }) => ms >= COMMIT_INTERVAL_MS || bytes >= COMMIT_BYTES,
  awaitsCommit: ({ bytes }) => bytes >= COMMIT_BYTES,
  stopsAfterFailedCommit: () => true,
  checkpointAwaitsCommit: () => true,
  maySnapshotAt: (appliedIndex, stateIndex) => appliedIndex >= stateIndex,
  needsFullSnapshot: () => true,
  snapshotBytesForPeers: ({ latestBytes, fullBytes }) => Math.max(latestBytes, fullBytes),
  leastBytesForPeers: (defaultBytes) => defaultBytes,
  commitIndexAtStart: (recordedIndex, stateIndex) => Math.max(recordedIndex, stateIndex),
  isOwnReceipt: (receiptStoreId, storeId) => receiptStoreId === storeId,
  checksReceiptChain: () => true,
}
