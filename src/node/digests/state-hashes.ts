// Hashes each top-level field of the states from `createStateMachine` that have no `digest`, and limits the work of one
// comparison. A hash is sent under a key that is derived from its field's name, so members compare only the fields that
// both have hashed. Of a field that is too large, each comparison covers the newest records, and the leader asks for
// one window at a time. The records of `transactions` are hashed too, even beside a `digest`.
//
// The work is limited by counts, because a time limit would make a busy machine skip fields. Windows go by position,
// because choosing records by their keys would mean reading every key each time.
import { LIBRARY_PART } from '../../base/library-part.js'
import { ORIGIN, type Subtree } from '../application/machine-tree.js'
import { sizeOf } from '../application/plain-data.js'
import { RECORD_NAME } from '../failures/divergence-text.js'
import { addedKeyHashesOf } from './added-keys.js'
import { GRAPH_COST_FACTOR, graphHashOf } from './graph-hash.js'
import { newestHashOf } from './newest-records.js'
import { fieldOf, hashOfText, isInstance, MAX_COST, mix, StructuralHash } from './structural-hash.js'
import {
  isKeysName,
  KEYS_NAME,
  recordHashOf,
  type TransactionalMachine,
  transactionalMachinesOf,
} from './transaction-records.js'
import { type HashWindow, idOfWindow, isCollection, isContainer, WindowHasher } from './window-hash.js'

/** Below this election timeout, the limit shrinks in proportion, or the pause would cause elections. */
const SHORT_TIMEOUT_MS = 150
/** The share of the limit that the other fields may take from a window. With more, a pass would take too long. */
const MAX_WHOLE_SHARE = 0.75
/** The share of the limit for hashing idempotency keys whole. It comes on top, so that they displace no other field. */
const KEYS_SHARE = 1 / 8
/** Maximum number of fields in all parts. With two hashes each, they fit into the smallest TCP frame. */
export const MAX_FIELDS = 200

const LARGE_REASON = 'it is too large or too deeply nested'
const INSTANCE_REASON = 'it holds a value that is not plain data, such as a class instance'
const NEWEST_REASON = 'reaching its newest records in each comparison would take too long'

/** The key of the hash that identifies the parts which a member's digest covers. A member that abstains omits it. */
export const DIGEST_SCOPE = 0
/** The keys of the answer to a window: its id, and the parts of its `WindowHash`. One that is absent is omitted. */
export const WINDOW = {
  id: 1,
  capacity: 2,
  keys: 3,
  records: 4,
  size: 5,
  pathHash: 6,
  fitCount: 7,
  largeKey: 8,
} as const
/**
 * What is compared of a window: its records, and its container's size. Each counts only among members with the same
 * `scope`, because the others may just hold the keys in another order.
 */
export const WINDOW_VALUES: readonly { readonly scope: number; readonly value: number }[] = [
  { scope: WINDOW.pathHash, value: WINDOW.size },
  { scope: WINDOW.keys, value: WINDOW.records },
]
/** Any higher key stands for a field. */
export const LAST_RESERVED_KEY: number = WINDOW.largeKey

/** Returns the key of a field's size. */
export function sizeKeyOf(key: number): number {
  return ~key >>> 0
}

/**
 * Returns the key of a field whose objects form cycles, which has a hash of another formula. Members of 0.2 send one that
 * depends on the order of keys under the field's own key, and stored answers contain it.
 */
export function graphKeyOf(key: number): number {
  return mix(key, 1) >>> 0
}

/** One member's hashes at one index, by key. */
export type Hashes = Map<number, number>

/** What a comparison asks for, beyond or instead of all fields. */
export interface HashSelection {
  readonly window?: HashWindow | undefined
  /** If set, only the fields with these keys are hashed whole. Of the others with a size here, the newest records are. */
  readonly keys?: ReadonlySet<number> | undefined
}

interface Field {
  readonly key: number
  /** What reports call the field, preceded by the path of its part. */
  readonly name: string
  readonly value: unknown
  readonly state: object
}

