// Converts the state of `createStateMachine` to a table, without loss. The table has one row per object, and
// objects refer to each other by row number. This preserves shared references; otherwise a restored node would diverge
// at the next change to a shared object.
import { isRaftError } from '../base/errors.js'
import { classOf, isFakeDate, type Kind, kindOfObject, setField } from '../node/application/plain-data.js'
import type { Steps } from '../node/application/steps.js'
import { refuse } from '../base/option-checks.js'
import { isMap, isSet, withArticle, unguardedMethodsOf } from '../base/values.js'
import { isLongPlainArray } from './long-arrays.js'
import { isGuard } from './map-guard.js'
import { MsgpackWriter } from './msgpack-writer.js'
import { RowNumbers } from './row-numbers.js'

/** One object of a state. Its row in the table is an array of its kind and its contents. Row 0 is the state itself. */
export interface Row {
  readonly kind: Kind
  readonly contents: readonly unknown[]
}

/** A row's kind is an index into this list. Snapshots store it, so never reorder the list. */
export const KINDS: readonly Kind[] = [
  'Object',
  'NullPrototype',
  'Array',
  'Map',
  'Set',
  'Date',
  'Uint8Array',
  'Buffer',
  'KeyedArray',
]

/**
 * Tags for values that MessagePack can't represent directly. Such a value is stored as an array of a tag and a payload.
 */
export const TAGS = { object: 0, undefined: 1, bigint: 2, illFormedString: 3 } as const

const SUPPORTED = 'primitives, plain objects, arrays, Map, Set, Date, Uint8Array and Buffer'

/** Cells are written in groups by an ordinary function, whose loop V8 optimizes better than a generator's. */
const CELLS_PER_CALL = 16

/** Where a value is in the state. */
interface Position {
  /** The last segment of its path. */
  readonly segment: string
  /** Where the traversal first reached the value's holder; undefined if that is the state itself. */
  readonly outer: Position | undefined
}

/** How an error names a value. It omits the keys by default, because they may be user data, and it is logged (H110). */
export interface PathOptions {
  /** What the state itself is called. @defaultValue 'state' */
  readonly name?: string
  /** The top-level fields that the program declares, which are shown. @defaultValue none */
  readonly fields?: readonly string[]
  /** Whether all keys of objects are shown. @defaultValue false */
  readonly showsKeys?: boolean
}

export interface TableOptions extends PathOptions {
  /** What to store as row 0. @defaultValue the state's own row */
  readonly rootRow?: Row | undefined
}

/** Returns the earlier result of `rowOf` for an object that may change between steps. */
type SavedRowOf = (value: object) => Row | string | undefined

/**
 * Encodes a state's table as MessagePack, without building the table. Returns the bytes in pieces, which share nothing
 * with the state.
 * @throws RaftError RAFT_INVALID_OPTION with the path of a value that a snapshot would lose
 */
export function* encodeTable(
  state: object,
  pathOptions: TableOptions = {},
  savedRowOf?: SavedRowOf,
): Steps<readonly Uint8Array[]> {
  try {
    return yield* encodeRows(state, pathOptions, savedRowOf)
  } catch (error) {
    if (!isRaftError(error)) throw error
    // Recording positions is slow, so it waits until there is a problem. The second traversal throws with the path.
    return yield* encodeRows(state, pathOptions, savedRowOf, [undefined])
  }
}

/** @param positions - where the traversal first reached each object, by row number; only for the second traversal */
function* encodeRows(
  state: object,
  pathOptions: TableOptions,
  savedRowOf: SavedRowOf | undefined,
  positions?: (Position | undefined)[],
): Steps<readonly Uint8Array[]> {
  const { name = 'state', showsKeys = false, rootRow } = pathOptions
  const rows = new MsgpackWriter()
  const rowNumbers = new RowNumbers()
  rowNumbers.of(state)
  const fail = (position: Position | undefined, problem: string): never =>
    refuse(`${name}${pathOf(position)} ${problem}, which a snapshot would lose: use only ${SUPPORTED}`)

  const writeCell = (value: unknown, position: Position | undefined): void => {
    if (rows.tryValue(value)) return
    if (typeof value === 'function' || typeof value === 'symbol') fail(position, `is a ${typeof value}`)
    if (typeof value !== 'object' || value === null) return rows.value(primitiveCell(value))
    const rowNumber = rowNumbers.of(value)
    if (rowNumber === positions?.length) positions.push(position)
    rows.array(2)
    rows.int(TAGS.object)
    rows.int(rowNumber)
  }

  const positionOf = (row: Row, at: number, outer: Position | undefined): Position => {
    // The declared fields are those of the state itself.
    return { segment: segmentOf(row, at, outer === undefined ? pathOptions : { showsKeys }), outer }
  }

  const writeCells = (row: Row, first: number, outer: Position | undefined): void => {
    const { kind, contents } = row
    if (isBinary(kind)) return rows.binary(contents[0] as Uint8Array)
    const last = Math.min(first + CELLS_PER_CALL, contents.length) - 1
    for (let at = first; at <= last; at++) writeCell(contents[at], positions && positionOf(row, at, outer))
  }

  // The list grows during the loop. Unlike recursion, this can't overflow the stack on a long chain of objects.
  for (let rowNumber = 0; rowNumber < rowNumbers.objects.length; rowNumber++) {
    const value = rowNumbers.objects[rowNumber] as object
    const outer = positions?.[rowNumber]
    const row = (rowNumber === 0 ? rootRow : undefined) ?? savedRowOf?.(value) ?? rowOf(value, showsKeys)
    if (typeof row === 'string') return fail(outer, row)
    rows.array(1 + row.contents.length)
    rows.int(KINDS.indexOf(row.kind))
    // Even an empty row may end a step.
    for (let first = 0; first <= row.contents.length; first += CELLS_PER_CALL) {
      writeCells(row, first, outer)
      if (rows.hasFilledPiece()) yield
    }
  }
  const header = new MsgpackWriter()
  header.array(rowNumbers.objects.length)
  return [...header.pieces(), ...rows.pieces()]
}

