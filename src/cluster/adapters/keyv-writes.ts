// Writes a Keyv store's entries to the budget that its option `evict` selects, and moves existing entries there.
import { isRaftError, type RaftErrorCode, textOf } from '../../base/errors.js'
import { withoutKey } from '../engine/call-errors.js'
import type { StoreMap } from '../maps/store-map.js'
import type { EntryKind, MapEntry } from '../state/maps/entry.js'
import type { ReplicatedMap, SetOptions } from '../types.js'
import { escaped, type KeyvKeys } from './keyv-keys.js'

const FAILED_SET = "Keyv's set failed"
const FAILED_DELETE = "Keyv's set was refused, and the cache could not delete the old value"
/** The errors of a `set` after which a `delete` can still succeed. During an outage, it would only double the wait. */
const REFUSALS: readonly RaftErrorCode[] = ['RAFT_TOO_LARGE', 'RAFT_OVERLOADED', 'RAFT_NO_SPACE', 'RAFT_INVALID_OPTION']

interface WritesOptions {
  readonly map: ReplicatedMap<unknown>
  /** Null unless the map is from this build's `cluster.map`. */
  readonly store: StoreMap | null
  readonly keys: KeyvKeys
  readonly evict: boolean | undefined
}

/** A key as Keyv gave it, and the prefix of Keyv's namespace. */
interface KeyvKey {
  readonly key: string
  readonly prefix: string
}

export class KeyvWrites {
  readonly #map: ReplicatedMap<unknown>
  readonly #store: StoreMap | null
  readonly #keys: KeyvKeys
  /** The store's budget; null if its entries are the application's own. */
  readonly #use: { readonly budget: 'cache' | 'keyv' } | null
  /** The latest `set` of each map key, while it is in flight. The engine's limit on calls bounds it. */
  readonly #latest = new Map<string, Promise<unknown>>()

  constructor({ map, store, keys, evict }: WritesOptions) {
    this.#map = map
    this.#store = store
    this.#keys = keys
    this.#use = evict === false ? null : { budget: evict === true ? 'cache' : 'keyv' }
    if (this.#use !== null) store?.open(this.#use)
  }

  /** Marks the map's existing entries under the prefix as this store's. */
  claim(prefix: string): void {
    for (const form of [prefix, escaped(prefix)]) this.#store?.claim(form, (entry) => this.#kindOf(entry, prefix))
  }

  async set(target: KeyvKey, value: unknown, ttlMs: number | undefined): Promise<void> {
    const { key, prefix } = target
    const own = this.#keys.toWrite(key, prefix)
    const stale = this.#keys.formsOf(key, prefix).filter((form) => form !== own)
    const written = this.#write(own, value, expiryOf(ttlMs))
    this.#latest.set(own, written)
    try {
      await written
    } catch (error) {
      this.#warn(FAILED_SET, error)
      // A cache mustn't serve a value that its user has replaced. If a later `set` has begun, that replaces it.
      const isOutdated = this.#use?.budget === 'cache' && this.#latest.get(own) === written
      if (isOutdated && isRaftError(error, ...REFUSALS)) {
        await this.delete(target).catch((reason: unknown) => this.#warn(FAILED_DELETE, reason))
      }
      throw error
    } finally {
      if (this.#latest.get(own) === written) this.#latest.delete(own)
    }
    // Delete the key in its older forms, or a stale value would reappear when the new entry expires.
    for (const form of stale) if (this.#map.has(form)) await this.#map.delete(form)
    // If a key lacks the namespace prefix, this store's older entries can't be found by prefix, so mark all entries
    // of the map as this store's.
    if (!key.startsWith(prefix)) this.claim('')
  }

  /** Resolves with whether the key existed. */
  async delete({ key, prefix }: KeyvKey): Promise<boolean> {
    const results = await Promise.all(this.#keys.formsOf(key, prefix).map((form) => this.#map.delete(form)))
    return results.includes(true)
  }

  #write(key: string, value: unknown, options: SetOptions): Promise<unknown> {
    if (this.#store === null || this.#use === null) return this.#map.set(key, value, options)
    return this.#store.set(key, value, options, this.#use)
  }

  #kindOf({ kind }: MapEntry, prefix: string): EntryKind | undefined {
    if (this.#use === null) return 'own'
    if (kind === undefined) return 'legacy'
    if (this.#use.budget !== 'keyv' || this.#store?.has('keyvBudget') !== true) return undefined
    // Keyv 6 gives no prefix, so the entries of a cache in the same map can't be told apart. They could fill the budget.
    return prefix === '' && this.#store.hasCache ? undefined : 'keyv'
  }

  /** Logs a failure, which Keyv only emits. The key is left out, because it may be a secret. */
  #warn(text: string, error: unknown): void {
    this.#store?.warn(text, { reason: textOf(withoutKey(error)) })
  }
}

/**
 * Converts Keyv's TTL, which may be negative or infinite, to `SetOptions`. Keyv stores the exact expiry in the value
 * itself.
 */
function expiryOf(ttlMs: number | undefined): SetOptions {
  return ttlMs === undefined || !Number.isFinite(ttlMs) ? {} : { ttlMs: Math.max(1, ttlMs) }
}
