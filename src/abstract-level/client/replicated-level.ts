// The abstract-level database on a LevelState. abstract-level provides encodings, sublevels, hooks and events; this class
// implements its private methods, and adds conditional writes and the change feed.
import {
  type AbstractBatchOperation,
  type AbstractBatchOptions,
  type AbstractChainedBatch,
  type AbstractDatabaseHooks,
  type AbstractDelOptions,
  AbstractLevel,
  type AbstractPutOptions,
  type AbstractSnapshot,
} from 'abstract-level'
import { ignore } from '../../node/platform/promises.js'
import { checkGivenKeys, isOptions, refuse, show } from '../../option-checks.js'
import { asBuffer, coderOf } from '../encodings.js'
import { LevelError } from '../errors.js'
import { KeySpace } from '../keys.js'
import { bytesOf, type Value } from '../state/extended-values.js'
import type {
  ChangesOptions,
  ExpiryOptions,
  KeyRangeOptions,
  KeyspaceOptions,
  LevelChange,
  LevelSource,
  ReplicatedLevelOptions,
  ReplicatedSnapshot,
  SnapshotOptions,
  WriteCondition,
} from '../types.js'
import type { Pair } from '../write-command.js'
import { clearRange } from './clear.js'
import { ConflictRetries } from './conflict-retries.js'
import { putOf } from './expiry-option.js'
import { FEED_OPTIONS, Feeds } from './feeds.js'
import { type IteratorOptions, type RangeSource, ViewIterator } from './iterator.js'
import { type Link, linkTo } from './link.js'
import { PinnedView } from './pinned-view.js'
import { ReadQueue } from './read-queue.js'
import { Retention } from './retention.js'
import { Snapshot } from './snapshot.js'
import { Conflict, WriteQueue } from './write-queue.js'

