// One way to read each of the state's containers, whether directly or through an overlay of changes. Nothing here
// changes a container.
import { unguardedMethodsOf } from '../../base/values.js'
import { kindOfObject } from '../../node/application/plain-data.js'
import { HOLE } from '../values/storable.js'

/** What an object of the state is, as far as changing it goes. Effects store these numbers. */
export const SHAPES = { fields: 0, map: 1, set: 2, list: 3, date: 4, bytes: 5 } as const
export type Shape = (typeof SHAPES)[keyof typeof SHAPES]

/** An object that holds no other values. */
export type Leaf = Date | Uint8Array

/** A plain object, a Map, or a Set, in which the value of each member is `true`. */
export interface KeyedTable {
  /** Takes constant time, except for a plain object. */
  readonly size: number
  has(key: unknown): boolean
  get(key: unknown): unknown
  cursor(): Cursor
}

/** Steps through the entries of a table. Unlike an iterator, it allocates nothing for an entry. */
export interface Cursor {
  readonly key: unknown
  readonly value: unknown
  /** Moves to the next entry, at first to the first one. Returns false at the end. */
  advance(): boolean
}

/** An array. */
export interface ListTable {
  readonly length: number
  /** Returns `HOLE` where there is no item. */
  get(index: number): unknown
}

/** Returns null for an object that isn't plain data. */
export function shapeOf(object: object): Shape | null {
  // `kindOfObject` would list the keys of an array.
  if (Array.isArray(object)) return SHAPES.list
  const prototype: unknown = Object.getPrototypeOf(object)
  if (prototype === Object.prototype) return SHAPES.fields
  if (prototype === Map.prototype) return SHAPES.map
  const kind = kindOfObject(object)
  if (kind === 'Object' || kind === 'NullPrototype') return SHAPES.fields
  if (kind === 'Map') return SHAPES.map
  if (kind === 'Set') return SHAPES.set
  if (kind === 'Date') return SHAPES.date
  return kind === null ? null : SHAPES.bytes
}

/** Reads a plain object, a Map or a Set as it is. */
export function keyedTableOf(object: object, shape: Shape): KeyedTable {
  if (shape === SHAPES.fields) return new FieldTable(object as Record<string, unknown>)
  return shape === SHAPES.map ? new MapTable(object as Map<unknown, unknown>) : new SetTable(object as Set<unknown>)
}

/** Reads an array as it is. */
export class ArrayTable implements ListTable {
  readonly #array: readonly unknown[]

  constructor(array: object) {
    this.#array = array as unknown[]
  }

  get length(): number {
    return this.#array.length
  }

  get(index: number): unknown {
    const item = this.#array[index]
    return item !== undefined || index in this.#array ? item : HOLE
  }
}

class FieldTable implements KeyedTable {
  readonly #object: Record<string, unknown>

  constructor(object: Record<string, unknown>) {
    this.#object = object
  }

  get size(): number {
    return Object.keys(this.#object).length
  }

  has(key: unknown): boolean {
    return Object.hasOwn(this.#object, key as string)
  }

  get(key: unknown): unknown {
    return this.has(key) ? this.#object[key as string] : undefined
  }

  cursor(): Cursor {
    return new LookupCursor(Object.keys(this.#object).values(), this)
  }
}

/** Reads past the guard of a concurrent snapshot: a draft changes nothing, and a timeout may stop it inside the guard. */
class MapTable implements KeyedTable {
  readonly #map: Map<unknown, unknown>

  constructor(map: Map<unknown, unknown>) {
    this.#map = map
  }

  get size(): number {
    return this.#map.size
  }

  has(key: unknown): boolean {
    return this.#map.has(key)
  }

  get(key: unknown): unknown {
    return unguardedMethodsOf(this.#map).get.call(this.#map, key)
  }

  cursor(): Cursor {
    return new MapCursor(this.#map)
  }
}

class SetTable implements KeyedTable {
  readonly #set: Set<unknown>

  constructor(set: Set<unknown>) {
    this.#set = set
  }

  get size(): number {
    return this.#set.size
  }

  has(key: unknown): boolean {
    return this.#set.has(key)
  }

  get(key: unknown): unknown {
    return this.#set.has(key) ? true : undefined
  }

  cursor(): Cursor {
    return new LookupCursor(this.#set.keys(), this)
  }
}

/** Looks a value up only if it is read. */
export class LookupCursor implements Cursor {
  key: unknown
  readonly #keys: Iterator<unknown>
  readonly #table: KeyedTable

  constructor(keys: Iterator<unknown>, table: KeyedTable) {
    this.#keys = keys
    this.#table = table
  }

  get value(): unknown {
    return this.#table.get(this.key)
  }

  advance(): boolean {
    const { done, value } = this.#keys.next()
    this.key = value
    return done !== true
  }
}

/** In a large Map, a lookup for each key would take many times as long, because it misses the processor's cache. */
export class MapCursor implements Cursor {
  key: unknown
  value: unknown
  readonly #keys: MapIterator<unknown>
  readonly #values: MapIterator<unknown>

  constructor(map: Map<unknown, unknown>) {
    const methods = unguardedMethodsOf(map)
    this.#keys = methods.keys.call(map)
    this.#values = methods.values.call(map)
  }

  advance(): boolean {
    const { done, value } = this.#keys.next()
    this.key = value
    this.value = this.#values.next().value
    return done !== true
  }
}
