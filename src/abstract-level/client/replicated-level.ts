// The abstract-level database on a LevelState. abstract-level provides encodings, sublevels, hooks and events; this class
// implements its private methods, and adds conditional writes and the change feed.
import {
  type AbstractBatchOperation,
  type AbstractBatchOptions,
  type AbstractChainedBatch,
  type AbstractDatabaseHooks,
  type AbstractDelOptions,
  AbstractLevel,
  type AbstractOpenOptions,
  type AbstractPutOptions,
  type AbstractSnapshot,
  type AbstractSublevelOptions,
} from 'abstract-level'
import type { ReadConsistency } from '../../node/options/call-options.js'
import { ignore } from '../../base/promises.js'
import { checkGivenKeys, isOptions, refuse, show } from '../../base/option-checks.js'
import { asBuffer, coderOf, withFinalEncodings } from '../encodings.js'
import { LevelError } from '../errors.js'
import { KeySpace } from '../keys.js'
import { ownedBytesOf, type Value } from '../state/extended-values.js'
import type {
  ChangesOptions,
  ExpiryOptions,
  KeyRangeOptions,
  KeyspaceOptions,
  LevelChange,
  LevelSource,
  ReplicatedLevelOptions,
  ReplicatedSnapshot,
  ReplicatedSublevel,
  SnapshotOptions,
  TransactionOperation,
  WriteCondition,
} from '../types.js'
import type { Pair } from '../write-command.js'
import { EncodingBatch } from './chained-batch.js'
import { clearRange } from './clear.js'
import { putOf } from './expiry-option.js'
import { FEED_OPTIONS, Feeds } from './feeds.js'
import { watchHook } from './hook-options.js'
import { type IteratorOptions, type RangeSource, ViewIterator } from './iterator.js'
import { type Link, linkTo } from './link.js'
import { checkOptions, IN_EFFECT } from './misplaced-options.js'
import { PinnedView } from './pinned-view.js'
import { ReadQueue } from './read-queue.js'
import { Retention } from './retention.js'
import { Snapshot, TrackedRead } from './snapshot.js'
import { Sublevel, SUBLEVEL_CLOSED } from './sublevel.js'
import { keyspaceOf, type Prepare, Transactions } from './transactions.js'
import { WriteQueue } from './write-queue.js'

type Format = string | Buffer | Uint8Array
/** The abstract-level class that `ReplicatedLevel` extends. */
type Base<K, V> = AbstractLevel<Format, K, V>
/** The type of the database that a sublevel or batch belongs to, which may be any Level. */
// oxlint-disable-next-line typescript/no-explicit-any -- abstract-level's type parameter for a parent is invariant
type AnyLevel = any
type ReadOptions = { readonly snapshot?: unknown }
/** An operation as abstract-level passes it on: encoded, and with the options that the caller gave it. */
type Operation = WriteCondition &
  ExpiryOptions & {
    readonly type: 'put' | 'del'
    readonly key: Buffer
    readonly value?: Buffer
    /**
     * The sublevel that the operation targets. abstract-level clears this field unless the sublevel belongs to another
     * database.
     */
    readonly sublevel?: unknown
  }

/** abstract-level's defaults for these private methods, which its type declarations omit. */
const DEFAULTS = AbstractLevel.prototype as unknown as Record<'_keys' | '_values', (options: object) => object>

const KEYSPACE_KEYS = ['sublevel', 'keyEncoding', 'valueEncoding']
const NO_PAIRS: readonly Pair[] = []

/**
 * A replicated, sorted key-value database with the API of Level. Each write is applied exactly once, in the order of the
 * calls, and resolves when a majority has stored it. Reads are linearizable by default. Failures are `LevelError`s.
 * @example
 * import { MemoryNetwork } from 'helios-raft'
 * import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
 * import { openCluster } from 'helios-raft/cluster'
 *
 * const transport = new MemoryNetwork().transport('a')
 * const cluster = await openCluster({ directory: './data', transport, states: { data: new LevelState() } })
 * const db = new ReplicatedLevel(cluster.state('data'), 'shop', { valueEncoding: 'json' })
 * await db.put('bolts', 20)
 * console.log(await db.update('bolts', (stock = 0) => stock - 1)) // 19
 * await cluster.close()
 */
