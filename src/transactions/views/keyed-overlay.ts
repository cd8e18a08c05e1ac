// Holds changes to a plain object, a Map or a Set, without touching it. Each operation takes constant time.
import { type KeyedTable, type Shape, SHAPES } from './tables.js'

/** Turns a value of the table below into what a reader gets. */
export interface ValueWrapper {
  /** @param key - where the value is in the table below */
  wrap(value: unknown, key: unknown): unknown
}

export class KeyedOverlay implements KeyedTable {
  readonly below: KeyedTable
  /** Keys of the table below. One that was set again is also in `added`, because it has moved to the end. */
  deleted: Set<unknown> | null = null
  replaced: Map<unknown, unknown> | null = null
  added: Map<unknown, unknown> | null = null
  readonly #shape: Shape

  constructor(below: KeyedTable, shape: Shape) {
    this.below = below
    this.#shape = shape
  }

  get isChanged(): boolean {
    return this.deleted !== null || this.replaced !== null || (this.added !== null && this.added.size > 0)
  }

  get size(): number {
    return this.below.size - (this.deleted?.size ?? 0) + (this.added?.size ?? 0)
  }

  has(key: unknown): boolean {
    return this.added?.has(key) === true || this.#isBelow(key)
  }

  get(key: unknown, wrapper?: ValueWrapper): unknown {
    if (this.replaced?.has(key)) return this.replaced.get(key)
    if (this.added?.has(key)) return this.added.get(key)
    if (this.deleted?.has(key)) return undefined
    const value = this.below.get(key)
    return wrapper === undefined ? value : wrapper.wrap(value, key)
  }

  set(key: unknown, value: unknown): void {
    const entries = this.#isBelow(key) ? (this.replaced ??= new Map()) : (this.added ??= new Map())
    entries.set(key, value)
  }

  delete(key: unknown): boolean {
    if (!this.#isBelow(key)) return this.added?.delete(key) ?? false
    this.replaced?.delete(key)
    this.deleted ??= new Set()
    this.deleted.add(key)
    return true
  }

  /** Lists the keys in the order that the container would have. For a Map or a Set, it follows later changes. */
  keys(): IterableIterator<unknown> {
    if (this.#shape !== SHAPES.fields || this.added === null) return new KeyIterator(this)
    // A plain object lists its integer keys first, in ascending order.
    const ordered: Record<string, boolean> = Object.create(null)
    for (const key of new KeyIterator(this)) ordered[key as string] = true
    return Object.keys(ordered).values()
  }

  #isBelow(key: unknown): boolean {
    return this.below.has(key) && this.deleted?.has(key) !== true
  }
}

/** A generator would take twice as long. */
class KeyIterator extends Iterator<unknown> {
  readonly #overlay: KeyedOverlay
  #keys: Iterator<unknown>
  #isBelow = true

  constructor(overlay: KeyedOverlay) {
    super()
    this.#overlay = overlay
    this.#keys = overlay.below.keys()
  }

  next(): IteratorResult<unknown, undefined> {
    let step = this.#keys.next()
    if (!this.#isBelow) return step
    const { deleted, added } = this.#overlay
    while (step.done !== true && deleted?.has(step.value)) step = this.#keys.next()
    if (step.done !== true) return step
    this.#isBelow = false
    if (added !== null) this.#keys = added.keys()
    return this.#keys.next()
  }
}
