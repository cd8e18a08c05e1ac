// Gives an application's commands one named database of a transaction, with abstract-level's encodings.
import { checkCount, checkGivenKeys, isOptions, refuse } from '../../base/option-checks.js'
import { asBuffer, type Coder, coderOf, copyFor } from '../encodings.js'
import { KeySpace } from '../keys.js'
import { MAX_TTL_MS } from '../limits.js'
import type { DatabaseEncodings, EntriesOptions, TransactionDatabase } from '../types.js'
import { ownedBytesOf } from './extended-values.js'
import type { Transaction } from './transaction.js'

const RANGE_KEYS = ['gt', 'gte', 'lt', 'lte', 'reverse', 'limit']
/** The options that a `ReplicatedLevel` or a cache takes in a call, each with what replaces it here. */
const IGNORED_OPTIONS = Object.entries({
  keyEncoding: 'pass it to `database`',
  valueEncoding: 'pass it to `database`',
  ttl: 'pass ttlMs to put',
  ttlMs: 'pass it to put',
})
const BUILT_IN = /^(utf-?8|json|buffer|binary|view|hex|base64)(\+buffer)?$/

/** The encoding objects that commands have given, by name, each with the last log entry that gave it. */
export type NamedEncodings = Map<unknown, { readonly encoding: unknown; readonly index: number | undefined }>

interface Scope {
  readonly named: NamedEncodings
  /** The entry that is being applied, if any. */
  readonly index?: number
  /** Called for a name that only an earlier entry has defined. After a restart, that entry may not be applied again. */
  readonly onEarlierName?: (name: unknown) => void
  /** Reports an option that has no effect. Refusing it would stop every node, and the replay of old logs. */
  readonly warn: (text: string) => void
}

export class TypedDatabase<K, V> implements TransactionDatabase<K, V> {
  readonly #transaction: Transaction
  readonly #space: KeySpace
  readonly #keys: Coder<K>
  readonly #values: Coder<V>
  readonly #warn: Scope['warn']

  /** Validates the database's name and encodings. @throws RaftError RAFT_INVALID_OPTION */
  constructor(transaction: Transaction, name: string, encodings: DatabaseEncodings<K, V>, scope: Scope) {
    checkGivenKeys(encodings, ['keyEncoding', 'valueEncoding'], 'option of database')
    this.#transaction = transaction
    this.#space = new KeySpace(name)
    this.#keys = coderIn(scope, encodings.keyEncoding)
    this.#values = coderIn(scope, encodings.valueEncoding)
    this.#warn = scope.warn
  }

  get(key: K, options?: unknown): V | undefined {
    if (isOptions(options)) this.#warnOfIgnored('get', options)
    const value = this.#transaction.get(this.#keyOf(key))
    return value === undefined ? undefined : this.#values.decode(copyFor(this.#values, value))
  }

  put(key: K, value: V, options?: unknown): void {
    if (value === undefined || value === null) refuse(`the value is ${String(value)}: use del to delete a key`)
    if (isOptions(options)) this.#warnOfIgnored('put', options)
    const ttlMs = this.#ttlOf((options as { readonly ttlMs?: unknown } | null | undefined)?.ttlMs)
    this.#transaction.set(this.#keyOf(key), asBuffer(this.#values.encode(value)), ttlMs)
  }

  del(key: K, options?: unknown): void {
    if (isOptions(options)) this.#warnOfIgnored('del', options)
    this.#transaction.set(this.#keyOf(key), null)
  }

  async entries(options: EntriesOptions<K> = {}): Promise<[K, V][]> {
    checkGivenKeys(options, RANGE_KEYS, 'option of entries')
    const { limit = Number.POSITIVE_INFINITY, reverse } = options
    if (limit !== Number.POSITIVE_INFINITY) checkCount('limit', limit, 0)
    const [gt, gte, lt, lte] = [options.gt, options.gte, options.lt, options.lte].map((key) =>
      key === undefined ? undefined : this.#keys.encode(key),
    )
    const entries = await this.#transaction.entries(this.#space.rangeOf({ gt, gte, lt, lte, reverse }), limit)
    return entries.map(([key, sealed]) => [
      this.#keys.decode(copyFor(this.#keys, key.slice(this.#space.prefix.length))),
      this.#values.decode(ownedBytesOf(this.#values, sealed)),
    ])
  }

  /** Returns a whole number of ms, or 0 for no expiry. */
  #ttlOf(ttlMs: unknown): number {
    if (ttlMs === undefined || ttlMs === null) return 0
    // A time to live that is computed from a deadline may have run out.
    if (typeof ttlMs === 'number' && ttlMs <= MAX_TTL_MS) return Math.max(1, Math.ceil(ttlMs))
    if (typeof ttlMs !== 'number' || Number.isNaN(ttlMs)) {
      this.#warn("A command's put has a ttlMs that is not a number, so the key doesn't expire: check it in `validate`")
    }
    return 0
  }

  #warnOfIgnored(call: 'get' | 'put' | 'del', options: unknown): void {
    for (const [name, advice] of IGNORED_OPTIONS) {
      if ((options as Readonly<Record<string, unknown>>)[name] === undefined) continue
      if (name !== 'ttlMs' || call !== 'put') this.#warn(`A LevelState's ${call} ignores the option ${name}: ${advice}`)
    }
  }

  #keyOf(key: K): string {
    if (key === undefined || key === null) refuse(`the key is ${String(key)}: give a key`)
    return this.#space.keyOf(this.#keys.encode(key))
  }
}

/** Like `coderOf`, but records an object in `named`, so that its name resolves later, unless that is a built-in one. */
function coderIn<T>({ named, index, onEarlierName }: Scope, encoding: unknown): Coder<T> {
  const name = (encoding as { readonly name?: unknown } | null | undefined)?.name
  if (typeof name === 'string' && name !== '' && !BUILT_IN.test(name)) named.set(name, { encoding, index })
  const known = named.get(encoding)
  if (known && known.index !== index) onEarlierName?.(encoding)
  return coderOf(known?.encoding ?? encoding)
}
