// A 32-bit hash of plain data, for finding accidental differences between replicas. It uses only integer arithmetic, so
// every runtime computes the same hash. Members of different releases compare it, so changing it needs a new protocol
// version.
//
// It ignores what may differ between correct replicas: the order of keys, whether bytes are a `Buffer`, and whether
// equal objects are one object, as a constant is until a restore copies it.
import { isBytes, isMap, isPlainObject, isSet, unguardedMethodsOf } from '../../base/values.js'
import { hasHiddenKey, kindOfObject } from '../application/plain-data.js'

/** Each key and each value costs 1, and an object this much more. */
const OBJECT_COST = 2
/** The cost of one byte, or of one character of a string. */
const BYTE_COST = 1 / 8
/** The cost of each ancestor that is searched for a cycle. */
const ANCESTOR_COST = 1 / 64
/** V8 stores an object with more keys as a dictionary, whose keys it has to sort whenever they are listed. */
const MAX_FAST_KEYS = 128
const DICTIONARY_KEY_COST = 8
/** The most work for all fields together, in these units. */
export const MAX_COST = 625_000
/** Maximum nesting of objects, which keeps the recursion well within the stack. */
const MAX_DEPTH = 1_000
/** An object that costs less is hashed again for each reference, which is faster than caching every small record. */
const MIN_CACHED_COST = 64

/** The seed for each type of value. */
const SEEDS = { string: 1, number: 2, bigint: 3, other: 4, array: 5, bytes: 6, date: 7, map: 8, set: 9, object: 10 }

/** Objects whose keys alone have been past the limit. Listing them takes long before it can be charged. */
const hugeObjects = new WeakSet<object>()

const float = new DataView(new ArrayBuffer(8))

/** Hashes one top-level field of a state. */
export class StructuralHash {
  /** The work done so far. */
  cost = 0
  /** Whether an object on a cycle was reached twice, so that the hash depends on the path that came first. */
  dependsOnOrder = false
  /** A hash of the keys in the order in which they were reached. */
  order = 0
  /** Whether a value was past `MAX_DEPTH`. */
  isTooDeep = false
  /** Whether a value was no plain data. A snapshot refuses it, so the next release may store it in any other form. */
  hasInstance = false
  readonly maxCost: number
  /** The objects that are being hashed, outermost first. */
  readonly #ancestors: object[] = []
  readonly #cache = new Map<object, number>()
  readonly #excluded = new Set<object>()
  /** The cached objects that lead to a cycle. */
  readonly #cyclic = new Set<object>()
  /** How often an ancestor or a cached object was reached. */
  #revisitCount = 0
  /** How often an ancestor was reached. */
  #cycleCount = 0

  /** @param state - a reference to it isn't followed, because its other fields may differ during a deployment */
  constructor(state: object, maxCost: number) {
    this.maxCost = maxCost
    this.exclude(state)
  }

  /** Follows no reference to an object from now on. Returns false if it was excluded already. */
  exclude(object: object): boolean {
    if (this.#excluded.has(object)) return false
    this.#excluded.add(object)
    this.#cache.set(object, 0)
    return true
  }

  /** Charges for having listed an object's keys. @throws RangeError past `maxCost` */
  chargeKeys(keys: readonly string[]): void {
    this.#charge(listingCostOf(keys))
  }

  /** Charges in advance for work that costs this many times what was done so far. @throws RangeError past `maxCost` */
  chargeAgain(factor: number): void {
    this.#charge(factor * this.cost)
  }

  /** @throws RangeError past `maxCost` or `MAX_DEPTH` */
  of(value: unknown): number {
    if (typeof value === 'string') {
      this.#charge(1 + value.length * BYTE_COST)
      return hashOfText(value)
    }
    this.#charge(1)
    if (typeof value === 'number') return hashOfNumber(value)
    if (typeof value === 'object' && value !== null) return this.#ofObject(value)
    if (typeof value === 'bigint') return mix(SEEDS.bigint, this.of(value.toString(16)))
    this.hasInstance ||= isInstance(value)
    return mix(SEEDS.other, [undefined, null, false, true].indexOf(value as boolean))
  }

  #ofObject(value: object): number {
    const ancestors = this.#ancestors
    this.#charge(ancestors.length * ANCESTOR_COST)
    const position = ancestors.indexOf(value)
    const knownHash = position < 0 ? this.#cache.get(value) : position - ancestors.length
    if (knownHash !== undefined) {
      this.#revisitCount += 1
      if (position >= 0) this.#cycleCount += 1
      else this.dependsOnOrder ||= this.#cyclic.has(value)
      this.order = mix(this.order, position)
      return knownHash
    }
    const costBefore = this.cost
    const revisitsBefore = this.#revisitCount
    const cyclesBefore = this.#cycleCount
    ancestors.push(value)
    this.isTooDeep = ancestors.length > MAX_DEPTH
    // A value that is nested too deeply uses up the whole budget, so that it throws, and callers treat it as too large.
    this.#charge(this.isTooDeep ? this.maxCost : OBJECT_COST)
    const hash = this.#ofContents(value)
    ancestors.pop()
    // The hash of an object on a cycle depends on the path to it. So it is cached whatever it has cost, because costs
    // may differ between replicas.
    if (this.#revisitCount > revisitsBefore || this.cost - costBefore > MIN_CACHED_COST) this.#cache.set(value, hash)
    if (this.#cycleCount > cyclesBefore) this.#cyclic.add(value)
    return hash
  }

  /** Each loop has its own method, so that V8 doesn't discard the optimized code of all when it first leaves a long one. */
  #ofContents(value: object): number {
    if (!Array.isArray(value) && isPlainObject(value)) return this.#ofFields(value)
    if (!isInstance(value)) return Array.isArray(value) ? this.#ofArray(value) : this.#ofBuiltIn(value)
    // It isn't read, because it may hold data of its process.
    this.hasInstance = true
    return SEEDS.other
  }

  #ofArray(items: readonly unknown[]): number {
    let hash = 0
    for (let at = 0; at < items.length; at++) hash = mix(hash, this.of(items[at]))
    return mix(SEEDS.array, hash)
  }

