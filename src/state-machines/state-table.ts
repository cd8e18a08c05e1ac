// Converts the state of `createStateMachine` to a plain value and back, without loss. The plain value is a table with
// one row per object, and objects refer to each other by row number. This preserves shared references; otherwise a
// restored node would diverge at the next change to a shared object.
import { isWellFormed } from '../codec/plain-value.js'
import { refuse } from '../option-checks.js'
import { isBytes, isDate, isMap, isPlainObject, isSet, withArticle } from '../values.js'

/** A flattened state, with one row per object: its kind, followed by its contents. Row 0 is the state itself. */
export type StateTable = readonly Row[]
type Row = readonly [kind: number, ...cells: unknown[]]

/**
 * A row's kind is an index into this list. Snapshots store it, so never reorder the list. A `KeyedArray` has holes or
 * named properties.
 */
const KINDS = ['Object', 'NullPrototype', 'Array', 'Map', 'Set', 'Date', 'Uint8Array', 'Buffer', 'KeyedArray'] as const
export type Kind = (typeof KINDS)[number]

/**
 * Tags for values that MessagePack can't represent directly. Such a value is stored as an array of a tag and a payload.
 */
const TAGS = { object: 0, undefined: 1, bigint: 2, illFormedString: 3 } as const

const SUPPORTED = 'primitives, plain objects, arrays, Map, Set, Date, Uint8Array and Buffer'

/** An object in the state, and where the traversal first reached it. */
interface Found {
  readonly value: object
  readonly parent: Found | null
  /** The object's position among its parent's contents. */
  readonly at: number
}

/**
 * Flattens a state. The table shares byte arrays with the state, so encode it before the state changes.
 * @param name - what error messages call the state
 * @throws RaftError RAFT_INVALID_OPTION with the path of a value that a snapshot would lose
 */
export function toTable(state: object, name: string): StateTable {
  const rows: Row[] = []
  forEachRow(state, name, (row) => rows.push(row))
  return rows
}

/** Like `toTable`, but passes on each row instead of holding them all. */
export function forEachRow(state: object, name: string, use: (row: Row) => void): void {
  const queue: Found[] = [{ value: state, parent: null, at: 0 }]
  const rowNumbers = new Map<object, number>([[state, 0]])
  const fail = (parent: Found | null, at: number, problem: string): never =>
    refuse(`${name}${pathOf(parent, at)} ${problem}, which a snapshot would lose: use only ${SUPPORTED}`)

  const cellOf = (value: unknown, parent: Found, at: number): unknown => {
    if (typeof value === 'function' || typeof value === 'symbol') return fail(parent, at, `is a ${typeof value}`)
    if (typeof value !== 'object' || value === null) return primitiveCell(value)
    if (!rowNumbers.has(value)) rowNumbers.set(value, queue.push({ value, parent, at }) - 1)
    return [TAGS.object, rowNumbers.get(value)]
  }

  // The queue grows during the loop. Unlike recursion, this can't overflow the stack on a long chain of objects.
  for (const found of queue) {
    const { value, parent, at } = found
    const kind = kindOfObject(value) ?? fail(parent, at, `is ${withArticle(classOf(value))}`)
    const problem = findLostProperty(value, kind)
    if (problem !== null) fail(parent, at, problem)
    const cells = isBinary(kind) ? [value] : contentsOf(value, kind).map((each, to) => cellOf(each, found, to))
    use([KINDS.indexOf(kind), ...cells])
  }
}

/**
 * Rebuilds the top-level fields of a state from what `toTable` returned, for `replaceFields`.
 * @param state - the target for any reference from the state to its own root; it isn't changed
 * @throws if `table` is malformed
 */
export function fromTable(table: StateTable, state: object): Map<string, unknown> {
  const objects = table.map((row, at) => (at === 0 ? state : createObject(row)))
  const fields = new Map<string, unknown>()
  const valueOf = (cell: unknown): unknown => {
    if (!Array.isArray(cell)) return cell
    const [tag, payload] = cell as [number, unknown]
    if (tag === TAGS.object) return objects[payload as number]
    if (tag === TAGS.bigint) return BigInt(payload as string)
    return tag === TAGS.illFormedString ? (JSON.parse(payload as string) as string) : undefined
  }
  table.forEach(([kind, ...cells], at) => {
    if (at === 0) fill(fields, 'Map', cells.map(valueOf))
    else fill(objects[at] as object, KINDS[kind] as Kind, cells.map(valueOf))
  })
  return fields
}

/** Replaces all fields of `state` with `fields`, keeping their order. */
export function replaceFields(state: object, fields: ReadonlyMap<string, unknown>): void {
  for (const key of Reflect.ownKeys(state)) Reflect.deleteProperty(state, key)
  for (const [key, value] of fields) setField(state, key, value)
}

