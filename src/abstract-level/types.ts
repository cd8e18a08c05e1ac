// The public types of helios-raft/abstract-level.
import type {
  AbstractBatchOperation,
  AbstractDatabaseHooks,
  AbstractDatabaseOptions,
  AbstractPutOptions,
  AbstractSnapshot,
  AbstractSublevel,
  AbstractSublevelOptions,
  Transcoder,
} from 'abstract-level'
import type { LogIndex } from '../core/types.js'
import type { CallOptions, ReadConsistency } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'

/** Options of `new LevelState`. Each node may use different values. */
export interface LevelStateOptions {
  /**
   * Size of LevelDB's cache of uncompressed blocks. The operating system caches the files as well.
   * @defaultValue 16 MiB
   */
  readonly cacheBytes?: number | undefined
  /**
   * Memory for the most recent changes, which change feeds read before they use a history. Each log entry counts as its size plus 256 bytes.
   * @defaultValue 16 MiB
   */
  readonly feedBytes?: number | undefined
  /**
   * How many bytes of LevelDB's table files are verified at each start, chosen at random; `Infinity` for all. Reads are
   * always verified.
   * @defaultValue 64 MiB
   */
  readonly verifiedBytes?: number | undefined
}

/** What `LevelState.stats` returns. The counts cover only this process, since the `LevelState` was constructed. */
export interface LevelStateStats {
  /** Number of open iterators and read snapshots (`db.snapshot()`). At 10,000, new ones are refused. */
  readonly openViews: number
  /** Bytes of old writes that only open iterators and read snapshots retain. Above 256 MiB, new ones are refused. */
  readonly viewBytes: number
  /** Number of calls that were refused with LEVEL_OVERLOADED. */
  readonly overloads: number
  /** Number of conditional writes whose condition failed, including those that `update` and `transact` then retried. */
  readonly conflicts: number
  /** Number of change feeds that ended with LEVEL_FEED_GAP. */
  readonly feedGaps: number
  /**
   * The storage format of the `LevelState`. It moves from 1 to 2 once a `ReplicatedLevel` or `openCluster` can
   * propose to it, and to 3 once `execute` uses `ttlMs`.
   */
  readonly format: number
  /** Number of large writes, from any process, that are being sent, merged or discarded. */
  readonly uploads: number
  /** Total size of the databases' histories, which are also in every backup. */
  readonly historyBytes: number
}

/** How keys and values are stored, as in abstract-level. */
export interface DatabaseEncodings<K, V> {
  /** The encoding of keys: a built-in name or an encoding object. @defaultValue 'utf8' */
  readonly keyEncoding?: string | Transcoder.PartialEncoding<K> | undefined
  /** The encoding of values: a built-in name or an encoding object. @defaultValue 'utf8' */
  readonly valueEncoding?: string | Transcoder.PartialEncoding<V> | undefined
}

/** A command's access to the state, valid until `execute` returns. */
export interface LevelTransaction {
  /**
   * Returns the database that a `ReplicatedLevel` of this name reads and writes.
   * @throws RaftError RAFT_INVALID_OPTION
   */
  database<K = string, V = string>(name: string, encodings?: DatabaseEncodings<K, V>): TransactionDatabase<K, V>
}

/** One named database within a transaction. Reads see the transaction's writes. */
export interface TransactionDatabase<K, V> {
  /** Returns a key's value, or undefined. Blocks the event loop if the value has to come from the disk. */
  get(key: K): V | undefined
  /**
   * Sets a key's value, and removes its expiry. With `ttlMs`, the key expires that long after the command's log time, but
   * at least 1 ms. Its first use moves the state to format 3, which `maxVersion` postpones.
   */
  put(key: K, value: V, options?: { readonly ttlMs?: number | undefined }): void
  /** Deletes a key, if it exists. */
  del(key: K): void
  /**
   * Reads a range into memory, as it is at the call. A command's reads finish in call order. Later commands wait for the
   * read, so set `limit` if the range may be large.
   */
  entries(options?: EntriesOptions<K>): Promise<[K, V][]>
}

