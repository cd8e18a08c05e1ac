// The durable log and hard state of a node (figure 2, "persistent state on all servers").
import type { HardState, LogEntry, LogIndex, Term } from '../core/types.js'
import type { VolumeSpace } from './volume-space.js'

/**
 * The node and cluster that a store belongs to. Written at the first start, and rewritten with a new boot counter at
 * every start.
 */
export interface StoreIdentity {
  /** Id of the cluster. Empty until the store belongs to one. */
  readonly clusterId: string
  /**
   * Random id chosen when the cluster was created. Empty until the store belongs to a cluster, except on the node that
   * bootstraps it.
   */
  readonly nonce: string
  /** Random id generated once per store, so a wiped disk gets a new one. */
  readonly storeId: string
  /**
   * Boot counter, persisted at each start before anything is sent. It increases by one, or to the store's age in
   * seconds if that is larger.
   */
  readonly bootCount: number
  /** Longest duration for which this node has ever promised not to vote during a leader's lease, in ms. */
  readonly leasePromiseMs: number
  /**
   * Id of the node that first used this store. A different node using the store could vote a second time in the same
   * term.
   */
  readonly nodeId?: string | undefined
  /**
   * Digest of the bootstrap list for creating the cluster. Empty once the cluster exists, and on a node without a list.
   */
  readonly bootstrapDigest?: string | undefined
}

/** The index and term that uniquely identify an entry (§5.3). */
export interface LogPosition {
  /** Index of the entry in the log. */
  readonly index: LogIndex
  /** Term of the leader that created the entry. */
  readonly term: Term
}

/** The state recovered from the store. */
export interface RestoredLog {
  /** The stored term and vote; `{ currentTerm: 0, votedFor: null }` for a new store. */
  readonly hardState: HardState
  /** Index of the oldest entry; 1 for a new store. For an empty log, `lastIndex` is `firstIndex - 1`. */
  readonly firstIndex: LogIndex
  /** Index of the newest entry. */
  readonly lastIndex: LogIndex
  /** Term at `firstIndex - 1`, as set by `resetTo` or preserved by compaction; 0 for a log that starts at 1. */
  readonly previousTerm: Term
  /** First index of each term in `firstIndex..lastIndex`, in ascending order, starting with `firstIndex`. */
  readonly termRuns: readonly { readonly first: LogIndex; readonly term: Term }[]
  /** The configuration entries of `firstIndex..lastIndex`. */
  readonly configurations: readonly LogEntry[]
  /** The stored identity; null for a new store. */
  readonly identity: StoreIdentity | null
  /** The last value passed to `noteCommitted`, or possibly an earlier one after a crash. Omitted if there is none. */
  readonly committed?: LogPosition | undefined
}

/** One atomic batch. It takes effect in the order `resetTo`, truncation, `entries`. */
export interface LogWrite {
  /** New hard state, which replaces the stored one. */
  readonly hardState?: HardState
  /** Contiguous entries to append. The stored log is first truncated from `entries[0].index`, in the same batch. */
  readonly entries?: readonly LogEntry[]
  /**
   * Discards the whole log and restarts it after this position: `firstIndex` becomes `index + 1`, and `previousTerm`
   * becomes `term`.
   */
  readonly resetTo?: { readonly index: LogIndex; readonly term: Term }
  /** New identity, which replaces the stored one. */
  readonly identity?: StoreIdentity
}

/** Operator-facing information about the location of a store's log. */
export interface StorePlace {
  /** Warnings about the location, each with a remedy. The node logs them after opening the store. */
  readonly warnings: readonly string[]
  /**
   * Resolves with an error for the node when another process takes over the location. The node then stops without
   * waiting for a write to fail.
   */
  readonly lost: Promise<Error>
  /**
   * Resolves to the space on the log's volume; null if unknown. Called about twice a second, more often under load, and
   * possibly during any other call. If omitted, the node keeps no reserve (see `limits.diskReserveBytes`).
   */
  space?(): Promise<VolumeSpace | null>
}