export class StateHashes {
  /** The field that each key of the latest hashes belongs to. */
  readonly names: Map<number, string> = new Map()
  /** The keys of the fields that have records for windows, as of the latest hashes. */
  readonly containerKeys: Set<number> = new Set()
  /** The keys of the latest hashes that cover only the newest records of their field. */
  readonly newestKeys: Set<number> = new Set()
  /** Why a field, or some of it, isn't compared, by the field's name. */
  readonly uncompared: Map<string, string> = new Map()
  /** Whether the latest hashes lack a field or their window only because another field has used up the limit. */
  isPartial = false
  readonly #tree: Subtree
  readonly #machines: readonly TransactionalMachine[]
  readonly #onSkipped: (field: string, reason: string) => void
  readonly #hasSnapshot: () => boolean
  /** The fields that aren't hashed whole. */
  readonly #skippedKeys = new Set<number>()
  /** The fields that hold a plain object which can't have windows. */
  readonly #unfitKeys = new Set<number>()
  readonly #windowHasher = new WindowHasher()
  /** The fields that are compared in a state with too many, which would take too long to list again. */
  readonly #firstNames = new Map<object, readonly string[]>()

  /** @param hasSnapshot - false only while the state can't have come from a snapshot */
  constructor(tree: Subtree, onSkipped: (field: string, reason: string) => void, hasSnapshot = (): boolean => true) {
    this.#hasSnapshot = hasSnapshot
    this.#tree = tree
    this.#machines = transactionalMachinesOf(tree)
    this.#onSkipped = onSkipped
  }

