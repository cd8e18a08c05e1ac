// The durable log and hard state behind a node (figure 2, "persistent state on all servers").
import type { HardState, LogEntry, LogIndex, Term } from '../core/types.js'

/** The node and cluster that this store belongs to. Written at the first start, and with a new boot counter at each one. */
export interface StoreIdentity {
  /** Empty until the store belongs to a cluster. */
  readonly clusterId: string
  /** Random id of the cluster's founding; empty until the store belongs to one. Only the founder has it before. */
  readonly nonce: string
  /** Random, made once for each store: a wiped disk has another. */
  readonly storeId: string
  /** Rises at each start, durably before anything is sent: by one, or to the age of the store in seconds if that is more. */
  readonly bootCount: number
  /** Longest lease ever promised, ms. */
  readonly leasePromiseMs: number
  /** The node that first used this store. Another node on it could vote a second time in terms in which the first one voted. */
  readonly nodeId?: string | undefined
  /** Digest of the bootstrap list to found the cluster with; empty once it is founded, and on a node without a list. */
  readonly bootstrapDigest?: string | undefined
}

/** An entry, by what tells it from every other one (§5.3). */
export interface LogPosition {
  /** Its place in the log. */
  readonly index: LogIndex
  /** The term of the leader that made it. */
  readonly term: Term
}

/** What survived. */
export interface RestoredLog {
  /** `{ currentTerm: 0, votedFor: null }` for a new store. */
  readonly hardState: HardState
  /** 1 for a new store. For an empty log `lastIndex` is `firstIndex - 1`. */
  readonly firstIndex: LogIndex
  /** The newest entry. */
  readonly lastIndex: LogIndex
  /** Term at `firstIndex - 1`, as `resetTo` gave it or as it was when compacted; 0 for a log that begins at 1. */
  readonly previousTerm: Term
  /** Where each term begins in `firstIndex..lastIndex`, rising; the first one begins at `firstIndex`. */
  readonly termRuns: readonly { readonly first: LogIndex; readonly term: Term }[]
  /** The configuration entries of `firstIndex..lastIndex`. */
  readonly configurations: readonly LogEntry[]
  /** Null for a new store. */
  readonly identity: StoreIdentity | null
  /** What `noteCommitted` was last given; after a crash perhaps something earlier. Left out if there is none. */
  readonly committed?: LogPosition | undefined
}

/** One batch, of which all is written or nothing. It takes effect in the order `resetTo`, truncation, `entries`. */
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

/** Where a store keeps its log, as far as whoever runs the node has to know. */
export interface StorePlace {
  /** What they should know of it, each with what to do. The node logs them when it has opened the store. */
  readonly warnings: readonly string[]
  /** Resolves when another process got the place, with the error for the node. It then stops without waiting for a write to fail. */
  readonly lost: Promise<Error>
}

/** Durable log and hard state. The node calls it; calls never overlap, except `read`, `compact` and `noteCommitted` with a running `write`. */
export interface LogStore {
  /** First call, once. Returns what survived; rejects with `RAFT_CORRUPTION` rather than guess. */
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
   * Replaces the note that the log is committed up to this entry; index 0 for none. With it, a start applies that much without a leader.
   * Called at most once a second, and before `close`. It needs no sync of its own: it must outlast `close`, and a crash may lose it.
   * A rejection is fatal to the node. Left out by a store that keeps no such note.
   */
  noteCommitted?(position: LogPosition): Promise<void>
  /** After the last call has settled. Idempotent. */
  close(): Promise<void>
  /** Disk space of the log, bytes, for `status()`: roughly, and while it is open. Left out if the store doesn't know. */
  readonly sizeBytes?: number | undefined
  /** While it is open. Left out if there is nothing to say of its place. */
  readonly storePlace?: StorePlace | undefined
}