export class ReplicatedLevel<K = string, V = string> extends AbstractLevel<Format, K, V> {
  /** abstract-level's `put`, with the additional options `ifUnchanged` and `ttlMs`. */
  declare put: Base<K, V>['put'] &
    ((key: K, value: V, options: AbstractPutOptions<K, V> & WriteCondition & ExpiryOptions) => Promise<void>)
  /** abstract-level's `del`, with the additional option `ifUnchanged`. */
  declare del: Base<K, V>['del'] & ((key: K, options: AbstractDelOptions<K> & WriteCondition) => Promise<void>)
  /** abstract-level's `batch`, with the additional options `ifUnchanged` and `ttlMs`. */
  declare batch: {
    (operations: (AbstractBatchOperation<AnyLevel, K, V> & ExpiryOptions)[]): Promise<void>
    <Key = K, Value = V>(
      operations: (AbstractBatchOperation<AnyLevel, Key, Value> & ExpiryOptions)[],
      options: AbstractBatchOptions<Key, Value> & WriteCondition & ExpiryOptions,
    ): Promise<void>
    (): AbstractChainedBatch<AnyLevel, K, V>
  }
  /** abstract-level's `hooks`, redeclared so that the class is assignable to `AbstractLevel` without `skipLibCheck`. */
  declare hooks: AbstractDatabaseHooks<AnyLevel>
  /** abstract-level's `snapshot`, with the additional option `track`. */
  declare snapshot: (options?: SnapshotOptions) => ReplicatedSnapshot
  readonly #link: Link
  readonly #space: KeySpace
  readonly #reads: ReadQueue
  readonly #writes: WriteQueue
  readonly #transactions: Transactions
  readonly #retention: Retention
  readonly #feeds: Feeds

  /**
   * @param source - `cluster.state(name)`, or `{ node, machine }`
   * @param name - the database within the state. Every process that uses this name shares it
   * @throws RaftError RAFT_INVALID_OPTION
   */
  constructor(source: LevelSource, name: string, options: ReplicatedLevelOptions<K, V> = {}) {
    if (!isOptions(options)) refuse(`the options of ReplicatedLevel are ${show(options)}: give an object`)
    const { consistency, timeoutMs, retentionBytes, ...inherited } = options
    const link = linkTo(source, { consistency, timeoutMs, retentionBytes })
    const space = new KeySpace(name)
    checkOptions('new ReplicatedLevel', inherited, link)
    super(manifestFor(link), inherited)
    watchHook(this.hooks.prewrite)
    this.#link = link
    this.#space = space
    this.#reads = new ReadQueue(link)
    this.#writes = new WriteQueue(link)
    this.#transactions = new Transactions(link, this.#reads)
    this.#retention = new Retention(link, space.prefix)
    this.#feeds = new Feeds(link, space, this.#retention)
  }

  /**
   * Atomically replaces a key's value with `change(value)`, and resolves with the new value. `change` is called again
   * after a conflict, so it must have no side effects. The key keeps its expiry, unless `ttlMs` is given.
   * @throws LevelError LEVEL_CONFLICT if conflicts persist for `timeoutMs`; any error that `change` throws
   */
  update<Key = K, Value = V>(
    key: NoInfer<Key>,
    change: (value: NoInfer<Value> | undefined) => NoInfer<Value> | Promise<NoInfer<Value>>,
    options: KeyspaceOptions<Key, Value> & ExpiryOptions = {},
  ): Promise<Value> {
    return this.#transactions.update(this, key, change, options)
  }

  /**
   * Runs a serializable transaction. `prepare` reads any keys of the state from the read snapshot that it is given, and
   * returns a batch for this database. The batch is written only if none of the keys read has changed. Otherwise
   * `prepare` is called again, so it must have no side effects.
   * @throws LevelError LEVEL_CONFLICT if conflicts persist for `timeoutMs`; any error that `prepare` throws
   */
  transact(prepare: (snapshot: ReplicatedSnapshot) => Promise<TransactionOperation[]>): Promise<void>
  transact(prepare: Prepare, misplaced?: object): Promise<void> {
    return this.#transactions.transact(this, prepare, misplaced)
  }

