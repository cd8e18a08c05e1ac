// The snapshot storage interface. Each snapshot is stored atomically.
import type { SnapshotMeta } from './state-machine.js'
import type { VolumeSpace } from './volume-space.js'

/** Writes one snapshot, chunk by chunk. */
export interface SnapshotSink {
  /** Bytes already stored: more than 0 when a partial snapshot from the same source survived. */
  readonly writtenBytes: number
  write(chunk: Uint8Array): Promise<void>
  /**
   * Makes the snapshot durable and visible. Rejects with RAFT_CORRUPTION if its size or digest doesn't match the
   * source.
   */
  commit(): Promise<StoredSnapshot>
  /** Discards the snapshot and frees its space. Idempotent; does nothing after `commit`. */
  abort(): Promise<void>
}

/** A durably stored snapshot. */
export interface StoredSnapshot {
  /** The log position that the snapshot represents. */
  readonly meta: SnapshotMeta
  /** Size of the content. */
  readonly sizeBytes: number
  /** SHA-256 of the content, computed when it was written. The node verifies the content against it. */
  readonly digest: Uint8Array
  /**
   * Streams the content. A read in progress stays valid after a newer snapshot is committed, as does any read that
   * starts during it. Rejects with RAFT_CORRUPTION if the content doesn't match its digest.
   */
  read(fromOffset?: number): AsyncIterable<Uint8Array>
}

/** Stores the latest snapshot of the state. */
export interface SnapshotStore {
  /**
   * Creates a sink for a new snapshot. The snapshot is not visible until `commit` resolves, so after a crash the
   * previous one is still the latest. `source` describes a snapshot that is being received: a partial copy with the
   * same meta and digest may have survived a restart, and `writtenBytes` gives its size. At most one sink for a local
   * snapshot and one for a received snapshot are open at a time.
   */
  create(
    meta: SnapshotMeta,
    source?: { readonly digest: Uint8Array; readonly sizeBytes: number },
  ): Promise<SnapshotSink>
  /**
   * Resolves to the snapshot with the highest lastIncludedIndex, regardless of commit order; of two with the same
   * index, the one that was committed later. Older snapshots are
   * deleted once no `read` of them is in progress.
   */
  latest(): Promise<StoredSnapshot | null>
  /**
   * Resolves to the space on the snapshots' volume; null if unknown. Called while a sink is open. If omitted, snapshots
   * are written without regard to `limits.diskReserveBytes`.
   */
  space?(): Promise<VolumeSpace | null>
  close(): Promise<void>
}

/**
 * The stores returned by `memoryStorage()`, `levelStorage()` and `walStorage()`. Spread this object into the options of
 * a node.
 */
export interface RaftStorage {
  /** Store for the log and hard state. */
  readonly logStore: import('./log-store.js').LogStore
  /** Store for snapshots. */
  readonly snapshotStore: SnapshotStore
}
