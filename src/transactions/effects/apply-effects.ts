// Applies the effects of `effects-format.ts`, to the state or to a draft of it. This is the only code of transactions
// that changes the state. It checks everything first, so effects apply completely or not at all.
import { isObject } from '../../base/values.js'
import { setField } from '../../node/application/plain-data.js'
import { CellReader, readPrimitive } from '../values/cell-reader.js'
import type { Cell } from '../values/cells.js'
import type { Splice } from '../views/list-overlay.js'
import { Shadows } from '../views/shadows.js'
import { type Leaf, SHAPES, type Shape, shapeOf } from '../views/tables.js'
import { checksumOf } from './checksum.js'
import type { Change, KeyedChange, ListChange, ParsedEffects, Targets } from './effects-format.js'
import { spliceArray } from './splice-array.js'
import { isWritable, thaw } from './writable.js'

/** Never gets a change, so it shows the state as it is. */
const NO_SHADOWS = new Shadows()

interface KeyedWriter {
  set(key: unknown, value: unknown): unknown
  delete(key: unknown): unknown
}

/**
 * Changes the state. Returns false, and changes nothing, if the effects don't fit it or their checksum differs.
 * @param parsed - the result of `JSON.parse` for the text of the effects. Its parts become parts of the state.
 */
export function applyEffects(state: object, parsed: unknown): boolean {
  const effects = parsed as ParsedEffects
  const { 0: checksum, 1: paths, 2: changes } = effects
  const targets = resolvePaths(state, paths)
  if (targets === null || checksumOf(changes, targets, NO_SHADOWS) !== checksum) return false
  // A leader that has restored a snapshot may change an object that is still frozen here.
  if (!isWritable(changes, targets)) return thaw(state) && applyEffects(state, parsed)
  writeChanges(effects, targets, null)
  return true
}

/** Makes the changes without a check: in the shadows if there are any, and otherwise in the objects themselves. */
export function writeChanges({ 2: changes, 3: rows }: ParsedEffects, targets: Targets, shadows: Shadows | null): void {
  const reader = new CellReader(rows, targets.objects)
  for (const change of changes) {
    const object = targets.objects[change[0]] as object
    const shape = targets.shapes[change[0]] as Shape
    if (shape === SHAPES.list) changeList(object, change as ListChange, reader, shadows)
    else if (shape === SHAPES.date || shape === SHAPES.bytes) changeLeaf(shadows?.editLeaf(object) ?? object, change)
    else changeKeyed(shadows?.editKeyed(object, shape) ?? writerOf(object, shape), change as KeyedChange, reader)
  }
}

/** Returns null if a path leads nowhere, or to an object of another shape. */
function resolvePaths(state: object, paths: readonly Cell[]): Targets | null {
  const objects = [state]
  const shapes: Shape[] = [SHAPES.fields]
  for (let at = 0; at < paths.length; at += 3) {
    const parent = paths[at] as number
    const child = childOf(objects[parent] as object, shapes[parent] as Shape, readPrimitive(paths[at + 1]))
    const shape = paths[at + 2] as Shape
    if (!isObject(child) || shapeOf(child) !== shape) return null
    objects.push(child)
    shapes.push(shape)
  }
  return { objects, shapes }
}

function childOf(parent: object, shape: Shape, key: unknown): unknown {
  // The Map's own `get` lets a concurrent snapshot save the record before it changes.
  if (shape === SHAPES.map) return (parent as Map<unknown, unknown>).get(key)
  return Object.hasOwn(parent, key as string) ? (parent as Record<string, unknown>)[key as string] : undefined
}

function changeKeyed(writer: KeyedWriter, { 1: entries, 2: deletedKeys }: KeyedChange, reader: CellReader): void {
  if (deletedKeys !== undefined) for (const key of deletedKeys) writer.delete(readPrimitive(key))
  for (let at = 0; at < entries.length; at += 2) writer.set(readPrimitive(entries[at]), reader.read(entries[at + 1]))
}

function changeList(array: object, change: ListChange, reader: CellReader, shadows: Shadows | null): void {
  const [, entries, spliceCells] = change
  const overlay = shadows?.editList(array)
  for (let at = 0; at < entries.length; at += 2) {
    const item = reader.read(entries[at + 1])
    if (overlay === undefined) Reflect.set(array, entries[at] as number, item)
    else overlay.set(entries[at] as number, item)
  }
  const splices = spliceCells.map(
    ([start, deleteCount, ...cells]): Splice => ({ start, deleteCount, items: cells.map((cell) => reader.read(cell)) }),
  )
  if (overlay === undefined) return spliceArray(array as unknown[], splices)
  // From the first to the last, the overlay's new pieces are appended instead of inserted.
  let shift = 0
  for (const { start, deleteCount, items } of splices) {
    overlay.splice({ start: start + shift, deleteCount, items })
    shift += items.length - deleteCount
  }
}

function changeLeaf(object: object, [, contents]: Change): void {
  const leaf = object as Leaf
  if (ArrayBuffer.isView(leaf)) leaf.set(Uint8Array.fromBase64(contents as string))
  else leaf.setTime((contents as number | null) ?? Number.NaN)
}

function writerOf(object: object, shape: Shape): KeyedWriter {
  if (shape === SHAPES.fields) return new FieldWriter(object as Record<string, unknown>)
  if (shape === SHAPES.map) return object as Map<unknown, unknown>
  const set = object as Set<unknown>
  return { set: (member) => set.add(member), delete: (member) => set.delete(member) }
}

class FieldWriter implements KeyedWriter {
  readonly #object: Record<string, unknown>

  constructor(object: Record<string, unknown>) {
    this.#object = object
  }

  set(key: unknown, value: unknown): void {
    if (Object.hasOwn(this.#object, key as string)) this.#object[key as string] = value
    else setField(this.#object, key as string, value)
  }

  delete(key: unknown): void {
    Reflect.deleteProperty(this.#object, key as string)
  }
}
