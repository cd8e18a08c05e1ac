// Hashes a window of a `Map`, `Set` or array: a run of its records, by position. Correct replicas may hold a `Map` in
// different orders, and so have other records in one window. The keys get a hash of their own, which tells that apart
// from a wrong value.
import type { DigestRequest } from '../../core/digest-messages.js'
import { isMap, isSet, unguardedMethodsOf } from '../../base/values.js'
import { isInstance, mix, StructuralHash } from './structural-hash.js'

export type HashWindow = NonNullable<DigestRequest['window']>
type Collection = Map<unknown, unknown> | Set<unknown> | unknown[]

export interface CollectionField {
  readonly state: object
  readonly value: Collection
}

/** The share of the limit that a window is sized for, because the next records may cost more than these. */
const PLANNED_SHARE = 0.75

interface WindowHash {
  /** The hashes of the keys, and of the keys with their values. Null if the window is past the limit. */
  readonly hashes: { readonly keys: number; readonly records: number } | null
  /** How many records like these fit into a window; 0 if the first is past the limit by itself. */
  readonly capacity: number
  /** Whether a record holds a value that the hashes ignore. */
  readonly hasInstance?: boolean
}

export function isCollection(value: unknown): value is Collection {
  return (isMap(value) || isSet(value) || Array.isArray(value)) && !isInstance(value)
}

/** Returns the number by which an answer names its window. */
export function idOfWindow({ key, start, count }: HashWindow): number {
  return mix(mix(key, start), count) >>> 0
}

export class WindowHasher {
  /** Records that are past the limit by themselves. Listing a large object's keys takes long before it can be charged. */
  readonly #oversized = new WeakSet<object>()

  hash({ state, value: collection }: CollectionField, window: HashWindow, maxCost: number): WindowHash {
    const hasher = new StructuralHash(state, maxCost, collection)
    const plannedCost = PLANNED_SHARE * maxCost
    let keys = 0
    let orderedKeys = 0
    let records = 0
    let count = 0
    let plannedCount = 0
    try {
      for (const [key, value] of recordsOf(collection, window)) {
        const keyHash = this.#hashOf(key, hasher, maxCost)
        keys = (keys + mix(0, keyHash)) >>> 0
        orderedKeys = mix(orderedKeys, keyHash) >>> 0
        records = (records + mix(keyHash, this.#hashOf(value, hasher, maxCost))) >>> 0
        count += 1
        if (count === 1 || hasher.cost <= plannedCost) plannedCount = count
      }
    } catch {
      // It is past a limit, or a record can't be read, like a revoked proxy.
      return { hashes: null, capacity: plannedCount }
    }
    // A member without records here must not limit the others.
    const capacity = Math.ceil(count === 0 ? plannedCost : (count * plannedCost) / hasher.cost)
    // Records on a cycle can be compared only if they were hashed in the same order.
    return {
      hashes: { keys: hasher.hasCycle ? orderedKeys : keys, records },
      capacity,
      hasInstance: hasher.hasInstance,
    }
  }

  #hashOf(value: unknown, hasher: StructuralHash, maxCost: number): number {
    if (typeof value !== 'object' || value === null) return hasher.of(value)
    if (this.#oversized.has(value)) throw new RangeError('the record is too large to hash')
    const costBefore = hasher.cost
    try {
      return hasher.of(value)
    } finally {
      if (hasher.cost - costBefore > maxCost) this.#oversized.add(value)
    }
  }
}

/** Yields the keys and values in a window. An array's keys are its indexes, and a `Set` has only keys. */
function* recordsOf(collection: Collection, { start, count }: HashWindow): Generator<readonly [unknown, unknown]> {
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
