// A replicated map as a store for Keyv, and so for all that takes one: caches, sessions, rate limits. Keyv is no dependency: it accepts
// whatever has these methods.
import { checkBoolean, checkGivenKeys, checkObject, refuse } from '../option-checks.js'
import { ClusterMap } from './map.js'
import type { ReplicatedMap, SetOptions } from './types.js'

/** What Keyv calls. */
export interface KeyvStore {
  readonly opts: Record<string, unknown>
  /** Keyv 5 says here whose keys `clear` deletes, and puts it before each of them. */
  namespace?: string | undefined
  // Keyv names the type of the value at each call.
  get<Value>(key: string): Promise<Value | undefined>
  set(key: string, value: unknown, ttlMs?: number): Promise<boolean>
  delete(key: string): Promise<boolean>
  has(key: string): Promise<boolean>
  clear(): Promise<void>
  iterator<Value>(namespace?: string): AsyncGenerator<[string, Value], void>
  /** Keyv wants to hear of errors outside of its calls. There are none. */
  on(event: string, listener: (...values: never[]) => void): KeyvStore
}

/** Options of `keyvStore`. */
export interface KeyvStoreOptions {
  /**
   * Each read waits for `sync` first, and fails without a majority. For what must not be old, such as a code that is used once.
   * @defaultValue false
   */
  readonly fresh?: boolean | undefined
}

/** Keys that `clear` has under way at once. */
const CLEARED_AT_ONCE = 256

/**
 * A store for Keyv 5 and 6 over a replicated map. Give each Keyv one of its own; with different namespaces they may share the map.
 * @example
 * import { Keyv } from 'keyv'
 * import { MemoryNetwork, memoryStorage } from 'helios-raft'
 * import { keyvStore, openCluster } from 'helios-raft/cluster'
 *
 * const transport = new MemoryNetwork().transport('a')
 * const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport })
 * const cache = new Keyv({ store: keyvStore(cluster.map('cache')) })
 * await cache.set('greeting', 'hello', 60_000)
 * console.log(await cache.get('greeting')) // hello
 */
export function keyvStore(map: ReplicatedMap<unknown>, options: KeyvStoreOptions = {}): KeyvStore {
  const sync = syncFor(map, options)
  // Without a `namespace` of its own: Keyv 6 would leave it to a store that has one to tell the keys of several apart.
  return {
    // Keyv 5 offers its iterator for the databases that it knows, and reads nothing else of this.
    opts: { dialect: 'etcd' },
    async get<Value>(key: string) {
      await sync?.()
      return map.get(key) as Value | undefined
    },
    async set(key, value, ttlMs) {
      await map.set(key, value, endOf(ttlMs))
      return true
    },
    async delete(key) {
      return map.delete(key)
    },
    async has(key) {
      await sync?.()
      return map.has(key)
    },
    async clear() {
      await sync?.()
      const keys = [...keysOf(map, this.namespace)]
      while (keys.length > 0) await Promise.all(keys.splice(-CLEARED_AT_ONCE).map((key) => map.delete(key)))
    },
    async *iterator<Value>(namespace?: string) {
      await sync?.()
      for (const key of keysOf(map, namespace)) if (map.has(key)) yield [key, map.get(key) as Value]
    },
    on() {
      return this
    },
  }
}

/** @throws RaftError RAFT_INVALID_OPTION */
function syncFor(map: ReplicatedMap<unknown>, options: KeyvStoreOptions): (() => Promise<void>) | null {
  // As a callback of `Array.map` it is given an index.
  if (typeof options === 'number') return null
  checkGivenKeys(checkObject('the second argument', options, 'options'), ['fresh'], 'option of keyvStore')
  const { fresh = false } = options
  checkBoolean('fresh', fresh)
  if (!fresh) return null
  return map instanceof ClusterMap ? () => map.sync() : refuse('fresh needs the map as cluster.map(name) gives it')
}

/** Keyv keeps the exact time in the value. It allows times that are over, and never. */
function endOf(ttlMs: number | undefined): SetOptions {
  return ttlMs === undefined || !Number.isFinite(ttlMs) ? {} : { ttlMs: Math.max(1, ttlMs) }
}

function keysOf(map: ReplicatedMap<unknown>, namespace: string | undefined): readonly string[] {
  const prefix = namespace === undefined ? '' : `${namespace}:`
  return [...map].flatMap(([key]) => (key.startsWith(prefix) ? [key] : []))
}