/** Returns an object's row, which shares only bytes with it; or else a description of what a snapshot would lose. */
export function rowOf(value: object, showsKey = false): Row | string {
  const kind = isLongPlainArray(value) ? 'Array' : kindOfObject(value)
  if (kind === null) return `is ${withArticle(classOf(value))}`
  const problem = findLostProperty(value, kind, showsKey)
  return problem ?? { kind, contents: isBinary(kind) ? [value] : contentsOf(value, kind) }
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
  return typeof value === 'string' && !value.isWellFormed() ? [TAGS.illFormedString, JSON.stringify(value)] : value
}

/** Describes a property of the object that a snapshot would lose; null if there is none. */
export function findLostProperty(value: object, kind: Kind, showsKey = false): string | null {
  // Don't inspect byte arrays, because listing their keys would create a string per byte.
  if (isBinary(kind) || kind === 'Array') return null
  if (!hasFields(kind)) {
    // Fake timers give each date a hidden `constructor`.
    const ignoredKey = kind === 'Date' && isFakeDate(value) ? 'constructor' : null
    const key = Reflect.ownKeys(value).find((each) => each !== ignoredKey && !isGuard(value, each))
    if (key === undefined) return null
    return showsKey ? `has the property '${String(key)}'` : 'has an added property'
  }
  // V8 caches the names of an object's shape, but not the result of `Reflect.ownKeys`.
  for (const key of Object.getOwnPropertyNames(value)) {
    if (key === 'length' && kind === 'KeyedArray') continue
    const field = Object.getOwnPropertyDescriptor(value, key)
    if (field?.enumerable === true && 'value' in field) continue
    return showsKey ? `has the accessor or hidden property '${key}'` : 'has an accessor or hidden property'
  }
  return Object.getOwnPropertySymbols(value).length > 0 ? 'has a symbol as a key' : null
}

function hasFields(kind: Kind | null): boolean {
  return kind === 'Object' || kind === 'NullPrototype' || kind === 'KeyedArray'
}

export function isBinary(kind: Kind): boolean {
  return kind === 'Uint8Array' || kind === 'Buffer'
}

/**
 * Lists what an object holds. For a Map or an object with fields, keys and values alternate. A `KeyedArray` ends with
 * its length.
 */
export function contentsOf(value: object, kind: Kind): readonly unknown[] {
  if (kind === 'Date') return [(value as Date).getTime()]
  if (kind === 'Array' || kind === 'Set') return [...(value as Iterable<unknown>)]
  if (kind === 'Map') return entriesOf(value as Map<unknown, unknown>)
  const contents: unknown[] = []
  for (const key of Object.keys(value)) contents.push(key, (value as Record<string, unknown>)[key])
  if (kind === 'KeyedArray') contents.push((value as unknown[]).length)
  return contents
}

/** A concurrent snapshot copies a large Map in one go, and an array that grows would take several times as long. */
function entriesOf(map: Map<unknown, unknown>): readonly unknown[] {
  const contents = new Array<unknown>(2 * map.size)
  let at = 0
  unguardedMethodsOf(map).forEach.call(map, (field, key) => {
    contents[at++] = key
    contents[at++] = field
  })
  return contents
}

/** Returns how a path names the cell at this position. The key of a Map, which may be any value, is never shown. */
function segmentOf({ kind, contents }: Row, at: number, pathOptions: PathOptions): string {
  if (kind === 'Array') return `[${at}]`
  const key = contents[at - (at % 2)] as string
  return hasFields(kind) ? segmentOfField(key, pathOptions) : '[…]'
}

/** Returns how a path names a field. */
export function segmentOfField(field: string, { fields = [], showsKeys = false }: PathOptions): string {
  return showsKeys || fields.includes(field) ? `.${field}` : '[…]'
}

/** Returns a value's path in the state, for an error message. */
function pathOf(last: Position | undefined): string {
  let path = ''
  for (let position = last; position !== undefined; position = position.outer) path = position.segment + path
  return path
}

export function fill(target: object, kind: Kind, contents: readonly unknown[]): void {
  if (kind === 'Array') for (const item of contents) (target as unknown[]).push(item)
  else if (kind === 'Date') (target as Date).setTime(contents[0] as number)
  else if (hasFields(kind)) fillFields(target, contents)
  else if (isSet(target)) for (const item of contents) target.add(item)
  else if (isMap(target)) for (let at = 0; at < contents.length; at += 2) target.set(contents[at], contents[at + 1])
}

function fillFields(target: object, contents: readonly unknown[]): void {
  for (let at = 0; at + 1 < contents.length; at += 2) setField(target, contents[at] as string, contents[at + 1])
  // Only the last batch of a `KeyedArray` has a cell without a partner.
  if (contents.length % 2 === 1 && Array.isArray(target)) target.length = contents.at(-1) as number
}
