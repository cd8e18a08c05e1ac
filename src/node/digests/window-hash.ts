// Hashes a window: a run of the records of one container, which is a `Map`, `Set`, array or plain object. The container
// is a field, or a record that is too large to hash whole, at any depth. Windows go by position, and correct replicas may
// hold a `Map` in different orders, and so have other records in one window. So the key paths get a hash of their own,
// which tells that apart from a wrong value.
import type { DigestRequest } from '../../core/digest-messages.js'
import { isMap, isObject, isPlainObject, isSet, unguardedMethodsOf } from '../../base/values.js'
import { hasHiddenKey, sizeOf } from '../application/plain-data.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { fieldOf, isInstance, keysOf, mix, StructuralHash } from './structural-hash.js'

export type HashWindow = NonNullable<DigestRequest['pathWindow']>
type Collection = Map<unknown, unknown> | Set<unknown> | unknown[]
export type Entry = readonly [key: unknown, value: unknown]

/** The share of the limit that a window is sized for, because the next records may cost more than these. */
const PLANNED_SHARE = 0.75
/** A record that has taken this share of the limit when a window passes it counts as large. */
const LARGE_SHARE = 0.5
/** The most steps in a window's path, so that its request fits into the smallest TCP frame. */
export const MAX_PATH_LENGTH = 100
/** A plain object with more keys is no container, because each of its windows lists and sorts them all. */
export const MAX_OBJECT_KEYS = 10_000
/** If more key paths lead to one large record, it isn't entered again, or a pass might never end. */
export const MAX_KEY_PATHS = 8
/** How many keys of large records are remembered. The oldest is evicted. */
const MAX_LARGE_KEYS = 1_000

interface WindowHash {
  /** The number of the container's records; 0 if the path leads to none. */
  readonly size: number
  /** The hash of the keys that lead to a `Map`, `Set` or array inside the field. Its size is compared under that. */
  readonly pathHash?: number | undefined
  /** The hashes of the key paths, and of those with their values. Absent if the path leads nowhere, or no record fits. */
  readonly hashes?: { readonly keys: number; readonly records: number } | undefined
  /** How many records like these fit into a window. */
  readonly capacity: number
  /** Set if the window is past the limit: how many of its first records were hashed. */
  readonly fitCount?: number | undefined
  /** The hash of the next record's key, if that record is large, and can have windows of its own. */
  readonly largeKey?: number | undefined
  /** Whether a record holds a value that the hashes ignore. */
  readonly hasInstance?: boolean
}

interface Container {
  readonly size: number
  /** The hash of the keys that lead to it. */
  readonly pathHash: number
  readonly isCollection: boolean
  entries(start: number, count: number): Iterable<Entry>
  get(key: unknown): unknown
}

/** A record whose key has been hashed. */
interface Keyed {
  readonly key: unknown
  readonly keyHash: number
  readonly value: unknown
}

export function isCollection(value: unknown): value is Collection {
  return (isMap(value) || isSet(value) || Array.isArray(value)) && !isInstance(value)
}

/** Whether a value can have windows, as far as is known without listing its keys. */
export function isContainer(value: unknown): value is object {
  return isCollection(value) || (isObject(value) && isPlainObject(value))
}

/** Returns the number by which an answer names its window. */
export function idOfWindow({ key, path, start, count }: HashWindow): number {
  return [...path.flat(), start, count].reduce(mix, key) >>> 0
}

export class WindowHasher {
  /** The keys of large records, by their hashes. They find a record again after writes have changed its position. */
  readonly #largeKeys = new BoundedMap<number, unknown>(MAX_LARGE_KEYS)
  /** For each large record, the hashes of the key paths that have led to it. */
  readonly #keyPaths = new WeakMap<object, Set<number>>()

  /** Returns null if the field can't have windows. */
  hash(
    field: { readonly state: object; readonly value: unknown },
    window: HashWindow,
    maxCost: number,
  ): WindowHash | null {
    const hasher = new StructuralHash(field.state, maxCost)
    let container: Container | null
    try {
      container = enter(field.value, 0, hasher)
      if (container === null) return null
      for (const step of window.path) container &&= this.#follow(container, step, hasher)
    } catch {
      // The path is past the limit by itself, or can't be read.
      return { size: 0, capacity: 0, fitCount: 0 }
    }
    if (container === null) return { size: 0, capacity: window.count }
    const { size, pathHash } = container
    const { tooLarge, ...hashed } = hashRecords(container, window, hasher)
    const mayEnter = tooLarge !== null && !hasher.isTooDeep && window.path.length < MAX_PATH_LENGTH
    return {
      ...hashed,
      size,
      pathHash: container.isCollection && window.path.length > 0 ? pathHash : undefined,
      largeKey: mayEnter && this.#tryRemember(tooLarge, pathHash) ? tooLarge.keyHash : undefined,
    }
  }