  /** The key of the record of transactions; null if there is none. */
  get recordKey(): number | null {
    return recordHashOf(this.#machines)?.[0] ?? null
  }

  /** Hashes the current state. Called between two applies. */
  compute(electionTimeoutMs: number, window?: HashWindow, keys?: HashSelection['keys']): Hashes {
    const maxCost = MAX_COST * Math.min(1, electionTimeoutMs / SHORT_TIMEOUT_MS)
    const hashes: Hashes = new Map()
    const fields = this.#listFields(this.#tree, '', [])
    const { containerKeys } = this
    const collectionKeys = new Set<number>()
    containerKeys.clear()
    this.names.clear()
    this.isPartial = false
    let totalCost = 0
    let largest = { key: 0, cost: 0 }
    for (const field of fields) {
      const { key, name, value, state } = field
      this.names.set(sizeKeyOf(key), name).set(key, name).set(graphKeyOf(key), name)
      const hasher = new StructuralHash(state, maxCost)
      const isWanted = !this.#skippedKeys.has(key) && (keys === undefined || hasWholeHash(keys, key))
      // The fields after the limit wait for the next comparison.
      this.isPartial ||= isWanted && totalCost > maxCost
      try {
        if (isCollection(value)) collectionKeys.add(key)
        if (collectionKeys.has(key) ? sizeOf(value) > 0 : isContainer(value) && !this.#unfitKeys.has(key)) {
          containerKeys.add(key)
        }
        // An instance has no size to compare with the collection by which a later program may replace it.
        if (!isInstance(value)) hashes.set(sizeKeyOf(key), sizeOf(value) >>> 0)
        if (isWanted && totalCost <= maxCost) this.#addField(hashes, field, hasher)
      } catch {
        // It is past a limit, or can't be read, like a revoked proxy.
        if (isWanted) hasher.cost = Number.POSITIVE_INFINITY
      }
      totalCost += hasher.cost
      if (hasher.cost > largest.cost) largest = { key, cost: hasher.cost }
    }
    // Skipping the largest field, rather than the last, keeps most fields compared.
    if (totalCost > maxCost) this.#skippedKeys.add(largest.key)
    const allFields = [...fields, ...this.#addRecords(hashes, MAX_FIELDS - fields.length, { maxCost, keys })]
    this.#addNewest(hashes, allFields, { maxCost, keys })
    const hasWindows = (key: number): boolean => collectionKeys.has(key) || containerKeys.has(key)
    for (const { key, name } of fields) {
      if (this.#skippedKeys.has(key) && !hasWindows(key)) this.#report(name, LARGE_REASON)
    }
    const field = allFields.find(({ key }) => key === window?.key && hasWindows(key))
    this.isPartial ||= field !== undefined && totalCost > maxCost
    if (window !== undefined && field !== undefined && totalCost < maxCost) {
      this.#addWindow(hashes, field, window, maxCost - totalCost)
      if (totalCost > MAX_WHOLE_SHARE * maxCost && this.#skippedKeys.has(field.key) && fields.includes(field)) {
        if (collectionKeys.has(largest.key)) this.#skippedKeys.add(largest.key)
        else this.#report(field.name, 'the other fields leave work for only a few of its records at a time')
      }
    }
    return hashes
  }

  /** @throws RangeError past a limit */
  #addField(all: Hashes, field: Field, hasher: StructuralHash): void {
    const { key, name, value } = field
    const hash = hasher.of(value) >>> 0
    if (hasher.hasInstance) {
      // The fix for such a state replaces the instance with plain data, node by node.
      this.#report(name, INSTANCE_REASON)
      // An object with a getter may become a collection too.
      if (!isCollection(value)) all.delete(sizeKeyOf(key))
    } else if (hasher.dependsOnOrder) {
      hasher.chargeAgain(GRAPH_COST_FACTOR)
      all.set(graphKeyOf(key), graphHashOf(field) >>> 0)
    } else all.set(key, hash)
  }

  /** Adds the record of transactions, which no limit applies to, and up to `maxCount` Maps of keys. Returns those. */
  #addRecords(all: Hashes, maxCount: number, { maxCost, keys }: HashSelection & { maxCost: number }): readonly Field[] {
    const record = recordHashOf(this.#machines)
    if (record === null) return []
    all.set(...record)
    this.names.set(record[0], RECORD_NAME)
    const fields = keyFieldsOf(this.#tree, '').slice(0, maxCount)
    for (const field of fields) {
      const { key, name, value, state } = field
      this.names.set(sizeKeyOf(key), name).set(key, name)
      const size = sizeOf(value)
      all.set(sizeKeyOf(key), size)
      if (size > 0) this.containerKeys.add(key)
      if (this.#skippedKeys.has(key) || keys?.has(key) === false) continue
      try {
        this.#addField(all, field, new StructuralHash(state, (KEYS_SHARE * maxCost) / fields.length))
      } catch {
        this.#skippedKeys.add(key)
      }
    }
    return fields
  }

  /** The hash of a field's newest records takes the place of its whole hash, so a field never has more than two. */
  #addNewest(all: Hashes, fields: readonly Field[], { maxCost, keys }: HashSelection & { maxCost: number }): void {
    this.newestKeys.clear()
    let totalCost = 0
    for (const field of fields) {
      const { key, name } = field
      // A process that has just started hasn't skipped a field yet, but its stored answer shows which were.
      const isSkipped = keys ? keys.has(sizeKeyOf(key)) && !hasWholeHash(keys, key) : this.#skippedKeys.has(key)
      const hasRecords = this.containerKeys.has(key) || this.#unfitKeys.has(key)
      if (!isSkipped || !hasRecords || hasWholeHash(all, key)) continue
      // A replay check may take longer, because it can't tell which of these fields have a stored hash.
      if (totalCost > maxCost && keys === undefined) {
        this.#report(name, NEWEST_REASON)
        continue
      }
      const { keyed, cost, isIncomplete } = newestHashOf(field, maxCost)
      totalCost += cost
      if (isIncomplete) this.#report(name, NEWEST_REASON)
      if (keyed === null) continue
      const [newestKey, hash] = keyed
      all.set(newestKey, hash)
      this.names.set(newestKey, name)
      this.newestKeys.add(newestKey)
    }
  }

  #addWindow(all: Hashes, field: Field, window: HashWindow, maxCost: number): void {
    const hashed = this.#windowHasher.hash(field, window, maxCost)
    if (hashed === null) {
      // By its key, because a reducer replaces the object with each command.
      this.#unfitKeys.add(field.key)
      if (this.#skippedKeys.has(field.key)) this.#report(field.name, LARGE_REASON)
      return
    }
    const { hashes, hasInstance = false, ...numbers } = hashed
    const parts = {
      ...numbers,
      id: idOfWindow(window),
      keys: hashes?.keys,
      records: hasInstance ? undefined : hashes?.records,
    }
    for (const [name, value] of Object.entries(parts)) {
      if (value !== undefined) all.set(WINDOW[name as keyof typeof parts], value)
    }
    if (hasInstance) this.#report(field.name, INSTANCE_REASON)
    if (hashed.fitCount === 0 && hashed.largeKey === undefined) {
      this.#report(field.name, 'a record in it was too large or too deeply nested')
    }
  }

  #report(name: string, reason: string): void {
    if (this.uncompared.has(name) || isKeysName(name)) return
    this.uncompared.set(name, reason)
    this.#onSkipped(name, reason)
  }

  /** Appends the fields of a state machine and of its parts to `fields`, and returns that list. */
  #listFields({ given }: Subtree, path: string, fields: Field[]): readonly Field[] {
    for (const [name, part] of usedPartsOf(given)) this.#listFields(part, `${path}${name}/`, fields)
    const { state, initialFields = [], transactions } = given[ORIGIN] ?? {}
    if (state === undefined || given.digest !== undefined) return fields
    const unsetFields = transactions?.unsetFields
    const isSet = (name: string): boolean => unsetFields?.has(name) !== true
    const added = addedKeyHashesOf({ path, state, initialFields, unsetFields, hasSnapshot: this.#hasSnapshot() })
    for (const [key, value] of added.slice(0, MAX_FIELDS - fields.length)) {
      fields.push({ key, name: `${path}…`, value, state })
    }
    const allNames = (this.#firstNames.get(state) ?? Object.keys(state)).filter(isSet)
    const names = allNames.slice(0, MAX_FIELDS - fields.length)
    if (names.length < allNames.length && !this.#firstNames.has(state)) {
      this.#firstNames.set(state, names)
      this.#report(`${path}…`, `only the first ${MAX_FIELDS} top-level fields are compared`)
    }
    for (const name of names.filter((each) => Object.hasOwn(state, each))) {
      // The name of a field that `apply` has added may be user data (H110).
      const shownName = initialFields.includes(name) ? name : '…'
      fields.push({ key: hashOfText(path + name) >>> 0, name: path + shownName, value: fieldOf(state, name), state })
    }
    return fields
  }
}

/** Lists the Maps of idempotency keys of a state machine and of its parts. */
function keyFieldsOf({ given }: Subtree, path: string): readonly Field[] {
  const ofParts = usedPartsOf(given).flatMap(([name, part]) => keyFieldsOf(part, `${path}${name}/`))
  const { state = {}, transactions } = given[ORIGIN] ?? {}
  const [, keysRecord] = transactions?.records() ?? []
  if (keysRecord === undefined) return ofParts
  const [name, value] = keysRecord
  return [...ofParts, { key: hashOfText(path + name) >>> 0, name: path + KEYS_NAME, value, state }]
}

function hasWholeHash(keys: Pick<ReadonlySet<number>, 'has'>, key: number): boolean {
  return keys.has(key) || keys.has(graphKeyOf(key))
}

/** Leaves out the parts that are newly added, as the digest of a combined state machine does. */
function usedPartsOf(machine: Subtree['given']): (readonly [string, Subtree])[] {
  return [...(machine[ORIGIN]?.parts ?? [])].filter(([, part]) => !part.isNew)
}

/**
 * Hashes the paths of the parts that have a digest, their order, and whether each has just abstained. An adopted part has
 * the empty path, and its `combine` doesn't count, because its digest starts out as that of the lone state machine.
 */
export function digestScopeOf({ given, isDigestEmpty }: Subtree, path = ''): number {
  if (given.digest === undefined) return 0
  if (isDigestEmpty === true) return hashOfText(`${path}=`) >>> 0
  let sum = path === '' && given[ORIGIN]?.parts !== undefined ? 0 : hashOfText(path)
  const parts = usedPartsOf(given).filter(([, part]) => part.given.digest !== undefined)
  for (const [name, part] of parts) sum += digestScopeOf(part, part.isAdopted ? path : `${path}${name}/`)
  // A combined digest lists the parts in the order of their declaration, in which correct members may differ.
  const names = parts.map(([name]) => name)
  if (!isInDefaultOrder(names)) sum += hashOfText(path + names.join())
  return sum >>> 0
}

/** The order that adds nothing to a scope: by name, and the library's part last, as `openCluster` declares it. */
function isInDefaultOrder(names: readonly string[]): boolean {
  const ordered = names
    .toSorted()
    .toSorted((one, other) => Number(one === LIBRARY_PART) - Number(other === LIBRARY_PART))
  return ordered.every((name, at) => name === names[at])
}
