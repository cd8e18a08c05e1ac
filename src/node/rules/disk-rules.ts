// The node's rules for states on disk, which are part of the rule table in `node-rules.ts`.
import type { LogIndex } from '../../core/types.js'

/** A state on disk begins a commit this long after its first uncommitted change, in ms. */
export const COMMIT_INTERVAL_MS = 100
/**
 * A state on disk begins a commit after this many bytes of applied entries. If the previous commit is still running,
 * applying waits.
 */
export const COMMIT_BYTES: number = 4 * 1024 * 1024
/** Commit receipts that are needed only to replay the whole log are kept for at most this many entries. */
export const MAX_REPLAYABLE_ENTRIES = 100_000
/**
 * Limit on the session results in commit receipts, all of which are read into memory at startup. At this size a
 * checkpoint is taken, and receipts are no longer kept for a replay of the whole log.
 */
export const MAX_RESULT_BYTES_IN_RECEIPTS: number = 32 * 1024 * 1024

/** How much has been applied since the last commit of the states on disk began. */
interface Uncommitted {
  readonly ms: number
  readonly bytes: number
}

/** The log positions that decide which commit receipts the next startup may need. */
interface ReceiptBounds {
  readonly snapshotIndex: LogIndex
  readonly appliedIndex: LogIndex
  /** Whether the log still begins at index 1, so that it can replace a damaged snapshot. */
  readonly isLogComplete: boolean
  /** Total size of the session results in the commit receipts, assuming that none was deleted. */
  readonly resultBytes: number
}

export interface DiskRules {
  /** Whether a state on disk at `stateIndex` already contains the command at `index`, which is then skipped. */
  holdsCommand(index: LogIndex, stateIndex: LogIndex): boolean
  /** Whether a state on disk at `stateIndex` already contains a snapshot, which is then not restored. */
  holdsSnapshot(snapshotIndex: LogIndex, stateIndex: LogIndex): boolean
  /** Whether commit receipts store session results, which a restart can't recompute because it skips those commands. */
  keepsResultsInReceipts(): boolean
  /**
   * The index up to which commit receipts may be deleted. Startup needs the receipts after the snapshot that it
   * restores.
   */
  receiptsKeptAfter(bounds: ReceiptBounds): LogIndex
  /** The index that a commit of the states on disk records, which must be exactly the last applied entry. */
  indexOfCommit(appliedIndex: LogIndex): LogIndex
  /** Whether the states on disk should begin a commit now. */
  isCommitDue(uncommitted: Uncommitted): boolean
  /**
   * Whether applying entries must wait for the state commit in progress, to bound the uncommitted changes in memory.
   */
  awaitsCommit(uncommitted: Uncommitted): boolean
  /** Whether a failed commit stops the node. A retry could succeed although the failed sync has dropped data (H78). */
  stopsAfterFailedCommit(): boolean
  /** Whether a checkpoint is stored only once every state is durable at its index. */
  checkpointAwaitsCommit(): boolean
  /**
   * Whether a snapshot may begin. It may not while a state on disk is ahead of the applied index, because the parts
   * would be inconsistent.
   */
  maySnapshotAt(appliedIndex: LogIndex, stateIndex: LogIndex): boolean
  /** Whether the snapshot for a transfer or a backup must include the states on disk. */
  needsFullSnapshot(purpose: 'transfer' | 'backup'): boolean
  /**
   * The snapshot size that limits how much log is retained for lagging peers: that of the full snapshot, which is what
   * they would receive.
   */
  snapshotBytesForPeers(sizes: { readonly latestBytes: number; readonly fullBytes: number }): number
  /** The minimum amount of log retained for lagging peers, in bytes. The simulator lowers it. */
  leastBytesForPeers(defaultBytes: number): number
  /**
   * The commit index at startup. Everything in a state on disk is committed, so reads wait until the other parts have
   * caught up with it.
   */
  commitIndexAtStart(recordedIndex: LogIndex, stateIndex: LogIndex): LogIndex
  /** Whether a commit receipt was written by a node with this log store. */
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