/** A range of keys, as in abstract-level. */
export interface EntriesOptions<K> {
  /** Reads only keys greater than this one. @defaultValue no bound */
  readonly gt?: K | undefined
  /** Reads only keys greater than or equal to this one. @defaultValue no bound */
  readonly gte?: K | undefined
  /** Reads only keys less than this one. @defaultValue no bound */
  readonly lt?: K | undefined
  /** Reads only keys less than or equal to this one. @defaultValue no bound */
  readonly lte?: K | undefined
  /** Reads in descending key order. @defaultValue false */
  readonly reverse?: boolean | undefined
  /** The maximum number of entries to read. @defaultValue all */
  readonly limit?: number | undefined
}

/** Where a `ReplicatedLevel` finds its state: `cluster.state(name)`, or `{ node, machine }` for a `RaftNode`. */
export interface LevelSource {
  /** The node that runs `machine`, either as its state machine or within a combined state machine. Required. */
  readonly node?: AnyRaftNode | undefined
  /** The node's `LevelState`. */
  readonly machine: object
  /**
   * The name of `machine` in the node's combined state machine.
   * @defaultValue none, for a `machine` that is the node's whole state machine
   */
  readonly part?: string | undefined
  /**
   * Proposes a command so that it is applied exactly once. With your own `propose`, or a wrapper around `machine`, the
   * state reaches format 2 only after a `ReplicatedLevel` has written to it.
   * @defaultValue proposes through a client session of `node`
   */
  propose?(command: never, options?: CallOptions): Promise<unknown>
}

/** Options of `new ReplicatedLevel`. */
export interface ReplicatedLevelOptions<K, V> extends AbstractDatabaseOptions<K, V> {
  /** The consistency of all reads. Only `local` supports `getSync`. @defaultValue 'linearizable' */
  readonly consistency?: ReadConsistency | undefined
  /**
   * How long a read or write waits for the cluster, and how long `update` and `transact` retry, in ms. The default is
   * long because packages built on Level don't retry. Time spent in this object's queue, or behind successful retries of
   * the same key, doesn't count. Instead, when the cluster fails a write, the writes queued after it are rejected without
   * being sent. A conflict or an oversized write affects no other write.
   * @defaultValue 30,000
   */
  readonly timeoutMs?: number | undefined
  /**
   * The size of the history that change feeds resume from, which every member keeps on disk for this database. Giving
   * it starts the history or changes its size; 0 deletes it. Give it if a large write could coincide with the first feed,
   * which would otherwise have a gap.
   * @defaultValue the current size; 256 MiB from the first `changes` or `cursor` on
   */
  readonly retentionBytes?: number | undefined
}

/** The option that makes a key expire. */
export interface ExpiryOptions {
  /**
   * The key is deleted this many ms of log time after the write. A later put replaces the expiry, and `update` keeps it.
   * If the deletion seems a second late, as after an outage, reads other than `local` wait for it.
   * @defaultValue Infinity
   */
  readonly ttlMs?: number | undefined
}

/** Options of `ReplicatedLevel.snapshot`. */
export interface SnapshotOptions {
  /** Records the keys that are read, for `ifUnchanged`. Such a read snapshot can't be iterated. @defaultValue false */
  readonly track?: boolean | undefined
}

/** A read snapshot, from `db.snapshot()`: a consistent view of the state at one log index. Close it after use. */
export interface ReplicatedSnapshot extends AbstractSnapshot {
  /**
   * Resolves with the cursor of the last change that the read snapshot includes. Pass the cursor to `changes` as
   * `after`, on any node.
   */
  cursor(): Promise<string>
}

/** The option that makes a write conditional. */
export interface WriteCondition {
  /**
   * A read snapshot from `db.snapshot({ track: true })`. The write is rejected with LEVEL_CONFLICT unless every key
   * that was read from it still has the same value, or is still missing.
   * The write is also rejected if such a key's expiry has changed, or if a large value was written again.
   * @defaultValue none
   */
  readonly ifUnchanged?: AbstractSnapshot | undefined
}

/** Selects a sublevel, or encodings that differ from the database's. */
export interface KeyspaceOptions<K, V> extends DatabaseEncodings<K, V> {
  /** A sublevel of this database, whose keys and encodings are used. @defaultValue the database itself */
  // oxlint-disable-next-line typescript/no-explicit-any -- for sublevels of any parent, as in abstract-level
  readonly sublevel?: AbstractSublevel<any, any, K, V> | undefined
}

/** An operation that the function of `transact` returns. */
// oxlint-disable-next-line typescript/no-explicit-any -- a batch may span sublevels of any types
export type TransactionOperation = AbstractBatchOperation<any, any, any> & ExpiryOptions

