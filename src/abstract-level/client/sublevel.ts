// A sublevel of a ReplicatedLevel, at any depth. It adds `update`, `transact` and `changes` to abstract-level's, and
// passes their options on to the implementations that it shares with the database.
import { type AbstractDatabaseHooks, type AbstractOpenOptions, AbstractSublevel } from 'abstract-level'
import { isOptions } from '../../base/option-checks.js'
import { withFinalEncodings } from '../encodings.js'
import { LevelError } from '../errors.js'
import type { ExpiryOptions, KeyspaceOptions } from '../types.js'
import { CopyingBatch } from './chained-batch.js'
import { hasFunctions, watchHook } from './hook-options.js'
import type { Link } from './link.js'
import { checkOptions } from './misplaced-options.js'
import type { Change, Keyspace, Prepare, Transactions } from './transactions.js'

/** What all sublevels of a database share with it. */
export interface Shared {
  readonly link: Link
  readonly transactions: Transactions
}

type Operation = ExpiryOptions & { readonly type: string }

/** The private methods that abstract-level's type declarations omit, and the database's `changes`. */
interface Inherited {
  readonly db: { changes(options: unknown): unknown }
  _close(): Promise<void>
  _batch(operations: readonly Operation[], options: ExpiryOptions): Promise<void>
  _iterator(options: object): object
  _keys(options: object): object
  _values(options: object): object
}

/** An option of `changes`: a signal that ends the feed when its sublevel closes. */
export const SUBLEVEL_CLOSED: unique symbol = Symbol('sublevel closed')

const Base = AbstractSublevel as unknown as new (parent: object, name: unknown, options: object) => Keyspace & Inherited

export class Sublevel extends Base {
  /** Redeclared so that the class is assignable to `AbstractLevel`. */
  // oxlint-disable-next-line typescript/no-explicit-any -- abstract-level's type parameter is invariant
  declare hooks: AbstractDatabaseHooks<any>
  readonly #shared: Shared
  /** Aborted when the sublevel closes; null until a feed needs it. */
  #opened: AbortController | null = null

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(parent: Keyspace, name: unknown, options: { readonly manifest?: object }, shared: Shared) {
    checkOptions('sublevel', options, shared.link, { hasHook: hasFunctions(parent.hooks.newsub) })
    const additionalMethods = { update: true, transact: true, changes: true }
    super(parent, name, { ...options, manifest: { additionalMethods, ...options.manifest } })
    watchHook(this.hooks.prewrite)
    this.#shared = shared
  }

  update<Key, Value>(key: Key, change: Change<Value>, options: KeyspaceOptions<Key, Value> = {}): Promise<Value> {
    return this.#shared.transactions.update(this, key, change, options)
  }

  transact(prepare: Prepare, misplaced?: object): Promise<void> {
    return this.#shared.transactions.transact(this, prepare, misplaced)
  }

  changes(options: KeyspaceOptions<unknown, unknown> = {}): unknown {
    if (this.status === 'closing' || this.status === 'closed') {
      throw new LevelError('LEVEL_DATABASE_NOT_OPEN', 'the sublevel is closed')
    }
    // Leave it to the database to refuse options that aren't an object.
    if (!isOptions(options)) return this.db.changes(options)
    const { signal } = (this.#opened ??= new AbortController())
    // abstract-level doesn't call `_close` for a sublevel that is closed before it has opened.
    if (this.status === 'opening') this.open({ passive: true }).catch(() => this.#endFeeds())
    const { sublevel = this } = options
    return this.db.changes({ ...options, sublevel, [SUBLEVEL_CLOSED]: signal })
  }

  override open(options?: AbstractOpenOptions): Promise<void> {
    return this.#shared.transactions.running.open(this, options, () => super.open(options as AbstractOpenOptions))
  }

  override close(): Promise<void> {
    return this.#shared.transactions.running.close(this, () => super.close())
  }

  override _close(): Promise<void> {
    this.#endFeeds()
    return super._close()
  }

  /** The parent would apply the batch's `ttlMs` also to the puts that hooks have added, and so delete an index or a counter. */
  override _batch(operations: readonly Operation[], options: ExpiryOptions): Promise<void> {
    if (options.ttlMs === undefined) return super._batch(operations, options)
    const withOwnExpiry = (operation: Operation): Operation =>
      operation.type === 'put' ? { ...operation, ttlMs: operation.ttlMs ?? Number.POSITIVE_INFINITY } : operation
    return super._batch(operations.map(withOwnExpiry), options)
  }

  override _iterator(options: object): object {
    return super._iterator(withFinalEncodings(options))
  }

  override _keys(options: object): object {
    return super._keys(withFinalEncodings(options))
  }

  override _values(options: object): object {
    return super._values(withFinalEncodings(options))
  }

  _chainedBatch(): object {
    return new CopyingBatch(this)
  }

  _sublevel(name: unknown, options: object): object {
    return new Sublevel(this, name, options, this.#shared)
  }

  #endFeeds(): void {
    this.#opened?.abort()
    this.#opened = null
  }
}