  #ofFields(value: object): number {
    const keys = keysOf(value) ?? this.#giveUp()
    this.chargeKeys(keys)
    // A dictionary isn't searched for hidden keys, which would take three times as long as hashing it.
    if (keys.length <= MAX_FAST_KEYS) this.hasInstance ||= hasHiddenKey(value, keys)
    let hash = 0
    for (const key of keys) hash = (hash + mix(this.#ofKey(key), this.of(fieldOf(value, key)))) | 0
    return mix(SEEDS.object, hash)
  }

  #ofBuiltIn(value: object): number {
    let hash = 0
    if (isMap(value)) {
      unguardedMethodsOf(value).forEach.call(value, (item, key) => {
        hash = (hash + mix(this.#ofKey(key), this.of(item))) | 0
      })
      return mix(SEEDS.map, hash)
    }
    if (isSet(value)) {
      for (const item of value) hash = (hash + mix(SEEDS.set, this.#ofKey(item))) | 0
      return mix(SEEDS.set, hash)
    }
    if (isBytes(value)) {
      this.#charge(value.length * BYTE_COST)
      for (let at = 0; at < value.length; at++) hash = mix(hash, value[at] as number)
      return mix(SEEDS.bytes, hash)
    }
    return mix(SEEDS.date, hashOfNumber((value as Date).getTime()))
  }

  #ofKey(key: unknown): number {
    const hash = this.of(key)
    this.order = mix(this.order, hash)
    return hash
  }

  #charge(cost: number): void {
    this.cost += cost
    if (this.cost > this.maxCost) this.#giveUp()
  }

  #giveUp(): never {
    throw new RangeError('the value is too large to hash')
  }
}

/** The cost of having listed an object's keys, beyond that of hashing them. */
export function listingCostOf({ length }: readonly string[]): number {
  return length > MAX_FAST_KEYS ? length * DICTIONARY_KEY_COST : 0
}

/** Lists an object's keys; null if they have ever been too many to hash. */
export function keysOf(object: object): string[] | null {
  if (hugeObjects.has(object)) return null
  const keys = Object.keys(object)
  if (keys.length * DICTIONARY_KEY_COST <= MAX_COST) return keys
  hugeObjects.add(object)
  return null
}

/**
 * Whether a snapshot refuses a value for its class, which may be a subclass, or for a property that is added to a `Map`,
 * `Set` or `Date`. The properties of arrays and bytes aren't checked, because listing them creates a string per item.
 */
export function isInstance(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value === 'function' || typeof value === 'symbol'
  if (Array.isArray(value) && Object.getPrototypeOf(value) === Array.prototype) return false
  const kind = kindOfObject(value)
  return kind === null || ((kind === 'Map' || kind === 'Set' || kind === 'Date') && Object.keys(value).length > 0)
}

/** Reads a field without calling a getter, which could change the state. An accessor gives its function instead. */
export function fieldOf(object: object, key: string): unknown {
  const field = Object.getOwnPropertyDescriptor(object, key)
  return field?.get ?? field?.set ?? field?.value
}

export function hashOfText(text: string): number {
  let hash = mix(SEEDS.string, text.length)
  for (let at = 0; at < text.length; at++) hash = mix(hash, text.charCodeAt(at))
  return hash
}

function hashOfNumber(value: number): number {
  // The bits of NaN depend on the processor and on how it was computed.
  if (Number.isNaN(value)) return SEEDS.number
  float.setFloat64(0, value)
  return mix(mix(SEEDS.number, float.getInt32(0)), float.getInt32(4))
}

/** Adds a word to a hash. Changing only one of the two always changes the result. */
export function mix(hash: number, word: number): number {
  const product = Math.imul(Math.imul(hash + 1, 0x85ebca6b) ^ word, 0x9e3779b1)
  return product ^ (product >>> 15)
}
