// Hashes a window: a run of the records of one container, which is a `Map`, `Set`, array or plain object. The container
// is a field, or a record that is too large to hash whole, at any depth. Windows go by position, and correct replicas may
// hold a `Map` in different orders, and so have other records in one window. So the key paths get a hash of their own,
// which tells that apart from a wrong value.
import type { DigestRequest } from '../../core/digest-messages.js'
import { isMap, isObject, isPlainObject, isSet, unguardedMethodsOf } from '../../base/values.js'
import { hasHiddenKey } from '../application/plain-data.js'
import { fieldOf, isInstance, keysOf, mix, StructuralHash } from './structural-hash.js'

export type HashWindow = NonNullable<DigestRequest['window']>
type Collection = Map<unknown, unknown> | Set<unknown> | unknown[]
type Entry = readonly [key: unknown, value: unknown]

/** The share of the limit that a window is sized for, because the next records may cost more than these. */
const PLANNED_SHARE = 0.75
/** The most positions in a window's path, so that its request fits into the smallest TCP frame. */
export const MAX_PATH_LENGTH = 100
/** A plain object with more keys is no container, because each of its windows lists and sorts them all. */
export const MAX_OBJECT_KEYS = 10_000
/** If more key paths lead to one large record, it isn't entered again, or a pass might never end. */
export const MAX_KEY_PATHS = 8

interface WindowHash {
  /** The number of the container's records; 0 if the path leads to none. */
  readonly size: number
  /** The hash of the keys that lead to a `Map`, `Set` or array inside the field. Its size is compared under that. */
  readonly pathHash: number | null
  /** The hashes of the key paths, and of those with their values. Null if the window is past the limit. */
  readonly hashes: { readonly keys: number; readonly records: number } | null
  /** How many records like these fit into a window; 0 if the first is past the limit by itself. */
  readonly capacity: number
  /** Whether the first record is past the limit by itself, and is a container that can have windows of its own. */
  readonly canDescend?: boolean
  /** Whether a record holds a value that the hashes ignore. */
  readonly hasInstance?: boolean
}

interface Container {
  readonly size: number
  /** The hash of the keys that lead to it. */
  readonly pathHash: number
  readonly isCollection: boolean
  entries(start: number, count: number): Iterable<Entry>
}

/** Stands in for a container that writes have moved or deleted. */
const NO_CONTAINER: Container = { size: 0, pathHash: 0, isCollection: false, entries: () => [] }

export function isCollection(value: unknown): value is Collection {
  return (isMap(value) || isSet(value) || Array.isArray(value)) && !isInstance(value)
}

export function sizeOf(value: unknown): number {
  if (isMap(value) || isSet(value)) return value.size
  return Array.isArray(value) ? value.length : 0
}

/** Returns the number by which an answer names its window. */
export function idOfWindow({ key, path, start, count }: HashWindow): number {
  return [...path, start, count].reduce(mix, key) >>> 0
}

export class WindowHasher {
  /** Plain objects that have had too many keys, or a property that a snapshot refuses. */
  readonly #unfitObjects = new WeakSet<object>()
  /** For each record that was past the limit, the hashes of the key paths that have led to it. */
  readonly #keyPaths = new WeakMap<object, Set<number>>()

