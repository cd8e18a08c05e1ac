// Holds changes to a plain object, a Map or a Set, without touching it. Each operation takes constant time.
import { type Cursor, type KeyedTable, LookupCursor, MapCursor, SHAPES, type Shape } from './tables.js'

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

  /** Steps through the entries in the order that the container would have. */
  cursor(): Cursor {
    const cursor = new OverlayCursor(this)
    if (this.#shape !== SHAPES.fields || this.added === null) return cursor
    // A plain object lists its integer keys first, in ascending order.
    const ordered: Record<string, boolean> = Object.create(null)
    while (cursor.advance()) ordered[cursor.key as string] = true
    return new LookupCursor(Object.keys(ordered).values(), this)
  }

  #isBelow(key: unknown): boolean {
    return this.below.has(key) && this.deleted?.has(key) !== true
  }
}

/** Like the iterator of a Map, it follows the changes that are made meanwhile. */
export class OverlayCursor implements Cursor {
  key: unknown
  /** How many deleted keys the latest step passed. */
  skippedCount = 0
  readonly #overlay: KeyedOverlay
  #cursor: Cursor
  #isBelow = true

  constructor(overlay: KeyedOverlay) {
    this.#overlay = overlay
    this.#cursor = overlay.below.cursor()
  }

  get value(): unknown {
    return this.read()
  }

  /** Returns the value, like the overlay's `get`. */
  read(wrapper?: ValueWrapper): unknown {
    const { replaced } = this.#overlay
    if (!this.#isBelow) return this.#cursor.value
    if (replaced?.has(this.key)) return replaced.get(this.key)
    return wrapper === undefined ? this.#cursor.value : wrapper.wrap(this.#cursor.value, this.key)
  }

  advance(): boolean {
    this.skippedCount = 0
    if (this.#isBelow && this.#advanceBelow()) return true
    if (this.#isBelow && this.#overlay.added !== null) this.#cursor = new MapCursor(this.#overlay.added)
    this.#isBelow = false
    const hasEntry = this.#cursor.advance()
    this.key = this.#cursor.key
    return hasEntry
  }

  #advanceBelow(): boolean {
    const { deleted } = this.#overlay
    for (; this.#cursor.advance(); this.skippedCount++) {
      this.key = this.#cursor.key
      if (deleted?.has(this.key) !== true) return true
    }
    return false
  }
}
