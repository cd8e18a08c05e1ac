// Where snapshots are kept. Each one is stored completely or not at all.
import type { SnapshotMeta } from './state-machine.js'

/** Takes one snapshot, chunk by chunk. */
export interface SnapshotSink {
  /** Bytes already stored: more than 0 when a partial snapshot from the same source survived. */
  readonly writtenBytes: number
  write(chunk: Uint8Array): Promise<void>
  /** Makes it durable and visible. Rejects with RAFT_CORRUPTION when size or digest don't match the source. */
  commit(): Promise<StoredSnapshot>
  /** Discards the snapshot and frees its space. Idempotent; does nothing after `commit`. */
  abort(): Promise<void>
}

/** A snapshot that is durable. */
export interface StoredSnapshot {
  /** The log position that the snapshot represents. */
  readonly meta: SnapshotMeta
  /** Size of the content. */
  readonly sizeBytes: number
  /** SHA-256 of the content. */
  readonly digest: Uint8Array
  /** A running read stays valid after a newer commit, and so does one that begins while it runs. Rejects with RAFT_CORRUPTION when the content fails its digest. */
  read(fromOffset?: number): AsyncIterable<Uint8Array>
}

/** Keeps the latest snapshot of the state. */
export interface SnapshotStore {
  /**
   * The snapshot is not visible until `commit` resolves; after a crash halfway the previous one is still the latest.
   * `source` describes a snapshot that is being received: a partial copy with the same meta and digest may have
   * survived a restart, and `writtenBytes` says how much of it. At most one local and one received sink are open at a
   * time.
   */
  create(
    meta: SnapshotMeta,
    source?: { readonly digest: Uint8Array; readonly sizeBytes: number },
  ): Promise<SnapshotSink>
  /**
   * The one with the highest lastIncludedIndex, whatever the order of the commits. Older ones are deleted once no
   * `read` of them is running.
   */
  latest(): Promise<StoredSnapshot | null>
  close(): Promise<void>
}

/** What `memoryStorage()`, `levelStorage()` and `walStorage()` return: spread it into the options of a node. */
export interface RaftStorage {
  /** Keeps the log. */
  readonly logStore: import('./log-store.js').LogStore
  /** Keeps the snapshots. */
  readonly snapshotStore: SnapshotStore
}