  /** Whether a value can have windows, as far as is known without listing its keys. */
  isContainer(value: unknown): value is object {
    return isCollection(value) || (isObject(value) && isPlainObject(value) && !this.#unfitObjects.has(value))
  }

  hash(field: { readonly state: object; readonly value: unknown }, window: HashWindow, maxCost: number): WindowHash {
    const hasher = new StructuralHash(field.state, maxCost)
    const plannedCost = PLANNED_SHARE * maxCost
    let container = NO_CONTAINER
    let first: { readonly value: unknown; readonly pathHash: number } | undefined
    let keys = 0
    let orderedKeys = 0
    let records = 0
    let count = 0
    let plannedCount = 0
    let isComplete = false
    try {
      container = this.#containerAt(field.value, window.path, hasher)
      for (const [key, value] of container.entries(window.start, window.count)) {
        const pathHash = mix(container.pathHash, hasher.of(key))
        first ??= { value, pathHash }
        keys = (keys + mix(0, pathHash)) >>> 0
        orderedKeys = mix(orderedKeys, pathHash)
        records = (records + mix(pathHash, hasher.of(value))) >>> 0
        count += 1
        if (count === 1 || hasher.cost <= plannedCost) plannedCount = count
      }
      isComplete = true
    } catch {
      // It is past a limit, or a record can't be read, like a revoked proxy.
    }
    const { size, isCollection: isSized } = container
    const pathHash = isSized && window.path.length > 0 ? container.pathHash >>> 0 : null
    if (!isComplete) {
      const mayDescend = count === 0 && !hasher.isTooDeep && window.path.length < MAX_PATH_LENGTH
      const canDescend = mayDescend && first !== undefined && this.#canEnter(first.value, first.pathHash)
      return { size, pathHash, hashes: null, capacity: plannedCount, canDescend }
    }
    // A member without records here must not limit the others.
    const capacity = Math.ceil(count === 0 ? plannedCost : (count * plannedCost) / hasher.cost)
    // Records that share a cycle can be compared only if they were hashed in the same order, at every level.
    if (hasher.dependsOnOrder) keys = mix(orderedKeys, hasher.order) >>> 0
    return { size, pathHash, hashes: { keys, records }, capacity, hasInstance: hasher.hasInstance }
  }

  /** Follows a path of positions. References to the containers on it aren't followed from then on. */
  #containerAt(field: unknown, path: readonly number[], hasher: StructuralHash): Container {
    let container = this.#enter(field, 0, hasher)
    for (const position of path) {
      const [entry] = container.entries(position, 1)
      if (entry === undefined) return NO_CONTAINER
      container = this.#enter(entry[1], mix(container.pathHash, hasher.of(entry[0])), hasher)
    }
    return container
  }

  #enter(value: unknown, pathHash: number, hasher: StructuralHash): Container {
    if (!this.isContainer(value) || !hasher.exclude(value)) return NO_CONTAINER
    if (isCollection(value)) {
      const entries = (start: number, count: number) => entriesOf(value, { start, count })
      return { size: sizeOf(value) >>> 0, pathHash, isCollection: true, entries }
    }
    // Sorted, because two releases may create the same object with its fields in different orders.
    const keys = this.#keysOf(value)?.sort() ?? []
    hasher.chargeKeys(keys)
    const entries = (start: number, count: number) =>
      keys.slice(start, start + count).map((key): Entry => [key, fieldOf(value, key)])
    return { size: keys.length, pathHash, isCollection: false, entries }
  }

  /** Returns null if the object is no container. */
  #keysOf(object: object): string[] | null {
    const keys = keysOf(object)
    if (keys !== null && keys.length <= MAX_OBJECT_KEYS && !hasHiddenKey(object, keys)) {
      if (keys.every((key) => typeof fieldOf(object, key) !== 'function')) return keys
    }
    this.#unfitObjects.add(object)
    return null
  }

  #canEnter(record: unknown, pathHash: number): boolean {
    try {
      if (!this.isContainer(record) || (!isCollection(record) && this.#keysOf(record) === null)) return false
    } catch {
      // It can't be read.
      return false
    }
    const paths = this.#keyPaths.get(record) ?? new Set()
    if (paths.size < MAX_KEY_PATHS) this.#keyPaths.set(record, paths.add(pathHash))
    return paths.has(pathHash)
  }
}

/** An array's keys are its indexes, and a `Set` has only keys. */
function* entriesOf(collection: Collection, { start, count }: Pick<HashWindow, 'start' | 'count'>): Generator<Entry> {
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
