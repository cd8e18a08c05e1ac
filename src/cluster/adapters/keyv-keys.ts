// Maps Keyv's keys to keys of the replicated map. Keyv 5 prefixes each key with its namespace, unless it has
// `useKeyPrefix: false`. The store then adds a prefix itself, so that namespaces stay apart and `clear` finds the keys.
// Older releases stored such keys without a prefix ("bare"), and those are still read.
import { MAX_NAME_LENGTH } from '../engine/check-name.js'
import { keysOf } from '../maps/map.js'
import type { ReplicatedMap } from '../types.js'

/** Marks the end of a key prefix that the store added itself, so that the iterator can strip that prefix again. */
const ADDED = '\u001f'
/**
 * The map key that records that a namespace was cleared. Unprefixed keys from older releases may belong to any
 * namespace, so `clear` hides them instead of deleting them.
 */
const CLEARED = '\u001e'

export function prefixOf(namespace: string | undefined): string {
  return namespace === undefined ? '' : `${namespace}:`
}

export class KeyvKeys {
  readonly #map: ReplicatedMap<unknown>
  #hasSeenBare = false

  constructor(map: ReplicatedMap<unknown>) {
    this.#map = map
  }

  /** Returns the map key under which the value of this Keyv key is written. */
  toWrite(key: string, prefix: string): string {
    if (typeof key !== 'string' || key.startsWith(prefix)) return key
    this.#hasSeenBare = true
    return prefix.length + key.length < MAX_NAME_LENGTH ? `${prefix}${ADDED}${key}` : key
  }

  /**
   * Returns the map key that holds this Keyv key's latest value. During an upgrade, an older release may still write
   * the unprefixed key.
   */
  toRead(key: string, prefix: string): string {
    const own = this.toWrite(key, prefix)
    if (own === key || !this.#map.has(key)) return own
    const versionOf = (name: string): number => this.#map.entryOf(name)?.version ?? 0
    return versionOf(key) > Math.max(versionOf(own), versionOf(prefix + CLEARED)) ? key : own
  }

  /** Returns the namespace's keys in the map, each with the name that Keyv gave it. */
  async list(prefix: string): Promise<(readonly [stored: string, given: string])[]> {
    const added = prefix + ADDED
    const keys = (await keysOf(this.#map, prefix)).filter((key) => key !== prefix + CLEARED)
    return keys.map((key) => [key, prefix !== '' && key.startsWith(added) ? key.slice(added.length) : key])
  }

  /** Hides the unprefixed keys of older releases from this namespace, as part of `clear`. */
  async hideBare(prefix: string): Promise<void> {
    if (prefix === '') return
    const isKeyvValue = (value: unknown): boolean => typeof value === 'string' && value.startsWith('{"value":')
    const mayBeOwn = (key: string): boolean =>
      !key.startsWith(prefix) && (this.#hasSeenBare || (!key.includes(':') && isKeyvValue(this.#map.get(key))))
    if ((await keysOf(this.#map)).some(mayBeOwn)) await this.#map.set(prefix + CLEARED, true)
  }
}