/** Options of `LogStore.open`. A store may ignore any of them. */
export interface LogOpenOptions {
  /** Rejects with `RAFT_IDENTITY`, and creates nothing, if there is no log yet. @defaultValue false */
  readonly mustExist?: boolean | undefined
  /** Leaves the stored data unchanged; the caller only reads and closes. Implies `mustExist`. @defaultValue false */
  readonly readOnly?: boolean | undefined
  /**
   * Called, with the store locked, when the store finds damage that affects only entries up to `index`. Resolves to
   * true if an intact snapshot covers those entries. The store then compacts them instead of rejecting `open` with
   * `damage`.
   */
  readonly mayDiscard?: ((index: LogIndex, damage: Error) => Promise<boolean>) | undefined
}

/**
 * Short named texts stored next to a log, which an operator can read and delete. The node uses them for facts that must
 * survive a restart. It accesses them only while the log is open, possibly during a `write`, and never concurrently for
 * one name.
 */
export interface LogMarkers {
  /** Resolves to the marker's text; null if there is none. */
  read(name: string): Promise<string | null>
  /** Replaces the marker atomically, or deletes it if `text` is null. Resolves once that is durable. */
  write(name: string, text: string | null): Promise<void>
  /** Returns where the marker is stored, for an error message of the form "delete …". */
  describe(name: string): string
}

/** Provides a folder for each state machine that keeps its state on disk (see `StateMachine.disk`). */
export interface StateFolders {
  /**
   * Resolves to the path of a state's folder, after creating it durably if needed. Called while the log is open. `name`
   * may be a relative path, such as `shop/orders`.
   */
  folderOf(name: string): Promise<string>
  /** Resolves to the total size of the files in all folders. Called every few seconds, and before a large snapshot. */
  sizeBytes?(): Promise<number>
}

/**
 * Stores a node's log and hard state durably. The node never overlaps calls, except that `read`, `compact` and
 * `noteCommitted` may run during a `write`.
 */
export interface LogStore {
  /**
   * Opens the store and resolves to the recovered state. Called once, before any other method. Rejects with
   * `RAFT_CORRUPTION` rather than guessing. An unreadable store must never open as an empty one.
   */
  open(options?: LogOpenOptions): Promise<RestoredLog>
  /**
   * Writes one batch atomically, and resolves once it would survive a power cut. A rejection is fatal to the node and
   * is never retried.
   */
  write(batch: LogWrite): Promise<void>
  /**
   * Reads entries `first..last`, inclusive. May stop early once the payloads exceed `maxBytes`, but returns at least
   * one entry. Sees a concurrent write either completely or not at all. Resolves to [] if `first` is compacted or
   * beyond the end; rejects only on I/O errors or corruption.
   */
  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]>
  /** Discards entries up to and including `index`, capped at the last entry. Idempotent; may be lazy. */
  compact(index: LogIndex): Promise<void>
  /**
   * Records that the log is committed up to this entry, replacing the previous record; index 0 means none. On startup,
   * the node applies that much without a leader. Called at most once a second, and before `close`. Needs no fsync of
   * its own: the record must survive `close`, but a crash may lose it. A rejection is fatal to the node. A store that
   * doesn't record the commit position omits this method.
   */
  noteCommitted?(position: LogPosition): Promise<void>
  /** Closes the store. Called after all other calls have settled. Idempotent. */
  close(): Promise<void>
  /**
   * Approximate disk space used by the log while it is open, in bytes, for `status()`. Omitted if the store doesn't
   * know.
   */
  readonly sizeBytes?: number | undefined
  /** Information about the store's location, valid while it is open. Omitted if there is nothing to report. */
  readonly storePlace?: StorePlace | undefined
  /**
   * Stores a few facts across restarts. One is that the cluster has lost committed entries, which keeps this node from
   * starting. Another is a commit index beyond this node's log, which keeps it from voting for a candidate without
   * those entries. A third is the state that the majority last agreed on, against which a starting node checks its
   * replay. If omitted, a restart loses them all.
   */
  readonly markers?: LogMarkers | undefined
  /** Folders for states on disk, guarded by the log's lock. If omitted, such a state must choose its own location. */
  readonly stateFolders?: StateFolders | undefined
}
