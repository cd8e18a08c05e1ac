// The durable log and hard state of a node (figure 2, "persistent state on all servers").
import type { HardState, LogEntry, LogIndex, Term } from '../core/types.js'

/** The node and cluster that this store belongs to. Written at the first start, and with a new boot counter at each one. */
export interface StoreIdentity {
  /** Empty until the store belongs to a cluster. */
  readonly clusterId: string
  /**
   * Random id chosen when the cluster was created; empty until the store belongs to one. Only the founder has it
   * earlier.
   */
  readonly nonce: string
  /** Random, generated once per store, so a wiped disk gets a new one. */
  readonly storeId: string
  /**
   * Increases at each start, durably before anything is sent: by one, or to the store's age in seconds if that is
   * larger.
   */
  readonly bootCount: number
  /** Longest lease ever promised, ms. */
  readonly leasePromiseMs: number
  /** The node that first used this store. Another node on it could vote a second time in terms in which the first one voted. */
  readonly nodeId?: string | undefined
  /**
   * Digest of the bootstrap list to create the cluster with; empty once it is created, and on a node without a list.
   */
  readonly bootstrapDigest?: string | undefined
}

/** The index and term that uniquely identify an entry (§5.3). */
export interface LogPosition {
  /** Its position in the log. */
  readonly index: LogIndex
  /** The term of the leader that made it. */
  readonly term: Term
}

/** The state recovered from the store. */
export interface RestoredLog {
  /** `{ currentTerm: 0, votedFor: null }` for a new store. */
  readonly hardState: HardState
  /** 1 for a new store. For an empty log `lastIndex` is `firstIndex - 1`. */
  readonly firstIndex: LogIndex
  /** The newest entry. */
  readonly lastIndex: LogIndex
  /** Term at `firstIndex - 1`, as `resetTo` gave it or as it was when compacted; 0 for a log that begins at 1. */
  readonly previousTerm: Term
  /** Where each term begins in `firstIndex..lastIndex`, ascending; the first one begins at `firstIndex`. */
  readonly termRuns: readonly { readonly first: LogIndex; readonly term: Term }[]
  /** The configuration entries of `firstIndex..lastIndex`. */
  readonly configurations: readonly LogEntry[]
  /** Null for a new store. */
  readonly identity: StoreIdentity | null
  /** The last value passed to `noteCommitted`, or possibly an earlier one after a crash. Omitted if there is none. */
  readonly committed?: LogPosition | undefined
}

/** One atomic batch. It takes effect in the order `resetTo`, truncation, `entries`. */
export interface LogWrite {
  /** Replaces the stored one. */
  readonly hardState?: HardState
  /** Contiguous. The stored suffix from `entries[0].index` on is dropped first, in the same batch. */
  readonly entries?: readonly LogEntry[]
  /** The whole log is replaced by this position: `firstIndex` becomes `index + 1`, `previousTerm` `term`. */
  readonly resetTo?: { readonly index: LogIndex; readonly term: Term }
  /** Replaces the stored one. */
  readonly identity?: StoreIdentity
}

/** What an operator needs to know about the location of a store's log. */
export interface StorePlace {
  /** Warnings about the location, each with a remedy. The node logs them after opening the store. */
  readonly warnings: readonly string[]
  /**
   * Resolves with an error for the node when another process takes over the location. The node then stops without
   * waiting for a write to fail.
   */
  readonly lost: Promise<Error>
}

/** Durable log and hard state. The node calls it; calls never overlap, except `read`, `compact` and `noteCommitted` with a running `write`. */
export interface LogStore {
  /**
   * First call, once. Returns what survived; rejects with `RAFT_CORRUPTION` rather than guess. A store that can't be read
   * must never open as an empty one.
   */
  open(): Promise<RestoredLog>
  /** One atomic, durable batch: resolves when it survives a power cut. A rejection is fatal to the node; it is never retried. */
  write(batch: LogWrite): Promise<void>
  /**
   * Entries `first..last`, both included; may stop early past `maxBytes` of payload, after at least one. Sees the state
   * before or after a running write, whole. [] when `first` is compacted or beyond the end; rejects only on I/O or corruption.
   */
  read(first: LogIndex, last: LogIndex, maxBytes: number): Promise<readonly LogEntry[]>
  /** Forgets entries up to and including `index`, at most up to the last one. Idempotent; may be lazy. */
  compact(index: LogIndex): Promise<void>
  /**
   * Records that the log is committed up to this entry, replacing the previous note; index 0 means none. On startup,
   * the node applies that much without a leader. Called at most once a second, and before `close`. It needs no sync of
   * its own: it must survive `close`, but a crash may lose it. A rejection is fatal to the node. A store that keeps no
   * such note omits this method.
   */
  noteCommitted?(position: LogPosition): Promise<void>
  /** Called after the last call has settled. Idempotent. */
  close(): Promise<void>
  /**
   * Approximate disk space used by the log while it is open, in bytes, for `status()`. Omitted if the store doesn't
   * know.
   */
  readonly sizeBytes?: number | undefined
  /** Valid while the store is open. Omitted if there is nothing to report about its location. */
  readonly storePlace?: StorePlace | undefined
}
