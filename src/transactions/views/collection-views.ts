// The views of Maps and Sets. They are real instances, because lodash's `cloneDeep` silently empties a proxy of one.
// The only real entry of each is a function, so that `structuredClone` throws instead of returning an empty collection.
import { isObject } from '../../base/values.js'
import { checkKey } from '../values/storable.js'
import { HANDLE, type Handle, INSPECT, WRITE_VISITS } from './handle.js'
import { type KeyedOverlay, OverlayCursor } from './keyed-overlay.js'

type Entry = [unknown, unknown]

/** Each new iterator passes the deleted keys again, so a loop that keeps deleting the first key takes quadratic time. */
const SKIPS_PER_VISIT = 4

export function createMapView(handle: Handle): object {
  return new MapView(handle)
}

export function createSetView(handle: Handle): object {
  return new SetView(handle)
}

/** `structuredClone` prints this function in its error. */
function useCopyValueInsteadOfStructuredClone(): void {}

class MapView extends Map<unknown, unknown> {
  readonly #handle: Handle

  constructor(handle: Handle) {
    super()
    super.set(useCopyValueInsteadOfStructuredClone, true)
    this.#handle = handle
    // An added property would be lost.
    Object.preventExtensions(this)
  }

  get [HANDLE](): Handle {
    return this.#handle
  }

  override get size(): number {
    return this.#handle.keyed().size
  }

  override has(key: unknown): boolean {
    return tableFor(this.#handle, key).has(key)
  }

  override get(key: unknown): unknown {
    return tableFor(this.#handle, key).get(key, this.#handle)
  }

  override set(key: unknown, value: unknown): this {
    checkKey(key)
    this.#handle.keyed(WRITE_VISITS).set(key, value)
    return this
  }

  override getOrInsert(key: unknown, value: unknown): unknown {
    if (!this.has(key)) this.set(key, value)
    return this.get(key)
  }

  override getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown): unknown {
    if (!this.has(key)) this.set(key, compute(key === 0 ? 0 : key))
    return this.get(key)
  }

  override delete(key: unknown): boolean {
    return tableFor(this.#handle, key, WRITE_VISITS).delete(key)
  }

  override clear(): void {
    for (const key of this.keys()) this.delete(key)
  }

  override keys(): MapIterator<unknown> {
    return new ViewIterator(this.#handle, keyOf)
  }

  override values(): MapIterator<unknown> {
    return new ViewIterator(this.#handle, valueOf)
  }

  override entries(): MapIterator<Entry> {
    return new ViewIterator(this.#handle, entryOf)
  }

  override [Symbol.iterator](): MapIterator<Entry> {
    return this.entries()
  }

  override forEach(visit: (value: unknown, key: unknown, map: this) => void, thisArg?: unknown): void {
    for (const [key, value] of this.entries()) visit.call(thisArg, value, key, this)
  }

  [INSPECT](): Map<unknown, unknown> {
    return new Map(this)
  }
}

class SetView extends Set<unknown> {
  readonly #handle: Handle

  constructor(handle: Handle) {
    super()
    super.add(useCopyValueInsteadOfStructuredClone)
    this.#handle = handle
    Object.preventExtensions(this)
  }

  get [HANDLE](): Handle {
    return this.#handle
  }

  override get size(): number {
    return this.#handle.keyed().size
  }

  override has(member: unknown): boolean {
    return tableFor(this.#handle, member).has(member)
  }

  override add(member: unknown): this {
    checkKey(member)
    const members = this.#handle.keyed(WRITE_VISITS)
    if (!members.has(member)) members.set(member, true)
    return this
  }

  override delete(member: unknown): boolean {
    return tableFor(this.#handle, member, WRITE_VISITS).delete(member)
  }

  override clear(): void {
    for (const member of this.keys()) this.delete(member)
  }

  override keys(): SetIterator<unknown> {
    return new ViewIterator(this.#handle, keyOf)
  }

  override values(): SetIterator<unknown> {
    return this.keys()
  }

  override entries(): SetIterator<Entry> {
    return new ViewIterator(this.#handle, ({ key }): Entry => [key, key])
  }

  override [Symbol.iterator](): SetIterator<unknown> {
    return this.keys()
  }

  override forEach(visit: (value: unknown, key: unknown, set: this) => void, thisArg?: unknown): void {
    for (const member of this.keys()) visit.call(thisArg, member, member, this)
  }

  [INSPECT](): Set<unknown> {
    return new Set(this)
  }
}

completeView(MapView.prototype, Map)
completeView(SetView.prototype, Set)

/**
 * Makes a view's class pass for the built-in one. The methods that it doesn't override, such as `union`, would read
 * the real entry. They only read, so they get a copy.
 */
function completeView(prototype: object, BuiltIn: new (items: never) => object): void {
  for (const name of Object.getOwnPropertyNames(BuiltIn.prototype)) {
    if (Object.hasOwn(prototype, name)) continue
    const method = Reflect.get(BuiltIn.prototype, name) as (...args: unknown[]) => unknown
    const value = function (this: never, ...args: unknown[]): unknown {
      return method.apply(new BuiltIn(this), args)
    }
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true })
  }
  // Libraries make a copy with `new value.constructor()`.
  Object.defineProperty(prototype, 'constructor', { value: BuiltIn })
}

/** Returns the contents for a lookup. `apply` may have used an object as a key, which must not seem to be absent. */
function tableFor(handle: Handle, key: unknown, visitCount = 1): KeyedOverlay {
  const table = handle.keyed(visitCount)
  if (isObject(key) && table.has(handle.scope.handleOf(key)?.base ?? key)) checkKey(key)
  return table
}

function keyOf(cursor: OverlayCursor): unknown {
  return cursor.key
}

function valueOf(cursor: OverlayCursor, handle: Handle): unknown {
  return cursor.read(handle)
}

function entryOf(cursor: OverlayCursor, handle: Handle): Entry {
  return [cursor.key, cursor.read(handle)]
}

/** Like a Map's own iterator, it has the iterator helpers, and no `return`: it continues after a loop has left it. */
class ViewIterator<Item> extends Iterator<Item, undefined> {
  readonly #handle: Handle
  readonly #cursor: OverlayCursor
  readonly #itemOf: (cursor: OverlayCursor, handle: Handle) => Item

  constructor(handle: Handle, itemOf: (cursor: OverlayCursor, handle: Handle) => Item) {
    super()
    this.#handle = handle
    this.#cursor = new OverlayCursor(handle.keyed())
    this.#itemOf = itemOf
  }

  next(): IteratorResult<Item, undefined> {
    const hasEntry = this.#cursor.advance()
    this.#handle.scope.visit(1 + Math.floor(this.#cursor.skippedCount / SKIPS_PER_VISIT))
    if (!hasEntry) return { done: true, value: undefined }
    checkKey(this.#cursor.key)
    return { done: false, value: this.#itemOf(this.#cursor, this.#handle) }
  }
}
