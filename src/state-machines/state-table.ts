// Converts the state of `createStateMachine` to a table and back, without loss. The table has one row per object, and
// objects refer to each other by row number. This preserves shared references; otherwise a restored node would diverge
// at the next change to a shared object.
import { isWellFormed } from '../codec/plain-value.js'
import { isRaftError } from '../errors.js'
import type { Steps } from '../node/platform/steps.js'
import { refuse } from '../option-checks.js'
import { isBytes, isDate, isMap, isPlainObject, isSet, withArticle } from '../values.js'
import { isGuard } from './map-guard.js'
import type { MsgpackReader } from './msgpack-reader.js'
import { MsgpackWriter } from './msgpack-writer.js'

/** One object of a state. Its row in the table is an array of its kind and its contents. Row 0 is the state itself. */
export interface Row {
  readonly kind: Kind
  readonly contents: readonly unknown[]
}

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

/** A step of decoding ends after this many bytes. */
const STEP_BYTES = 64 * 1024
/** A longer row is decoded this many cells at a time. The number is even, so that a key stays with its value. */
const BATCH_CELLS = 2_048

/** Where a value is in the state. */
interface Position {
  /** The last segment of its path. */
  readonly segment: string
  /** Where the traversal first reached the value's holder; undefined if that is the state itself. */
  readonly outer: Position | undefined
}

/**
 * Encodes a state's table as MessagePack, without building the table. Returns the bytes in pieces, which share nothing
 * with the state.
 * @param name - what error messages call the state
 * @param saved - the earlier rows of the objects that may change between steps
 * @throws RaftError RAFT_INVALID_OPTION with the path of a value that a snapshot would lose
 */
export function* encodeTable(
  state: object,
  name: string,
  saved?: ReadonlyMap<object, Row>,
): Steps<readonly Uint8Array[]> {
  try {
    return yield* encodeRows(state, name, saved)
  } catch (error) {
    if (!isRaftError(error)) throw error
    // Recording positions is slow, so it waits until there is a problem. The second traversal throws with the path.
    return yield* encodeRows(state, name, saved, new Map())
  }
}

function* encodeRows(
  state: object,
  name: string,
  saved: ReadonlyMap<object, Row> | undefined,
  positions?: Map<object, Position>,
): Steps<readonly Uint8Array[]> {
  const rows = new MsgpackWriter()
  const rowNumbers = new Map<object, number>([[state, 0]])
  const fail = (position: Position | undefined, problem: string): never =>
    refuse(`${name}${pathOf(position)} ${problem}, which a snapshot would lose: use only ${SUPPORTED}`)

  const writeCell = (value: unknown, position: Position | undefined): void => {
    if (rows.tryValue(value)) return
    if (typeof value === 'function' || typeof value === 'symbol') fail(position, `is a ${typeof value}`)
    if (typeof value !== 'object' || value === null) return rows.value(primitiveCell(value))
    const rowNumber = rowNumbers.get(value) ?? rowNumbers.size
    if (rowNumber === rowNumbers.size) {
      rowNumbers.set(value, rowNumber)
      positions?.set(value, position as Position)
    }
    rows.array(2)
    rows.int(TAGS.object)
    rows.int(rowNumber)
  }

  // The map grows during the loop. Unlike recursion, this can't overflow the stack on a long chain of objects.
  for (const value of rowNumbers.keys()) {
    const outer = positions?.get(value)
    const row = saved?.get(value) ?? rowOf(value)
    if (typeof row === 'string') return fail(outer, row)
    const { kind, contents } = row
    rows.array(1 + contents.length)
    rows.int(KINDS.indexOf(kind))
    for (let at = 0; at < contents.length; at++) {
      if (isBinary(kind)) rows.value(contents[at])
      else writeCell(contents[at], positions && { segment: segmentOf(row, at), outer })
      if (rows.hasFilledPiece()) yield
    }
    if (rows.hasFilledPiece()) yield
  }
  const header = new MsgpackWriter()
  header.array(rowNumbers.size)
  return [...header.pieces(), ...rows.pieces()]
}