  /**
   * Yields the changes of this database, or of a key or range, in log order, whichever process made them. A slow
   * consumer delays neither writes nor other feeds. The feed ends when the database closes.
   * @throws LevelError from the iteration: LEVEL_FEED_GAP if the next change is no longer kept or is too large for
   * the heap limit, and LEVEL_CONNECTION_LOST if this process has reached no majority for `timeoutMs`
   */
  changes<Key = K, Value = V>(options: ChangesOptions<Key, Value> = {}): AsyncGenerator<LevelChange<Key, Value>, void> {
    checkOptions('changes', options, this.#link)
    checkGivenKeys({ ...options, ...IN_EFFECT }, [...FEED_OPTIONS, ...KEYSPACE_KEYS], 'option of changes')
    if (this.status === 'closing' || this.status === 'closed') {
      throw new LevelError('LEVEL_DATABASE_NOT_OPEN', 'the database is closed')
    }
    const sublevelClosed = (options as { readonly [SUBLEVEL_CLOSED]?: AbortSignal })[SUBLEVEL_CLOSED]
    const feed = this.#feeds.open(keyspaceOf(this, options.sublevel), options, sublevelClosed)
    // End the feeds if the database never opens, because abstract-level doesn't call `_close` for a database that is
    // created and closed in the same event loop turn.
    if (this.status === 'opening') this.open({ passive: true }).catch(() => this.#feeds.end())
    return feed
  }

  /**
   * Estimates the bytes that the keys from `start` up to but excluding `end` use on this member's disk, as in
   * classic-level. It includes deleted data that is not yet compacted, and may exclude the last 16 MiB of writes.
   * @throws LevelError
   */
  async approximateSize<Key = K>(start: Key, end: Key, options?: KeyRangeOptions<Key>): Promise<number> {
    if (this.status === 'opening') return this.deferAsync(() => this.approximateSize(start, end, options))
    const [gte, lt] = this.#boundsOf([start, end], options)
    return await this.#link.store.approximateSize({ gte, lt })
  }

  /**
   * Frees the space of the deleted and overwritten data from `start` to `end`, inclusive, on this member only. It covers
   * every write that a read would see. Each member also compacts deleted data by itself, so this is rarely needed.
   * @throws LevelError LEVEL_IO_ERROR if the disk has too little free space for a compaction
   */
  async compactRange<Key = K>(start: Key, end: Key, options?: KeyRangeOptions<Key>): Promise<void> {
    if (this.status === 'opening') return this.deferAsync(() => this.compactRange(start, end, options))
    const [first, last] = this.#boundsOf([start, end], options)
    await this.#link.barrier()
    await this.#link.store.compactRange({ first, last })
  }

  /** abstract-level's `sublevel`. The sublevel has `update`, `transact` and `changes` as well. */
  override sublevel(name: string | string[]): ReplicatedSublevel<this, string, string>
  override sublevel<Key = string, Value = string>(
    name: string | string[],
    options: AbstractSublevelOptions<Key, Value>,
  ): ReplicatedSublevel<this, Key, Value>
  override sublevel(name: string | string[], options?: object): unknown {
    return super.sublevel(name, options as object)
  }

  /** abstract-level's `open`. */
  override open(options?: AbstractOpenOptions): Promise<void> {
    return this.#transactions.running.open(this, options, () => super.open(options as AbstractOpenOptions))
  }

  /** abstract-level's `close`. It first waits up to `timeoutMs` for the running calls of `update` and `transact`. */
  override close(): Promise<void> {
    return this.#transactions.running.close(this, () => super.close())
  }

  /** @internal */
  protected _sublevel(name: unknown, options: object): object {
    return new Sublevel(this, name, options, { link: this.#link, transactions: this.#transactions })
  }

  /** @internal */
  protected async _open(): Promise<void> {
    this.#retention.applyOption()
  }

  /** @internal */
  protected async _close(): Promise<void> {
    this.#feeds.end()
    await Promise.all([this.#writes.idle(), this.#reads.idle()])
  }

  /** @internal */
  protected async _get(key: Buffer, options: ReadOptions): Promise<Buffer | undefined> {
    return copyOf((await this.#read([key], options))[0])
  }

  /** @internal */
  protected _getSync(key: Buffer, options: ReadOptions): Buffer | undefined {
    checkOptions('a read', options, this.#link)
    if (this.#link.consistency !== 'local') {
      throw new LevelError(
        'LEVEL_NOT_SUPPORTED',
        "getSync can't wait for the cluster: use get, or the option consistency: 'local'",
      )
    }
    return copyOf((this.#snapshotIn(options.snapshot) ?? this.#link.store).getSync(this.#space.keyOf(key)))
  }

  /** @internal */
  protected async _getMany(keys: readonly Buffer[], options: ReadOptions): Promise<(Buffer | undefined)[]> {
    return (await this.#read(keys, options)).map(copyOf)
  }

  /** @internal */
  protected async _has(key: Buffer, options: ReadOptions): Promise<boolean> {
    return (await this.#read([key], options, true))[0] !== undefined
  }

  /** @internal */
  protected async _hasMany(keys: readonly Buffer[], options: ReadOptions): Promise<boolean[]> {
    return (await this.#read(keys, options, true)).map((sealed) => sealed !== undefined)
  }

  /** @internal */
  protected _put(key: Buffer, value: Buffer, options: WriteCondition & ExpiryOptions): Promise<void> {
    checkOptions('put', options, this.#link)
    const { ifUnchanged } = options
    const conditions = ifUnchanged === undefined ? NO_PAIRS : this.#conditionsOf([ifUnchanged])
    return this.#write([this.#putOf(key, value, options)], conditions)
  }

  /** @internal */
  protected _del(key: Buffer, options: WriteCondition): Promise<void> {
    checkOptions('del', options, this.#link)
    return this._batch([{ type: 'del', key }], options)
  }

  /** @internal */
  protected async _batch(operations: readonly Operation[], options: WriteCondition): Promise<void> {
    checkOptions('batch', options, this.#link, { operations })
    const context = { batch: options }
    const writes = operations.map((operation) => this.#writeOf(operation, context))
    await this.#write(writes, this.#conditionsOf([options, ...operations].map(({ ifUnchanged }) => ifUnchanged)))
  }

  /** @internal */
  protected _chainedBatch(): object {
    return new EncodingBatch<Operation>(this, {
      writeOf: (operation) => this.#writeOf(operation),
      write: (writes, snapshots, options) => {
        checkOptions('batch', options, this.#link)
        return this.#write(writes, this.#conditionsOf([options.ifUnchanged, ...snapshots]), true)
      },
    })
  }

  /** @internal */
  protected async _clear(options: IteratorOptions & WriteCondition): Promise<void> {
    if (options.ifUnchanged !== undefined) {
      throw new LevelError('LEVEL_NOT_SUPPORTED', "clear isn't atomic, so it can't be conditional: use a batch")
    }
    checkOptions('clear', options, this.#link)
    const wanted = {
      range: this.#space.rangeOf(options),
      limit: options.limit,
      commandBytes: this.#link.commandBytes(),
    }
    // A stale view would miss acknowledged keys, and leave them in the database.
    const source = this.#rangeSource(options, 'linearizable')
    const clearing = clearRange(source, wanted, (writes) => this.#write(writes, NO_PAIRS))
    // Register the running `clear` as a resource, so that `close` waits for it.
    const resource = { close: () => clearing.catch(ignore) }
    this.attachResource(resource as never)
    await clearing.finally(() => this.detachResource(resource as never))
  }

  /** @internal */
  protected _iterator(options: IteratorOptions): object {
    return new ViewIterator(this, withFinalEncodings(options), this.#space, () => {
      try {
        checkOptions('a read', options, this.#link)
        return this.#rangeSource(options)
      } catch (error) {
        // Fail the first read instead. abstract-level creates a deferred iterator while it opens the database, where an
        // error would drop the other deferred calls.
        return new PinnedView(Promise.reject(error), this.#link)
      }
    })
  }

  /** @internal */
  protected _keys(options: object): object {
    return DEFAULTS._keys.call(this, withFinalEncodings(options))
  }

  /** @internal */
  protected _values(options: object): object {
    return DEFAULTS._values.call(this, withFinalEncodings(options))
  }

  /** @internal */
  protected _snapshot(options: SnapshotOptions): AbstractSnapshot {
    checkOptions('snapshot', options, this.#link)
    const view = options.track === true ? this.#reads.sharedView() : this.#reads.view()
    return new Snapshot(options, this.#link.store, new PinnedView(view, this.#link), this.#feeds)
  }

  #boundsOf<Key>([start, end]: readonly [Key, Key], options: KeyRangeOptions<Key> | undefined): [string, string] {
    if (start === undefined || end === undefined) throw new TypeError("The arguments 'start' and 'end' are required")
    if (this.status !== 'open') throw new LevelError('LEVEL_DATABASE_NOT_OPEN', 'the database is closed')
    const keys = coderOf<Key>(options?.keyEncoding ?? this.keyEncoding(), this)
    return [this.#space.keyOf(keys.encode(start)), this.#space.keyOf(keys.encode(end))]
  }

  #read(keys: readonly Buffer[], options: ReadOptions, keysOnly = false): Promise<readonly (Value | undefined)[]> {
    checkOptions('a read', options, this.#link)
    const { snapshot } = options
    const source = snapshot instanceof TrackedRead ? snapshot : (this.#snapshotIn(snapshot) ?? this.#reads)
    return source.getMany(
      keys.map((key) => this.#space.keyOf(key)),
      keysOnly,
    )
  }

  /** @param context - has the options of the whole batch */
  #writeOf(operation: Operation, context?: { readonly batch: WriteCondition }): Pair {
    const { type, key, value, sublevel } = operation
    checkOptions(type, operation, this.#link, context)
    if (sublevel !== undefined && sublevel !== null) {
      refuse("an operation's sublevel belongs to another object: a batch writes only to one database and its sublevels")
    }
    return type === 'put' ? this.#putOf(key, value, operation) : [this.#space.keyOf(key), null]
  }

  #putOf(encodedKey: Buffer, value: unknown, { ttlMs, ifUnchanged }: WriteCondition & ExpiryOptions): Pair {
    const key = this.#space.keyOf(encodedKey)
    // Only `update` keeps a key's expiry.
    return putOf(key, asBuffer(value), ttlMs, ifUnchanged instanceof TrackedRead ? ifUnchanged.expiryOf(key) : 0)
  }

  #write(writes: readonly Pair[], conditions: readonly Pair[], isOwned = false): Promise<void> {
    this.#retention.applyOption()
    return this.#writes.add({ writes, conditions }, this.#reads.thatWouldSee(writes), isOwned)
  }

  #conditionsOf(snapshots: readonly unknown[]): readonly Pair[] {
    const given = [...new Set(snapshots)].filter((snapshot) => snapshot !== undefined)
    return given.flatMap((snapshot) =>
      snapshot instanceof TrackedRead
        ? snapshot.conditions
        : [...Snapshot.of('ifUnchanged', snapshot, this.#link.store).conditions],
    )
  }

  #snapshotIn(given: unknown): Snapshot | null {
    return given === undefined || given === null ? null : Snapshot.of('snapshot', given, this.#link.store)
  }

  #rangeSource({ snapshot, reverse }: IteratorOptions, consistency?: ReadConsistency): RangeSource {
    const scan = { reverse: reverse === true }
    return this.#snapshotIn(snapshot)?.forRange() ?? new PinnedView(this.#reads.view(scan, consistency), this.#link)
  }
}

function manifestFor({ consistency }: Link): object {
  return {
    encodings: { buffer: true },
    permanence: true,
    has: true,
    explicitSnapshots: true,
    getSync: consistency === 'local',
    signals: { iterators: true },
    additionalMethods: { update: true, transact: true, changes: true, approximateSize: true, compactRange: true },
  }
}

/** Copies a stored value for `get`, whose encoding abstract-level doesn't pass on. */
function copyOf(sealed: Value | undefined): Buffer | undefined {
  return sealed === undefined ? undefined : ownedBytesOf(null, sealed)
}