  /** Returns null if the record is gone, or has moved and this member doesn't know its key. */
  #follow(outer: Container, [position, keyHash]: HashWindow['path'][number], hasher: StructuralHash): Container | null {
    const [entry] = outer.entries(position, 1)
    if (entry !== undefined && hasher.of(entry[0]) >>> 0 === keyHash) this.#largeKeys.set(keyHash, entry[0])
    if (!this.#largeKeys.has(keyHash)) return null
    return enter(outer.get(this.#largeKeys.get(keyHash)), pathHashOf(outer.pathHash, keyHash), hasher)
  }

  /** Remembers a large record, if it can have windows. */
  #tryRemember({ key, keyHash, value }: Keyed, outerPathHash: number): boolean {
    try {
      if (!isContainer(value) || (!isCollection(value) && keysOfContainer(value) === null)) return false
    } catch {
      // It can't be read, like a revoked proxy.
      return false
    }
    const pathHash = pathHashOf(outerPathHash, keyHash)
    const paths = this.#keyPaths.get(value) ?? new Set()
    if (paths.size < MAX_KEY_PATHS) this.#keyPaths.set(value, paths.add(pathHash))
    this.#largeKeys.set(keyHash, key)
    return paths.has(pathHash)
  }
}

function pathHashOf(outerPathHash: number, keyHash: number): number {
  return mix(outerPathHash, keyHash) >>> 0
}

/** Hashes the records of a window, as far as they fit. `tooLarge` is the record at which it ends, if that one is to blame. */
function hashRecords(
  container: Container,
  window: HashWindow,
  hasher: StructuralHash,
): Pick<WindowHash, 'hashes' | 'capacity' | 'fitCount' | 'hasInstance'> & { readonly tooLarge: Keyed | null } {
  const plannedCost = PLANNED_SHARE * hasher.maxCost
  let unorderedKeys = 0
  let orderedKeys = 0
  let keys = 0
  let records = 0
  let hasInstance = false
  let count = 0
  let plannedCount = 0
  let hashedCost = 0
  let current: Keyed | null = null
  try {
    for (const [key, value] of container.entries(window.start, window.count)) {
      current = { key, keyHash: hasher.of(key) >>> 0, value }
      const pathHash = pathHashOf(container.pathHash, current.keyHash)
      records = (records + mix(pathHash, hasher.of(value))) >>> 0
      unorderedKeys = (unorderedKeys + mix(0, pathHash)) >>> 0
      orderedKeys = mix(orderedKeys, pathHash)
      // Records that share a cycle can be compared only if they were hashed in the same order, at every level.
      keys = hasher.dependsOnOrder ? mix(orderedKeys, hasher.order) >>> 0 : unorderedKeys
      hasInstance = hasher.hasInstance
      current = null
      count += 1
      hashedCost = hasher.cost
      if (count === 1 || hashedCost <= plannedCost) plannedCount = count
    }
  } catch {
    // It is past a limit, or a record can't be read, like a revoked proxy.
    const tooLarge = hashedCost <= (1 - LARGE_SHARE) * hasher.maxCost ? current : null
    const hashes = count > 0 ? { keys, records } : undefined
    return { hashes, capacity: plannedCount, fitCount: count, hasInstance, tooLarge }
  }
  // A member without records here must not limit the others.
  const capacity = Math.ceil(count === 0 ? plannedCost : (count * plannedCost) / hasher.cost)
  return { hashes: { keys, records }, capacity, hasInstance, tooLarge: null }
}

/** Returns null if the value can't have windows. Otherwise, references to it aren't followed from now on. */
function enter(value: unknown, pathHash: number, hasher: StructuralHash): Container | null {
  if (!isContainer(value) || !hasher.exclude(value)) return null
  if (isCollection(value)) {
    const entries = (start: number, count: number) => entriesOf(value, { start, count })
    return { size: sizeOf(value) >>> 0, pathHash, isCollection: true, entries, get: (key) => recordOf(value, key) }
  }
  // Sorted, because two releases may create the same object with its fields in different orders.
  const keys = keysOfContainer(value)?.sort()
  if (keys === undefined) return null
  hasher.chargeKeys(keys)
  const get = (key: unknown): unknown => (typeof key === 'string' ? fieldOf(value, key) : undefined)
  const entries = (start: number, count: number) =>
    keys.slice(start, start + count).map((key): Entry => [key, get(key)])
  return { size: keys.length, pathHash, isCollection: false, entries, get }
}

/** Returns null if a plain object has too many keys, or a property that a snapshot refuses. */
function keysOfContainer(object: object): string[] | null {
  const keys = keysOf(object)
  if (keys === null || keys.length > MAX_OBJECT_KEYS || hasHiddenKey(object, keys)) return null
  return keys.some((key) => typeof fieldOf(object, key) === 'function') ? null : keys
}

function recordOf(collection: Collection, key: unknown): unknown {
  if (Array.isArray(collection)) return typeof key === 'number' ? collection[key] : undefined
  return isMap(collection) ? unguardedMethodsOf(collection).get.call(collection, key) : undefined
}

/** An array's keys are its indexes, and a `Set` has only keys. */
export function* entriesOf(
  collection: Collection,
  { start, count }: Pick<HashWindow, 'start' | 'count'>,
): Generator<Entry> {
  if (Array.isArray(collection)) {
    for (let at = start; at < Math.min(start + count, collection.length); at++) yield [at, collection[at]]
    return
  }
  const methods = isMap(collection) ? unguardedMethodsOf(collection) : null
  const keys = methods === null ? collection.keys() : methods.keys.call(collection)
  skip(keys, start)
  let left = count
  for (const key of keys) {
    if (left-- === 0) return
    yield [key, methods && methods.get.call(collection, key)]
  }
}

function skip(iterator: Iterator<unknown>, count: number): void {
  for (let at = 0; at < count; at++) if (iterator.next().done === true) return
}
