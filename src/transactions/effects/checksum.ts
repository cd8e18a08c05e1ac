// The checksum of what a transaction's effects replace, like the before image of a row in MySQL's binary log. A member
// whose state differs there from the leader's notices it before it changes anything. The log stores the checksum, so
// its definition never changes.
//
// For each change in order, it covers:
//   - of a plain object, Map or Set: the old value of each deleted key, and then of each set key, or its absence;
//   - of an array: its length, each replaced item, and then each deleted item;
//   - of a Date or bytes: the old contents.
// An old value that is an object is followed breadth-first, through its first 64 entries and items in all. So a record
// is covered when it is deleted, or replaced by a changed copy. `Hash` defines the words that stand for each value.
import { isObject } from '../../base/values.js'
import { readPrimitive } from '../values/cell-reader.js'
import { HOLE } from '../values/storable.js'
import type { Shadows } from '../views/shadows.js'
import { type KeyedTable, SHAPES, type Shape, shapeOf } from '../views/tables.js'
import type { Change, KeyedChange, ListChange, Targets } from './effects-format.js'
import { Hash } from './hash.js'

/** How many entries and items of one replaced object are covered, at all depths together. */
export const MAX_NESTED_VALUES = 64

/** Returns the checksum, as a 32-bit unsigned integer, of the state that `shadows` shows. */
export function checksumOf(changes: readonly Change[], { objects, shapes }: Targets, shadows: Shadows): number {
  const checksum = new Checksum(shadows)
  for (const change of changes) {
    const object = objects[change[0]] as object
    const shape = shapes[change[0]] as Shape
    if (shape === SHAPES.list) checksum.addListChange(object, change as ListChange)
    else if (shape === SHAPES.date || shape === SHAPES.bytes) checksum.addValue(object)
    else checksum.addKeyedChange(shadows.keyed(object, shape), change as KeyedChange)
  }
  return checksum.hash.value
}

class Checksum {
  readonly hash = new Hash()
  readonly #shadows: Shadows

  constructor(shadows: Shadows) {
    this.#shadows = shadows
  }

  addKeyedChange(table: KeyedTable, change: KeyedChange): void {
    const { 1: entries, 2: deletedKeys } = change
    if (deletedKeys !== undefined) for (const key of deletedKeys) this.#addValueAt(table, readPrimitive(key))
    for (let at = 0; at < entries.length; at += 2) this.#addValueAt(table, readPrimitive(entries[at]))
  }

  addListChange(array: object, [, entries, splices]: ListChange): void {
    const list = this.#shadows.list(array)
    this.hash.addWord(list.length)
    for (let at = 0; at < entries.length; at += 2) this.addValue(list.get(entries[at] as number))
    for (const [start, deleteCount] of splices) {
      for (let index = start; index < start + deleteCount; index++) this.addValue(list.get(index))
    }
  }

  addValue(value: unknown): void {
    if (!isObject(value)) return this.hash.addPrimitive(value)
    // The queue grows during the loop.
    const queue: unknown[] = [value]
    for (const next of queue) {
      if (isObject(next)) this.#addObject(next, queue)
      else this.hash.addPrimitive(next)
    }
  }

  #addValueAt(table: KeyedTable, key: unknown): void {
    const value = table.get(key)
    this.addValue(value !== undefined || table.has(key) ? value : HOLE)
  }

  /** Adds the shape, and then a leaf's contents, or else the size and the keys of the values that join the queue. */
  #addObject(object: object, queue: unknown[]): void {
    const { hash } = this
    const shape = shapeOf(object)
    hash.addShape(shape)
    if (shape === null) return
    if (shape === SHAPES.date || shape === SHAPES.bytes) return hash.addLeaf(this.#shadows.leaf(object))
    if (shape === SHAPES.list) {
      const list = this.#shadows.list(object)
      hash.addWord(list.length)
      for (let at = 0; at < list.length && queue.length <= MAX_NESTED_VALUES; at++) queue.push(list.get(at))
      return
    }
    const table = this.#shadows.keyed(object, shape)
    // A plain object's size is left out, because it would take a second list of its keys.
    if (shape !== SHAPES.fields) hash.addWord(table.size)
    if (queue.length > MAX_NESTED_VALUES) return
    const cursor = table.cursor()
    while (queue.length <= MAX_NESTED_VALUES && cursor.advance()) {
      hash.addPrimitive(cursor.key)
      queue.push(cursor.value)
    }
  }
}
