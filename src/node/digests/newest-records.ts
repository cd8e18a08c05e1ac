// Hashes the newest records of the large collections in a field. A replay with a changed `apply` mostly changes those, and
// the windows may take minutes to reach them.
//
// Correct replicas may hold a `Map` in different orders, and so have other newest records. So the hash has a key that is
// derived from the records that it covers. The result depends only on the field and the limit, so that a process that has
// just started reproduces it. Members of different releases compare it, so a change of the formula needs another key.
import { isMap, isObject, isSet } from '../../base/values.js'
import { sizeOf } from '../application/plain-data.js'
import { fieldOf, keysOf, listingCostOf, mix, StructuralHash } from './structural-hash.js'
import { entriesOf, type Entry, isCollection, isContainer } from './window-hash.js'

/** How many records of a collection are hashed. A collection with more counts as large. */
export const NEWEST_COUNT = 256
/** How many levels below the field a collection may be. */
export const MAX_LEVEL = 2
/** The most collections of one field. They share its work equally. */
export const MAX_COLLECTIONS = 64
/** The share of the limit for hashing one field's records. Finding them may take the whole limit. */
const HASHING_SHARE = 1 / 8
/** The cost of passing over one record of a `Map`, which can be read only from its oldest record on. */
const SKIP_COST = 1 / 8
const KEY_SEED = 2

interface Field {
  readonly key: number
  readonly state: object
  readonly value: unknown
}

interface NewestHash {
  /** The key and the hash; null if no collection was found. */
  readonly keyed: readonly [key: number, hash: number] | null
  readonly cost: number
  /** Whether the limit has kept the search from a collection. */
  readonly isIncomplete: boolean
}

/** A `Map`, `Set`, array or plain object, with its newest records. */
interface Tail {
  /** The containers from the field down to this one. */
  readonly containers: readonly object[]
  /** The hash of the keys that lead to it. */
  readonly pathHash: number
  readonly size: number
  /** Newest first. */
  readonly records: readonly Entry[]
}

/** Never throws. Its work is at most about `maxCost`, plus listing the keys of one object. */
export function newestHashOf(field: Field, maxCost: number): NewestHash {
  const search = new TailSearch(field, maxCost)
  const { tails, isIncomplete } = search
  let { cost } = search
  let scope = 0
  let hash = 0
  for (const tail of tails) {
    const hasher = new StructuralHash(field.state, (HASHING_SHARE * maxCost) / tails.length)
    const hashed = hashTail(tail, hasher)
    scope = (scope + mix(tail.pathHash, hashed.scope)) | 0
    hash = (hash + mix(tail.pathHash, hashed.hash)) | 0
    // The charge that passes the limit is made before its work.
    cost += Math.min(hasher.cost, hasher.maxCost)
  }
  const key = mix(mix(field.key, KEY_SEED), scope)
  return { keyed: tails.length === 0 ? null : [key >>> 0, hash >>> 0], cost, isIncomplete }
}

/** Hashes the records as far as they fit and are plain data. `scope` is equal only if the hashes can be compared. */
function hashTail({ containers, size, records }: Tail, hasher: StructuralHash): { scope: number; hash: number } {
  for (const each of containers) hasher.exclude(each)
  const container = containers.at(-1)
  // A plain object may have hidden keys, which the next release reveals.
  const hasSize = isCollection(container)
  let hash = hasSize ? mix(0, size) : 0
  let scope = Number(hasSize)
  let unorderedKeys = scope
  let orderedKeys = scope
  try {
    for (const [at, [key, value]] of records.entries()) {
      // An array's items count from its end, so that another length is a difference, and not another scope.
      const keyHash = hasher.of(Array.isArray(container) ? at : key)
      const valueHash = hasher.of(value)
      if (hasher.hasInstance) break
      hash = (hash + mix(keyHash, valueHash)) | 0
      unorderedKeys = (unorderedKeys + mix(0, keyHash)) | 0
      orderedKeys = mix(orderedKeys, keyHash)
      // Records that share a cycle can be compared only if they were hashed in the same order, at every level.
      scope = hasher.dependsOnOrder ? mix(orderedKeys, hasher.order) : unorderedKeys
    }
  } catch {
    // The next record is past a limit, or can't be read.
  }
  return { scope, hash }
}