function primitiveCell(value: unknown): unknown {
  if (value === undefined) return [TAGS.undefined]
  if (typeof value === 'bigint') return [TAGS.bigint, String(value)]
  // Store a string with a lone surrogate as JSON, which can escape it, because UTF-8 can't encode it.
  return typeof value === 'string' && !isWellFormed(value) ? [TAGS.illFormedString, JSON.stringify(value)] : value
}

/** Returns the kind of a supported object; null for any other class, including a subclass of a supported one. */
export function kindOfObject(value: object): Kind | null {
  if (isPlainObject(value)) return Object.getPrototypeOf(value) === null ? 'NullPrototype' : 'Object'
  const name = classOf(value)
  if (name === 'Array' && Array.isArray(value)) return isDense(value) ? name : 'KeyedArray'
  if (name === 'Buffer' && globalThis.Buffer?.isBuffer(value)) return name
  if ((name === 'Map' && isMap(value)) || (name === 'Set' && isSet(value))) return name
  return (name === 'Date' && isDate(value)) || (name === 'Uint8Array' && isBytes(value)) ? name : null
}

function isDense(array: readonly unknown[]): boolean {
  // An array's own keys are its indexes, then `length`, then any named properties.
  const keys = Reflect.ownKeys(array)
  return keys.length === array.length + 1 && keys.at(-1) === 'length'
}

function classOf(value: object): string {
  const name = (Object.getPrototypeOf(value) as { constructor?: { name?: unknown } }).constructor?.name
  if (name === 'Object') return 'object with inherited fields'
  return typeof name === 'string' && name !== '' ? name : 'class instance'
}

/** Describes a property of the object that a snapshot would lose; null if there is none. */
export function findLostProperty(value: object, kind: Kind): string | null {
  // Don't inspect byte arrays, because listing their keys would create a string per byte.
  if (isBinary(kind) || kind === 'Array') return null
  const keys = Reflect.ownKeys(value)
  if (!hasFields(kind)) return keys[0] === undefined ? null : `has the property '${String(keys[0])}'`
  for (const key of keys) {
    if (key === 'length' && kind === 'KeyedArray') continue
    if (typeof key === 'symbol') return 'has a symbol as a key'
    const field = Object.getOwnPropertyDescriptor(value, key)
    if (field?.enumerable !== true || !('value' in field)) return `has the accessor or hidden property '${key}'`
  }
  return null
}

function hasFields(kind: Kind | null): boolean {
  return kind === 'Object' || kind === 'NullPrototype' || kind === 'KeyedArray'
}

function isBinary(kind: Kind): boolean {
  return kind === 'Uint8Array' || kind === 'Buffer'
}

/**
 * Lists what an object holds. For a Map or an object with fields, keys and values alternate. A `KeyedArray` ends with
 * its length.
 */
export function contentsOf(value: object, kind: Kind): readonly unknown[] {
  if (kind === 'Date') return [(value as Date).getTime()]
  if (kind === 'Array' || kind === 'Set') return [...(value as Iterable<unknown>)]
  const contents: unknown[] = []
  for (const [key, field] of isMap(value) ? value : Object.entries(value)) contents.push(key, field)
  if (kind === 'KeyedArray') contents.push((value as unknown[]).length)
  return contents
}

/**
 * Returns a value's path in the state, for an error message. Map keys are omitted, because they are user data (H110).
 */
function pathOf(last: Found | null, lastAt: number): string {
  let path = ''
  for (let parent = last, at = lastAt; parent !== null; { parent, at } = parent) {
    const kind = kindOfObject(parent.value)
    if (hasFields(kind)) path = `.${Object.keys(parent.value)[Math.floor(at / 2)]}${path}`
    else path = `[${kind === 'Array' ? at : '…'}]${path}`
  }
  return path
}

function createObject([kind, first]: Row): object {
  switch (KINDS[kind]) {
    case 'Object':
      return {}
    case 'NullPrototype':
      return Object.create(null) as object
    case 'Array':
    case 'KeyedArray':
      return []
    case 'Map':
      return new Map()
    case 'Set':
      return new Set()
    case 'Date':
      return new Date(first as number)
    case 'Uint8Array':
      return first as Uint8Array
    case 'Buffer':
      return globalThis.Buffer.from(first as Uint8Array)
    default:
      throw new TypeError('unknown kind of row')
  }
}

export function fill(target: object, kind: Kind, contents: readonly unknown[]): void {
  if (kind === 'Array') for (const item of contents) (target as unknown[]).push(item)
  else if (isSet(target)) for (const item of contents) target.add(item)
  else if (isMap(target)) for (let at = 0; at < contents.length; at += 2) target.set(contents[at], contents[at + 1])
  else if (hasFields(kind)) {
    for (let at = 0; at + 1 < contents.length; at += 2) setField(target, contents[at] as string, contents[at + 1])
    if (Array.isArray(target)) target.length = contents.at(-1) as number
  }
}

function setField(target: object, key: string, value: unknown): void {
  // Assigning to `__proto__` would replace the prototype.
  if (key in target) Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true })
  else (target as Record<string, unknown>)[key] = value
}
