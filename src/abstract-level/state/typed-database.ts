// Gives an application's commands one named database of a transaction, with abstract-level's encodings.
import { checkCount, checkGivenKeys, refuse } from '../../base/option-checks.js'
import { asBuffer, type Coder, coderOf, copyFor } from '../encodings.js'
import { KeySpace } from '../keys.js'
import type { DatabaseEncodings, EntriesOptions, TransactionDatabase } from '../types.js'
import { ownedBytesOf } from './extended-values.js'
import type { Transaction } from './transaction.js'

const RANGE_KEYS = ['gt', 'gte', 'lt', 'lte', 'reverse', 'limit']
const BUILT_IN = /^(utf-?8|json|buffer|binary|view|hex|base64)(\+buffer)?$/

/** The encoding objects that commands have given, by name, each with the last log entry that gave it. */
export type NamedEncodings = Map<unknown, { readonly encoding: unknown; readonly index: number | undefined }>

interface EncodingScope {
  readonly named: NamedEncodings
  /** The entry that is being applied, if any. */
  readonly index?: number
  /** Called for a name that only an earlier entry has defined. After a restart, that entry may not be applied again. */
  readonly onEarlierName?: (name: unknown) => void
}

export class TypedDatabase<K, V> implements TransactionDatabase<K, V> {
  readonly #transaction: Transaction
  readonly #space: KeySpace
  readonly #keys: Coder<K>
  readonly #values: Coder<V>

  /** Validates the database's name and encodings. @throws RaftError RAFT_INVALID_OPTION */
  constructor(transaction: Transaction, name: string, encodings: DatabaseEncodings<K, V>, scope: EncodingScope) {
    checkGivenKeys(encodings, ['keyEncoding', 'valueEncoding'], 'option of database')
    this.#transaction = transaction
    this.#space = new KeySpace(name)
    this.#keys = coderIn(scope, encodings.keyEncoding)
    this.#values = coderIn(scope, encodings.valueEncoding)
  }

  get(key: K): V | undefined {
    const value = this.#transaction.get(this.#keyOf(key))
    return value === undefined ? undefined : this.#values.decode(copyFor(this.#values, value))
  }

  put(key: K, value: V): void {
    if (value === undefined || value === null) refuse(`the value is ${String(value)}: use del to delete a key`)
    this.#transaction.set(this.#keyOf(key), asBuffer(this.#values.encode(value)))
  }

  del(key: K): void {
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

  #keyOf(key: K): string {
    if (key === undefined || key === null) refuse(`the key is ${String(key)}: give a key`)
    return this.#space.keyOf(this.#keys.encode(key))
  }
}

/** Like `coderOf`, but records an object in `named`, so that its name resolves later, unless that is a built-in one. */
function coderIn<T>({ named, index, onEarlierName }: EncodingScope, encoding: unknown): Coder<T> {
  const name = (encoding as { readonly name?: unknown } | null | undefined)?.name
  if (typeof name === 'string' && name !== '' && !BUILT_IN.test(name)) named.set(name, { encoding, index })
  const known = named.get(encoding)
  if (known && known.index !== index) onEarlierName?.(encoding)
  return coderOf(known?.encoding ?? encoding)
}