/** Finds the collections of a field whose newest records are hashed. */
class TailSearch {
  cost = 0
  isIncomplete = false
  readonly #state: object
  readonly #maxCost: number
  readonly #largeTails: Tail[] = []
  #longestTail: Tail | null = null

  constructor({ state, value }: Field, maxCost: number) {
    this.#state = state
    this.#maxCost = maxCost
    try {
      this.#visit(value, [], 0)
    } catch {
      // A value can't be read, like a revoked proxy. The windows report that.
    }
  }

  /** The large collections. Without one, the field has few but large records, which are probably in the longest. */
  get tails(): readonly Tail[] {
    return this.#largeTails.length > 0 || this.#longestTail === null ? this.#largeTails : [this.#longestTail]
  }

  #visit(value: unknown, outer: readonly object[], pathHash: number): void {
    // The state's other fields may differ during a deployment.
    if (!isContainer(value) || value === this.#state || outer.includes(value)) return
    const keys = isCollection(value) ? [] : keysOf(value)
    // The windows report an object whose keys are too many to list.
    if (keys === null) return
    this.cost += Math.max(keys.length, listingCostOf(keys))
    const size = isCollection(value) ? sizeOf(value) : keys.length
    const isLarge = size > NEWEST_COUNT
    const isDeepest = outer.length === MAX_LEVEL
    if (isDeepest && !isLarge) return
    const records = this.#newestOf(value, keys, size)
    if (records === null) return
    const tail = { containers: [...outer, value], pathHash, size, records }
    if (isLarge) this.#largeTails.push(tail)
    else if (isLonger(tail, this.#longestTail)) this.#longestTail = tail
    // The last record of a large collection may be the one that grows, as in a `Map` with an array for each day.
    if (!isDeepest) this.#visitRecords(tail, isLarge ? records.slice(0, 1) : records)
  }

  #visitRecords({ containers, pathHash }: Tail, records: readonly Entry[]): void {
    const keyHasher = new StructuralHash(this.#state, Number.POSITIVE_INFINITY)
    for (const [key, value] of records) {
      if (!isContainer(value)) continue
      if (this.#largeTails.length === MAX_COLLECTIONS || !this.#tryCharge(1)) return
      const costBefore = keyHasher.cost
      const innerPathHash = mix(pathHash, keyHasher.of(key))
      this.cost += keyHasher.cost - costBefore
      this.#visit(value, containers, innerPathHash)
    }
  }

  /** Returns null if reaching the records would pass the limit. */
  #newestOf(container: object, keys: readonly string[], size: number): readonly Entry[] | null {
    // A `Set` has only keys, so a wrong item can't be told from another order. Only its size is compared.
    if (isSet(container)) return []
    const start = Math.max(0, size - NEWEST_COUNT)
    if (isMap(container) && !this.#tryCharge(start * SKIP_COST)) return null
    this.cost += size - start
    const records = isCollection(container)
      ? [...entriesOf(container, { start, count: NEWEST_COUNT })]
      : keys.slice(start).map((key): Entry => [key, fieldOf(container, key)])
    // Two objects with equal contents are different keys of a `Map`, so their hash doesn't identify a record.
    return records.filter(([key]) => !isObject(key)).reverse()
  }

  #tryCharge(cost: number): boolean {
    const fits = this.cost + cost <= this.#maxCost
    if (fits) this.cost += cost
    else this.isIncomplete = true
    return fits
  }
}

/** The path breaks a tie, because the order of the search may differ between members. */
function isLonger(tail: Tail, other: Tail | null): boolean {
  return other === null || tail.size > other.size || (tail.size === other.size && tail.pathHash > other.pathHash)
}