type Format = string | Buffer | Uint8Array
/** The abstract-level class that `ReplicatedLevel` extends. */
type Base<K, V> = AbstractLevel<Format, K, V>
/** The type of the database that a sublevel or batch belongs to, which may be any Level. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- abstract-level's type parameter for a parent is invariant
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
  /** abstract-level's `put`, with the additional option `ifUnchanged`. */
  declare put: Base<K, V>['put'] &
    ((key: K, value: V, options: AbstractPutOptions<K, V> & WriteCondition) => Promise<void>)
  /** abstract-level's `del`, with the additional option `ifUnchanged`. */
  declare del: Base<K, V>['del'] & ((key: K, options: AbstractDelOptions<K> & WriteCondition) => Promise<void>)
  /** abstract-level's `batch`, with the additional option `ifUnchanged`. */
  declare batch: {
    (operations: AbstractBatchOperation<AnyLevel, K, V>[]): Promise<void>
    <Key = K, Value = V>(
      operations: AbstractBatchOperation<AnyLevel, Key, Value>[],
      options: AbstractBatchOptions<Key, Value> & WriteCondition,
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
  readonly #retries: ConflictRetries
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
    const link = linkTo(source, { consistency, timeoutMs })
    const space = new KeySpace(name)
    super(manifestFor(link), inherited)
    this.#link = link
    this.#space = space
    this.#reads = new ReadQueue(link)
    this.#writes = new WriteQueue(link)
    this.#retention = new Retention(link, space.prefix, retentionBytes)
    this.#feeds = new Feeds(link, space, this.#retention)
    this.#retries = new ConflictRetries(link.timeoutMs)
  }

  /**
   * Atomically replaces a key's value with `change(value)`, and resolves with the new value. `change` is called again
   * after a conflict, so it must have no side effects.
   * @throws LevelError LEVEL_CONFLICT if conflicts persist for `timeoutMs`; any error that `change` throws
   */
  async update<Key = K, Value = V>(
    key: NoInfer<Key>,
    change: (value: NoInfer<Value> | undefined) => NoInfer<Value> | Promise<NoInfer<Value>>,
    options: KeyspaceOptions<Key, Value> = {},
  ): Promise<Value> {
    if (typeof change !== 'function') refuse(`update takes a function that returns the new value, not ${show(change)}`)
    checkGivenKeys(options, KEYSPACE_KEYS, 'option of update')
    const { sublevel, ...encodings } = options
    let value: Value | undefined
    await this.transact(async (snapshot) => {
      value = await change(await this.#keyspaceOf(sublevel).get<Key, Value>(key, { ...encodings, snapshot }))
      if (value === undefined || value === null)
        refuse(`the function of update returned ${String(value)}: return the new value; to delete a key, use transact`)
      return [{ type: 'put', key, value, sublevel, ...encodings }]
    })
    return value as Value
  }

  /**
   * Runs a serializable transaction. `prepare` reads any keys of the state from the snapshot that it is given, and
   * returns a batch for this database. The batch is written only if none of the keys read has changed. Otherwise
   * `prepare` is called again, so it must have no side effects.
   * @throws LevelError LEVEL_CONFLICT if conflicts persist for `timeoutMs`; any error that `prepare` throws
   */
  async transact(
    // eslint-disable-next-line @typescript-eslint/no-explicit-any -- a batch may span sublevels of any types
    prepare: (snapshot: ReplicatedSnapshot) => Promise<AbstractBatchOperation<any, any, any>[]>,
  ): Promise<void> {
    if (typeof prepare !== 'function') refuse(`transact takes a function that returns a batch, not ${show(prepare)}`)
    // Unlike other calls, `snapshot` doesn't wait for the database to open.
    if (this.status === 'opening') return this.deferAsync(() => this.transact(prepare))
    return this.#retries.run(async () => {
      const snapshot = this.snapshot({ track: true })
      try {
        const operations = await prepare(snapshot)
        if (!Array.isArray(operations))
          refuse(
            `the function of transact returned ${show(operations)}: return an array of operations, or an empty one`,
          )
        return await this.batch(operations, { ifUnchanged: snapshot }).then(() => null, conflictIn)
      } finally {
        await snapshot.close()
      }
    })
  }

  /**
   * Yields the changes of this database in log order, whichever process made them. A slow reader delays nobody. The feed ends
   * when the database closes.
   * @throws LevelError LEVEL_FEED_GAP from the iteration if this node no longer holds the next change
   */
  changes<Key = K, Value = V>(options: ChangesOptions<Key, Value> = {}): AsyncGenerator<LevelChange<Key, Value>, void> {
    checkGivenKeys(options, [...FEED_OPTIONS, ...KEYSPACE_KEYS], 'option of changes')
    if (this.status === 'closing' || this.status === 'closed')
      throw new LevelError('LEVEL_DATABASE_NOT_OPEN', 'the database is closed')
    const feed = this.#feeds.open(this.#keyspaceOf(options.sublevel), options)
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
  protected _getSync(key: Buffer, { snapshot }: ReadOptions): Buffer | undefined {
    if (this.#link.consistency !== 'local')
      throw new LevelError(
        'LEVEL_NOT_SUPPORTED',
        "getSync can't wait for the cluster: use get, or the option consistency: 'local'",
      )
    return copyOf((this.#snapshotIn(snapshot) ?? this.#link.store).getSync(this.#space.keyOf(key)))
  }

  /** @internal */
  protected async _getMany(keys: readonly Buffer[], options: ReadOptions): Promise<(Buffer | undefined)[]> {
    return (await this.#read(keys, options)).map(copyOf)
  }

  /** @internal */
  protected async _has(key: Buffer, options: ReadOptions): Promise<boolean> {
    return (await this.#read([key], options))[0] !== undefined
  }

  /** @internal */
  protected async _hasMany(keys: readonly Buffer[], options: ReadOptions): Promise<boolean[]> {
    return (await this.#read(keys, options)).map((sealed) => sealed !== undefined)
  }

  /** @internal */
  protected _put(key: Buffer, value: Buffer, { ifUnchanged, ttlMs }: WriteCondition & ExpiryOptions): Promise<void> {
    return this.#write(
      [putOf(this.#space.keyOf(key), asBuffer(value), ttlMs)],
      ifUnchanged === undefined ? NO_PAIRS : this.#conditionsOf([ifUnchanged]),
    )
  }

  /** @internal */
  protected _del(key: Buffer, options: WriteCondition): Promise<void> {
    return this._batch([{ type: 'del', key }], options)
  }

  /** @internal */
  protected async _batch(operations: readonly Operation[], options: WriteCondition): Promise<void> {
    if (operations.some(({ sublevel }) => sublevel !== undefined && sublevel !== null))
      refuse("an operation's sublevel belongs to another object: a batch writes only to one database and its sublevels")
    const writes = operations.map(
      ({ type, key, value, ttlMs }): Pair =>
        type === 'put' ? putOf(this.#space.keyOf(key), asBuffer(value), ttlMs) : [this.#space.keyOf(key), null],
    )
    await this.#write(writes, this.#conditionsOf([options, ...operations].map(({ ifUnchanged }) => ifUnchanged)))
  }

  /** @internal */
  protected async _clear(options: IteratorOptions & WriteCondition): Promise<void> {
    if (options.ifUnchanged !== undefined)
      throw new LevelError('LEVEL_NOT_SUPPORTED', "clear isn't atomic, so it can't be conditional: use a batch")
    const wanted = {
      range: this.#space.rangeOf(options),
      limit: options.limit,
      commandBytes: this.#link.commandBytes(),
    }
    const clearing = clearRange(this.#rangeSource(options), wanted, (writes) => this.#write(writes, NO_PAIRS))
    // Register the running `clear` as a resource, so that `close` waits for it.
    const resource = { close: () => clearing.catch(ignore) }
    this.attachResource(resource as never)
    await clearing.finally(() => this.detachResource(resource as never))
  }

  /** @internal */
  protected _iterator(options: IteratorOptions): object {
    return new ViewIterator(this, options, this.#space, () => this.#rangeSource(options))
  }

  /** @internal */
  protected _snapshot(options: SnapshotOptions): AbstractSnapshot {
    return new Snapshot(options, this.#link.store, this.#reads.view(), this.#feeds)
  }

  #boundsOf<Key>([start, end]: readonly [Key, Key], options: KeyRangeOptions<Key> | undefined): [string, string] {
    if (start === undefined || end === undefined) throw new TypeError("The arguments 'start' and 'end' are required")
    if (this.status !== 'open') throw new LevelError('LEVEL_DATABASE_NOT_OPEN', 'the database is closed')
    const keys = coderOf<Key>(options?.keyEncoding ?? this.keyEncoding())
    return [this.#space.keyOf(keys.encode(start)), this.#space.keyOf(keys.encode(end))]
  }

  #read(keys: readonly Buffer[], { snapshot }: ReadOptions): Promise<readonly (Value | undefined)[]> {
    return (this.#snapshotIn(snapshot) ?? this.#reads).getMany(keys.map((key) => this.#space.keyOf(key)))
  }

  #write(writes: readonly Pair[], conditions: readonly Pair[]): Promise<void> {
    this.#retention.applyOption()
    return this.#writes.add({ writes, conditions }, this.#reads.thatWouldSee(writes))
  }

  #conditionsOf(snapshots: readonly unknown[]): readonly Pair[] {
    const given = [...new Set(snapshots)].filter((snapshot) => snapshot !== undefined)
    return given.flatMap((snapshot) => [...Snapshot.of('ifUnchanged', snapshot, this.#link.store).conditions])
  }

  #snapshotIn(given: unknown): Snapshot | null {
    return given === undefined || given === null ? null : Snapshot.of('snapshot', given, this.#link.store)
  }

  #rangeSource({ snapshot, reverse }: ReadOptions & { readonly reverse?: boolean | undefined }): RangeSource {
    return this.#snapshotIn(snapshot)?.forRange() ?? new PinnedView(this.#reads.view({ reverse: reverse === true }))
  }

  #keyspaceOf(sublevel: { readonly db: unknown } | undefined): Base<unknown, unknown> {
    if (sublevel !== undefined && sublevel?.db !== this)
      refuse(`sublevel is ${show(sublevel)}: give a sublevel of this database`)
    return (sublevel ?? this) as unknown as Base<unknown, unknown>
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

/** Copies a stored value, so that a caller that modifies it can't corrupt the replicated state. */
function copyOf(sealed: Value | undefined): Buffer | undefined {
  return sealed === undefined ? undefined : Buffer.from(bytesOf(sealed))
}

function conflictIn(error: unknown): Conflict {
  if (error instanceof Conflict) return error
  throw error
}