/** A sublevel of a `ReplicatedLevel`, or of another such sublevel. */
export type ReplicatedSublevel<Parent, K = string, V = string> = SublevelMethods<K, V> &
  TypedRoot<Parent> &
  AbstractSublevel<Parent, string | Buffer | Uint8Array, K, V>

/**
 * Gives a sublevel's `db` the type of the root database, which abstract-level 3.1.0 doesn't. With later versions it adds
 * nothing, because a second declaration exceeds the compiler's depth limit.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- `db` is `any` only if its type depends on the parent
type TypedRoot<Parent> = unknown extends AbstractSublevel<any, string, string, string>['db']
  ? unknown
  : { readonly db: Parent extends { readonly prefix: string; readonly db: infer Root } ? Root : Parent }

/** What a `ReplicatedSublevel` adds to abstract-level's sublevel. Writes run the sublevel's hooks and events. */
export interface SublevelMethods<K, V> {
  /** abstract-level's hooks. Redeclared so that the sublevel is assignable to `AbstractLevel`. */
  // oxlint-disable-next-line typescript/no-explicit-any -- abstract-level's type parameter is invariant
  hooks: AbstractDatabaseHooks<any>
  /** abstract-level's `put`, with the additional options `ifUnchanged` and `ttlMs`. */
  put(key: K, value: V, options: AbstractPutOptions<K, V> & WriteCondition & ExpiryOptions): Promise<void>
  /** Like `ReplicatedLevel.update`, for a key of this sublevel. */
  update<Key = K, Value = V>(
    key: NoInfer<Key>,
    change: (value: NoInfer<Value> | undefined) => NoInfer<Value> | Promise<NoInfer<Value>>,
    options?: KeyspaceOptions<Key, Value> & ExpiryOptions,
  ): Promise<Value>
  /** Like `ReplicatedLevel.transact`. `prepare` returns a batch for this sublevel. */
  transact(prepare: (snapshot: ReplicatedSnapshot) => Promise<TransactionOperation[]>): Promise<void>
  /** Like `ReplicatedLevel.changes`, for the keys of this sublevel. The feed also ends when the sublevel closes. */
  changes<Key = K, Value = V>(options?: ChangesOptions<Key, Value>): AsyncGenerator<LevelChange<Key, Value>, void>
  /** abstract-level's `sublevel`. The nested sublevel has these methods as well. */
  sublevel(name: string | string[]): ReplicatedSublevel<this>
  sublevel<Key = string, Value = string>(
    name: string | string[],
    options: AbstractSublevelOptions<Key, Value>,
  ): ReplicatedSublevel<this, Key, Value>
}

/** Options of `ReplicatedLevel.approximateSize` and `ReplicatedLevel.compactRange`. */
export interface KeyRangeOptions<K> {
  /** The encoding of `start` and `end`: a name or an encoding object. @defaultValue the database's key encoding */
  readonly keyEncoding?: string | Transcoder.PartialEncoding<K> | undefined
}

/** Options of `ReplicatedLevel.changes`. */
export interface ChangesOptions<K, V>
  extends KeyspaceOptions<K, V>,
    Pick<EntriesOptions<NoInfer<K>>, 'gt' | 'gte' | 'lt' | 'lte'> {
  /**
   * The feed starts after this position: the `cursor` of a change or of a read snapshot.
   * @defaultValue the last change that this node has applied
   */
  readonly after?: string | undefined
  /** Aborting this signal ends the feed without an error. @defaultValue none */
  readonly signal?: AbortSignal | undefined
  /** Reports only this key. @defaultValue all keys */
  readonly key?: NoInfer<K> | undefined
  /**
   * While nothing in its range changes, the feed yields a change without operations about once a second, if the cursor
   * has advanced. Store that cursor too, so that it stays within the history.
   * @defaultValue false
   */
  readonly progress?: boolean | undefined
}

/** What one log entry has written: one or more whole batches, or one command. */
export interface LevelChange<K, V> {
  /** The index of the log entry that made the change, the same on every node. */
  readonly index: LogIndex
  /** The change's position in the feed. It may be stored, and passed to `changes` as `after` to resume on any node. */
  readonly cursor: string
  /** The last write to each key in this log entry. */
  readonly operations: ({ type: 'put'; key: K; value: V } | { type: 'del'; key: K })[]
}
