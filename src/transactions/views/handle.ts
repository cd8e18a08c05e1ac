// What stands behind a view: an object of the state, the path by which the transaction first reached it, and the
// transaction's changes to it.
import { KeyedOverlay } from './keyed-overlay.js'
import { ListOverlay } from './list-overlay.js'
import type { Shadows } from './shadows.js'
import type { Shape } from './tables.js'

/** A view returns its handle for this key. */
export const HANDLE: unique symbol = Symbol('handle')
/** The method by which Node.js prints an object. */
export const INSPECT: unique symbol = Symbol.for('nodejs.util.inspect.custom')

/** How many visits it counts to set or delete a field, an entry or an item. That includes its later encoding. */
export const WRITE_VISITS = 5

/** What a view needs of its transaction. */
export interface HandleScope {
  readonly shadows: Shadows
  /** Counts visits. @throws if there are too many, or the transaction has ended */
  visit(count: number): void
  viewOf(base: object, parent: Handle, key: unknown): object
  /** Returns undefined for an object that isn't a view. */
  handleOf(object: object): Handle | undefined
  /** Called once for each handle that gets an overlay. */
  onOverlay(handle: Handle): void
}

export class Handle {
  readonly scope: HandleScope
  readonly base: object
  readonly shape: Shape
  /** Null for the state itself. */
  readonly parent: Handle | null
  /** The key or index in the parent, before the transaction. */
  readonly key: unknown
  view: object = this
  /** Null until it is needed. Most records are only read, and never get one. */
  overlay: KeyedOverlay | ListOverlay | null = null
  /** The number of its path in the effects; -1 while it has none. */
  pathNumber = -1

  constructor(scope: HandleScope, base: object, shape: Shape, parent: Handle | null, key: unknown) {
    this.scope = scope
    this.base = base
    this.shape = shape
    this.parent = parent
    this.key = key
  }

  /** Counts visits, and returns the contents of a plain object, a Map or a Set. */
  keyed(visitCount = 1): KeyedOverlay {
    this.scope.visit(visitCount)
    if (this.overlay === null) {
      this.overlay = new KeyedOverlay(this.scope.shadows.keyed(this.base, this.shape), this.shape)
      this.scope.onOverlay(this)
    }
    return this.overlay as KeyedOverlay
  }

  /** Counts visits, and returns the contents of an array. */
  list(visitCount: number): ListOverlay {
    this.scope.visit(visitCount)
    if (this.overlay === null) {
      this.overlay = new ListOverlay(this.scope.shadows.list(this.base))
      this.scope.onOverlay(this)
    }
    return this.overlay as ListOverlay
  }

  /** Returns a value of this object as the transaction sees it. */
  wrap(value: unknown, key: unknown): unknown {
    return typeof value === 'object' && value !== null ? this.scope.viewOf(value, this, key) : value
  }
}
