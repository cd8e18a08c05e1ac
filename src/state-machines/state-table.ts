// Converts the state of `createStateMachine` to a table and back, without loss. The table has one row per object, and
// objects refer to each other by row number. This preserves shared references; otherwise a restored node would diverge
// at the next change to a shared object.
import { isWellFormed } from '../codec/plain-value.js'
import { refuse } from '../option-checks.js'
import { isBytes, isDate, isMap, isPlainObject, isSet, withArticle } from '../values.js'
import { MsgpackWriter } from './msgpack-writer.js'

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

/** Where a value is in the state: at this position among the contents of `holder`. */
interface Position {
  readonly holder: object
  readonly at: number
  /** Where the traversal first reached `holder`; undefined for the state itself. */
  readonly outer: Position | undefined
}

/**
 * Encodes a state's table as MessagePack, without building the table. Returns the bytes in pieces, which share nothing
 * with the state.
 * @param name - what error messages call the state
 * @param positions - only for the second traversal, which finds the path of a problem
 * @throws RaftError RAFT_INVALID_OPTION with the path of a value that a snapshot would lose
 */
export function encodeTable(state: object, name: string, positions?: Map<object, Position>): readonly Uint8Array[] {
  const rows = new MsgpackWriter()
  const rowNumbers = new Map<object, number>([[state, 0]])
  const positionIn = (holder: object, at: number): Position => ({ holder, at, outer: positions?.get(holder) })
  const fail = (position: Position | undefined, problem: string): never => {
    // Recording positions is slow, so it waits until there is a problem. The second traversal throws.
    if (positions === undefined) encodeTable(state, name, new Map())
    return refuse(`${name}${pathOf(position)} ${problem}, which a snapshot would lose: use only ${SUPPORTED}`)
  }

  const writeCell = (value: unknown, holder: object, at: number): void => {
    if (rows.tryValue(value)) return
    if (typeof value === 'function' || typeof value === 'symbol') fail(positionIn(holder, at), `is a ${typeof value}`)
    if (typeof value !== 'object' || value === null) return rows.value(primitiveCell(value))
    const rowNumber = rowNumbers.get(value) ?? rowNumbers.size
    if (rowNumber === rowNumbers.size) {
      rowNumbers.set(value, rowNumber)
      positions?.set(value, positionIn(holder, at))
    }
    rows.array(2)
    rows.int(TAGS.object)
    rows.int(rowNumber)
  }

  // The map grows during the loop. Unlike recursion, this can't overflow the stack on a long chain of objects.
  for (const value of rowNumbers.keys()) {
    const kind = kindOfObject(value) ?? fail(positions?.get(value), `is ${withArticle(classOf(value))}`)
    const problem = findLostProperty(value, kind)
    if (problem !== null) fail(positions?.get(value), problem)
    const contents = isBinary(kind) ? [value] : contentsOf(value, kind)
    rows.array(1 + contents.length)
    rows.int(KINDS.indexOf(kind))
    if (isBinary(kind)) rows.value(value)
    else for (let at = 0; at < contents.length; at++) writeCell(contents[at], value, at)
  }
  const header = new MsgpackWriter()
  header.array(rowNumbers.size)
  return [...header.pieces(), ...rows.pieces()]
}

/**
 * Rebuilds the top-level fields of a state from its table, for `replaceFields`.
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
  // Each lookup of a prototype is slow, so the most common ones are compared first.
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return 'Object'
  if (prototype === null) return 'NullPrototype'
  const isLocalArray = prototype === Array.prototype
  if (!isLocalArray && isPlainObject(value)) return 'Object'
  const name = isLocalArray ? 'Array' : classOf(value)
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
  if (!hasFields(kind)) {
    const [key] = Reflect.ownKeys(value)
    return key === undefined ? null : `has the property '${String(key)}'`
  }
  // V8 caches the names of an object's shape, but not the result of `Reflect.ownKeys`.
  for (const key of Object.getOwnPropertyNames(value)) {
    if (key === 'length' && kind === 'KeyedArray') continue
    const field = Object.getOwnPropertyDescriptor(value, key)
    if (field?.enumerable !== true || !('value' in field)) return `has the accessor or hidden property '${key}'`
  }
  return Object.getOwnPropertySymbols(value).length > 0 ? 'has a symbol as a key' : null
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
  if (kind === 'Map') (value as Map<unknown, unknown>).forEach((field, key) => contents.push(key, field))
  else for (const key of Object.keys(value)) contents.push(key, (value as Record<string, unknown>)[key])
  if (kind === 'KeyedArray') contents.push((value as unknown[]).length)
  return contents
}

/**
 * Returns a value's path in the state, for an error message. Map keys are omitted, because they are user data (H110).
 */
function pathOf(last: Position | undefined): string {
  let path = ''
  for (let position = last; position !== undefined; position = position.outer) {
    const { holder, at } = position
    const kind = kindOfObject(holder)
    if (hasFields(kind)) path = `.${Object.keys(holder)[Math.floor(at / 2)]}${path}`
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
