// Estimates whether a transaction makes the state larger, which decides whether nearly full disks refuse it. It compares
// what the transaction stores with what it drops, so that `list = list.filter(…)` counts as a deletion.
import { isObject } from '../../base/values.js'
import type { Handle } from '../views/handle.js'
import type { KeyedOverlay } from '../views/keyed-overlay.js'
import type { ListOverlay } from '../views/list-overlay.js'
import type { Scope } from '../views/scope.js'
import type { Shadows } from '../views/shadows.js'
import { SHAPES, shapeOf } from '../views/tables.js'

/** The size of any value, beside its characters, bytes or contents. */
const VALUE_SIZE = 8

/** It takes time in proportion to the effects, however much they drop. */
export function addsData(scope: Scope, changed: readonly Handle[]): boolean {
  const stored: unknown[] = []
  const dropped: unknown[] = []
  for (const { overlay, shape } of changed) {
    if (shape === SHAPES.list) collectItems(overlay as ListOverlay, stored, dropped)
    else if (overlay !== null) collectEntries(overlay as KeyedOverlay, stored, dropped)
  }
  if (!stored.some(isObject) && !dropped.some(isObject)) return sizeOfPrimitives(stored) > sizeOfPrimitives(dropped)
  // An object of the state that is stored again has only moved, so its contents count on neither side.
  const counted = new Set<object>()
  const isView = (object: object): boolean => {
    const base = scope.handleOf(object)?.base
    if (base !== undefined) counted.add(base)
    return base !== undefined
  }
  const storedSize = sizeOf(stored, Number.POSITIVE_INFINITY, scope.shadows, counted, isView)
  return storedSize > 0 && sizeOf(dropped, storedSize, scope.shadows, counted, null) < storedSize
}

function collectEntries(
  { below, deleted, replaced, added }: KeyedOverlay,
  stored: unknown[],
  dropped: unknown[],
): void {
  if (deleted !== null) for (const key of deleted) dropped.push(key, below.get(key))
  if (added !== null) for (const [key, value] of added) stored.push(key, value)
  if (replaced === null) return
  for (const [key, value] of replaced) {
    stored.push(value)
    dropped.push(below.get(key))
  }
}

function collectItems(overlay: ListOverlay, stored: unknown[], dropped: unknown[]): void {
  const { patches, splices } = overlay.changes()
  for (const [index, item] of patches) {
    stored.push(item)
    dropped.push(overlay.below.get(index))
  }
  for (const { start, deleteCount, items } of splices) {
    for (const item of items) stored.push(item)
    for (let at = start; at < start + deleteCount; at++) dropped.push(overlay.below.get(at))
  }
}

function ownSizeOf(value: unknown): number {
  return typeof value === 'string' ? VALUE_SIZE + value.length : VALUE_SIZE
}

function sizeOfPrimitives(values: readonly unknown[]): number {
  let size = 0
  for (const value of values) size += ownSizeOf(value)
  return size
}

/** Returns the size of the values and their contents, which it appends to the list. It stops once that is `enough`. */
function sizeOf(
  values: unknown[],
  enough: number,
  shadows: Shadows,
  counted: Set<object>,
  isView: ((object: object) => boolean) | null,
): number {
  const maxCount = enough / VALUE_SIZE
  let size = 0
  // The list grows during the loop.
  for (const value of values) {
    size += ownSizeOf(value)
    if (size >= enough) break
    if (!isObject(value) || counted.has(value) || isView?.(value) === true) continue
    counted.add(value)
    size += appendContents(value, values, maxCount, shadows)
  }
  return size
}

/** Appends an object's keys and values until the list has `maxCount`. Returns the length of a byte array, or else 0. */
function appendContents(object: object, values: unknown[], maxCount: number, shadows: Shadows): number {
  const shape = shapeOf(object)
  if (shape === SHAPES.bytes) return (object as Uint8Array).length
  if (shape === SHAPES.list) {
    const list = shadows.list(object)
    for (let at = 0; at < list.length && values.length < maxCount; at++) values.push(list.get(at))
  } else if (shape !== null && shape !== SHAPES.date) {
    const cursor = shadows.keyed(object, shape).cursor()
    while (values.length < maxCount && cursor.advance()) values.push(cursor.key, cursor.value)
  }
  return 0
}
