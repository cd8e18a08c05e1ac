// Maps Keyv's keys to keys of the replicated map. Keyv 5 prefixes each key with its namespace, unless it has
// `useKeyPrefix: false`. The store then adds a prefix itself, so that namespaces stay apart and `clear` finds the keys.
// The prefix of `users:archive` begins with that of `users`, so the colons within a namespace are escaped, from state
// version 5. Stored keys may have an older form, unescaped or without a prefix ("bare"), and are still read.
import { BoundedMap } from '../../base/bounded-map.js'
import { buildWide } from '../../base/process-wide.js'
import { MAX_NAME_LENGTH } from '../engine/check-name.js'
import { keysOf } from '../maps/map.js'
import type { StoreMap } from '../maps/store-map.js'
import type { ReplicatedMap } from '../types.js'

/** Marks the end of a key prefix that the store added itself, so that the iterator can strip that prefix again. */
const ADDED = '\u001f'
/**
 * The map key that records that a namespace was cleared. A key in an older form may belong to another namespace, so
 * `clear` hides it instead of deleting it.
 */
const CLEARED = '\u001e'
/** Replaces each colon within a namespace. */
const COLON = '\u001d'
/** Number of keys that `clear` deletes concurrently. */
const CLEAR_CONCURRENCY = 256
/** Maximum number of namespaces remembered for one map; the oldest are evicted. */
const MAX_NAMESPACES = 10_000

/** The prefixes of the namespaces that this process has opened, by map. */
const OPENED = buildWide('keyv-namespaces', () => new WeakMap<object, BoundedMap<string, true>>())

export function prefixOf(namespace: string | undefined): string {
  return namespace === undefined ? '' : `${namespace}:`
}

/** Returns the form of a prefix that begins with no other prefix. It has the same length. */
export function escaped(prefix: string): string {
  return prefix.slice(0, -1).replaceAll(':', COLON) + prefix.slice(-1)
}

export class KeyvKeys {
  readonly #map: ReplicatedMap<unknown>
  readonly #store: StoreMap | null
  readonly #opened: BoundedMap<string, true>
  #hasSeenBare = false

  constructor(map: ReplicatedMap<unknown>, store: StoreMap | null) {
    this.#map = map
    this.#store = store
    this.#opened = OPENED.getOrInsert(store ?? map, new BoundedMap(MAX_NAMESPACES))
  }

  onOpened(prefix: string): void {
    this.#opened.set(prefix, true)
  }

  /** Returns the map keys under which this Keyv key may be stored, the newest form first. */
  formsOf(key: string, prefix: string): readonly string[] {
    const prefixed = this.#prefixed(key, prefix)
    const forms = prefixed === key ? [key] : [prefixed, key]
    const own = escaped(prefix)
    const isEscaped = own !== prefix && typeof key === 'string' && prefixed.startsWith(prefix)
    return isEscaped ? [own + prefixed.slice(prefix.length), ...forms] : forms
  }

  /** Returns the map key under which the value of this Keyv key is written. */
  toWrite(key: string, prefix: string): string {
    if (this.#store?.has('escapedNamespaces') !== true) return this.#prefixed(key, prefix)
    return this.formsOf(key, prefix)[0] ?? key
  }

  /**
   * Returns the map key that holds this Keyv key's latest value, or null if there is none. That may be an older form,
   * which processes write until state version 5 is active.
   */
  toRead(key: string, prefix: string): string | null {
    const held = this.formsOf(key, prefix).filter((form) => this.#map.has(form))
    const marker = prefix + CLEARED
    if (held.length <= 1 && !this.#map.has(marker)) return held[0] ?? null
    const newest = [...held, marker].reduce((one, other) => (this.#isOlder(one, other) ? other : one))
    return newest === marker ? null : newest
  }

  get(key: string, prefix: string): unknown {
    const held = this.toRead(key, prefix)
    return held === null ? undefined : this.#map.get(held)
  }

  /** Yields the namespace's entries, under the names that Keyv gave them. */
  async *entries(prefix: string): AsyncGenerator<[string, unknown], void> {
    const given = new Set<string>()
    for (const key of await keysOf(this.#map)) {
      if (!isIn(key, prefix)) continue
      const rest = key.slice(prefix.length)
      given.add(prefix !== '' && rest.startsWith(ADDED) ? rest.slice(ADDED.length) : prefix + rest)
    }
    for (const key of given) {
      const value = this.get(key, prefix)
      if (value !== undefined) yield [key, value]
    }
  }

  async clear(prefix: string): Promise<void> {
    await this.#store?.afterWrites()
    const all = await this.#hideShared(prefix)
    while (all.length > 0) await Promise.all(all.splice(-CLEAR_CONCURRENCY).map((key) => this.#map.delete(key)))
  }

  /** Hides the namespace's keys that may also belong to another, and returns the rest. */
  async #hideShared(prefix: string): Promise<string[]> {
    const all = await keysOf(this.#map)
    if (prefix === '') return all
    const known = new Set([...this.#opened.keys(), ...escapedPrefixesIn(all)])
    const isShared = (key: string): boolean =>
      prefixesOf(key).some((other) => other !== prefix && known.has(other) && !this.#isOlder(key, other + CLEARED))
    const own = all.filter((key) => isIn(key, prefix))
    const unshared = own.filter((key) => !isShared(key))
    if (unshared.length < own.length || all.some((key) => this.#mayBeBare(key, prefix))) {
      await this.#map.set(prefix + CLEARED, true)
    }
    return unshared
  }

  #prefixed(key: string, prefix: string): string {
    if (typeof key !== 'string' || key.startsWith(prefix)) return key
    this.#hasSeenBare = true
    return prefix.length + key.length < MAX_NAME_LENGTH ? `${prefix}${ADDED}${key}` : key
  }

  /** Compares when two map keys were written. An absent key is the oldest. */
  #isOlder(...keys: readonly [string, string]): boolean {
    const [one = 0, other = 0] = keys.map((key) => this.#map.entryOf(key)?.version ?? 0)
    return one < other
  }

  #mayBeBare(key: string, prefix: string): boolean {
    if (key.startsWith(prefix) || isIn(key, prefix)) return false
    if (this.#hasSeenBare) return true
    const value = key.includes(':') ? undefined : this.#map.get(key)
    return typeof value === 'string' && value.startsWith('{"value":')
  }
}

/** Returns whether a map key is an entry under the prefix, in either form. */
function isIn(key: string, prefix: string): boolean {
  return (key.startsWith(prefix) || key.startsWith(escaped(prefix))) && !key.endsWith(`:${CLEARED}`)
}

/** Returns every beginning of the key that ends with a colon. */
function prefixesOf(key: string): readonly string[] {
  return [...key.matchAll(/:/g)].map(({ index }) => key.slice(0, index + 1))
}

/** Returns the prefixes of the nested namespaces that have written any of these keys, in whichever process. */
function escapedPrefixesIn(keys: readonly string[]): readonly string[] {
  const prefixes = keys.map((key) => key.slice(0, key.indexOf(':') + 1))
  return prefixes.filter((prefix) => prefix.includes(COLON)).map((prefix) => prefix.replaceAll(COLON, ':'))
}
