// Hashes plain data whose objects form cycles, whatever the order of its keys. `StructuralHash` can't: it cuts a cycle
// where it has entered it. Here each object is hashed by its own contents, and then repeatedly with the hashes of the
// objects that it refers to (colour refinement). Members of different releases compare the result, so a change of the
// formula needs another key.
import { isMap, isObject, isPlainObject, isSet, unguardedMethodsOf } from '../../base/values.js'
import { mix, StructuralHash } from './structural-hash.js'

/** How many times the work of a structural hash this one takes. */
export const GRAPH_COST_FACTOR = 2
/** An object's hash covers the objects within this many references. Those beyond count too, but not where they are. */
const ROUND_COUNT = 8
/** The seed for each type of container. */
const SEEDS = { array: 1, map: 2, set: 3, object: 4 }

interface Vertex {
  /** The hash of its type, and of the entries that refer to no container. */
  ownHash: number
  hash: number
  nextHash: number
}

/** A container's vertex, or the hash of any other value. */
type Target = Vertex | number

/** An entry of `owner` whose key or value is a container. */
interface Edge {
  readonly owner: Vertex
  readonly key: Target
  readonly value: Target
}

/**
 * Hashes a field that a `StructuralHash` has found to be plain data, and within the limit.
 * @param state - a reference to it isn't followed
 */
export function graphHashOf(field: { readonly state: object; readonly value: unknown }): number {
  const { root, vertices, edges } = new Graph(field)
  for (let round = 0; round < ROUND_COUNT; round++) {
    for (const vertex of vertices.values()) vertex.nextHash = vertex.ownHash
    for (const { owner, key, value } of edges) owner.nextHash = (owner.nextHash + mix(hashOf(key), hashOf(value))) | 0
    for (const vertex of vertices.values()) vertex.hash = mix(0, vertex.nextHash)
  }
  // Equal objects count once, because they may be one object on another member.
  let sum = 0
  for (const hash of new Set(vertices.values().map(hashOf))) sum = (sum + hash) | 0
  return mix(hashOf(root), sum)
}

function hashOf(target: Target): number {
  return typeof target === 'number' ? target : target.hash
}

class Graph {
  readonly root: Target
  readonly vertices = new Map<object, Vertex>()
  readonly edges: Edge[] = []
  readonly #state: object
  readonly #hasher: StructuralHash

  constructor({ state, value }: { readonly state: object; readonly value: unknown }) {
    this.#state = state
    this.#hasher = new StructuralHash(state, Number.POSITIVE_INFINITY)
    this.root = this.#targetOf(value)
    // The loop also visits the containers that it finds.
    for (const [container, vertex] of this.vertices) this.#addEntries(container, vertex)
  }

  #targetOf(value: unknown): Target {
    const seed = isObject(value) && value !== this.#state ? seedOf(value) : null
    if (seed === null) return this.#hasher.of(value)
    return this.vertices.getOrInsertComputed(value as object, () => ({ ownHash: seed, hash: seed, nextHash: 0 }))
  }

  #addEntries(container: object, owner: Vertex): void {
    if (Array.isArray(container)) {
      for (let at = 0; at < container.length; at++) this.#addEntry(owner, at, container[at])
    } else if (isPlainObject(container)) {
      for (const [key, value] of Object.entries(container)) this.#addEntry(owner, key, value)
    } else if (isMap(container)) {
      unguardedMethodsOf(container).forEach.call(container, (value, key) => this.#addEntry(owner, key, value))
    } else {
      for (const item of container as Set<unknown>) this.#addEntry(owner, null, item)
    }
  }

  #addEntry(owner: Vertex, entryKey: unknown, entryValue: unknown): void {
    const key = this.#targetOf(entryKey)
    const value = this.#targetOf(entryValue)
    if (typeof key === 'number' && typeof value === 'number') owner.ownHash = (owner.ownHash + mix(key, value)) | 0
    else this.edges.push({ owner, key, value })
  }
}

/** Returns null for a date or for bytes. */
function seedOf(object: object): number | null {
  if (Array.isArray(object)) return SEEDS.array
  if (isPlainObject(object)) return SEEDS.object
  if (isMap(object)) return SEEDS.map
  return isSet(object) ? SEEDS.set : null
}