/** Returns an object's row, which shares only bytes with it; or else a description of what a snapshot would lose. */
export function rowOf(value: object): Row | string {
  const kind = kindOfObject(value)
  if (kind === null) return `is ${withArticle(classOf(value))}`
  return findLostProperty(value, kind) ?? { kind, contents: isBinary(kind) ? [value] : contentsOf(value, kind) }
}

/**
 * Rebuilds the top-level fields of a state from its encoded table, for `replaceFields`.
 * @param reader - positioned at the table, which must end its bytes
 * @param state - the target for any reference from the state to its own root; it isn't changed
 * @throws if the table is malformed
 */
export function* decodeTable(reader: MsgpackReader, state: object): Steps<Map<string, unknown>> {
  const fields = new Map<string, unknown>()
  const start = reader.offset
  // A row may refer to a later one, so all objects are created before any is filled.
  const objects: object[] = [state]
  yield* readRows(reader, (at, kind, cellCount) => {
    const isValue = kind === 'Date' || isBinary(kind)
    if (!isValue) reader.skip(cellCount)
    if (at === objects.length) objects.push(createObject(kind, isValue ? reader.values(cellCount)[0] : null))
  })
  const valueOf = (cell: unknown): unknown => {
    if (!Array.isArray(cell)) return cell
    const [tag, payload] = cell as [number, unknown]
    if (tag === TAGS.object) return objects[payload as number]
    if (tag === TAGS.bigint) return BigInt(payload as string)
    return tag === TAGS.illFormedString ? (JSON.parse(payload as string) as string) : undefined
  }
  reader.offset = start
  yield* readRows(reader, (at, kind, cellCount) => {
    if (isBinary(kind)) reader.skip(cellCount)
    else if (at === 0) fill(fields, 'Map', reader.values(cellCount).map(valueOf))
    else fill(objects[at] as object, kind, reader.values(cellCount).map(valueOf))
  })
  return fields
}

/** @param onCells - must move the reader past that many cells. Called at least once for each row */
function* readRows(reader: MsgpackReader, onCells: (at: number, kind: Kind, cellCount: number) => void): Steps<void> {
  const rowCount = reader.array()
  let stepStart = reader.offset
  for (let at = 0; at < rowCount; at++) {
    let left = reader.array() - 1
    const kind = KINDS[reader.uint(1)] as Kind
    do {
      onCells(at, kind, Math.min(left, BATCH_CELLS))
      left -= BATCH_CELLS
      if (reader.offset - stepStart < STEP_BYTES) continue
      stepStart = reader.offset
      yield
    } while (left > 0)
  }
  if (reader.offset !== reader.bytes.length) throw new TypeError('the table ends early or late')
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
    const key = Reflect.ownKeys(value).find((each) => !isGuard(value, each))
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
  // The Map's own `forEach` may be a guard.
  if (kind === 'Map') Map.prototype.forEach.call(value, (field, key) => contents.push(key, field))
  else for (const key of Object.keys(value)) contents.push(key, (value as Record<string, unknown>)[key])
  if (kind === 'KeyedArray') contents.push((value as unknown[]).length)
  return contents
}

/** Returns how a path names the cell at this position. Map keys are omitted, because they are user data (H110). */
function segmentOf({ kind, contents }: Row, at: number): string {
  return hasFields(kind) ? `.${contents[at - (at % 2)] as string}` : `[${kind === 'Array' ? at : '…'}]`
}

/** Returns a value's path in the state, for an error message. */
function pathOf(last: Position | undefined): string {
  let path = ''
  for (let position = last; position !== undefined; position = position.outer) path = position.segment + path
  return path
}

function createObject(kind: Kind, first: unknown): object {
  switch (kind) {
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
    // Only the last batch of a `KeyedArray` has a cell without a partner.
    if (contents.length % 2 === 1 && Array.isArray(target)) target.length = contents.at(-1) as number
  }
}

function setField(target: object, key: string, value: unknown): void {
  // Assigning to `__proto__` would replace the prototype.
  if (key in target) Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true })
  else (target as Record<string, unknown>)[key] = value
}
