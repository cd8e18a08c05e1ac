// The views of one transaction. They are copy-on-write: nothing here changes the state, so nothing is ever undone, and
// a transaction can be stopped at any instruction. An object has one view, however it is reached.
import { asMisuse } from '../values/misuse.js'
import { refuseValue } from '../values/storable.js'
import { createArrayView } from './array-view.js'
import { createMapView, createSetView } from './collection-views.js'
import { HANDLE, Handle, type HandleScope } from './handle.js'
import { createObjectView } from './object-view.js'
import { copyOfLeaf, type Shadows } from './shadows.js'
import { SHAPES, shapeOf } from './tables.js'

/** Copying and comparing this many bytes takes about as long as a visit. */
const BYTES_PER_VISIT = 128

export class Scope implements HandleScope {
  readonly shadows: Shadows
  /** The handles that have an overlay, and so may have changes. */
  readonly overlaid: Handle[] = []
  /** Dates and bytes are handed out as real copies, and compared at the end. These are their handles, by copy. */
  leaves: Map<object, Handle> | null = null
  readonly #views = new Map<object, object>()
  /** Negative once the limit is exceeded, or the transaction has ended. */
  #visitsLeft: number
  #hasEnded = false

  constructor(shadows: Shadows, maxVisits: number) {
    this.shadows = shadows
    this.#visitsLeft = maxVisits
  }

  get hasVisitedTooMuch(): boolean {
    return this.#visitsLeft < 0
  }

  visit(count: number): void {
    this.#visitsLeft -= count
    if (this.#visitsLeft >= 0) return
    throw this.#hasEnded ? escapedViewError() : new RangeError('the transaction has visited too much of the state')
  }

  /** Replaces the number of visits that remain. */
  allowVisits(count: number): void {
    this.#visitsLeft = count
  }

  /** From now on, each view throws when it is used. */
  end(): void {
    this.#hasEnded = true
    this.#visitsLeft = -1
  }

  viewOf(base: object, parent: Handle | null, key: unknown): object {
    const known = this.#views.get(base)
    if (known !== undefined) return known
    this.visit(1)
    const handle = new Handle(this, base, shapeOf(base) ?? refuseValue(base), parent, key)
    handle.view = this.#createView(handle)
    this.#views.set(base, handle.view)
    return handle.view
  }

  handleOf(object: object): Handle | undefined {
    const handle = (object as { [HANDLE]?: Handle })[HANDLE] ?? this.leaves?.get(object)
    // An object that inherits from a view, or a proxy around one, returns a handle too.
    if (handle?.view !== object) return undefined
    if (handle.scope !== this) throw escapedViewError()
    return handle
  }

  onOverlay(handle: Handle): void {
    this.overlaid.push(handle)
  }

  #createView(handle: Handle): object {
    if (handle.shape === SHAPES.fields) return createObjectView(handle)
    if (handle.shape === SHAPES.list) return createArrayView(handle)
    if (handle.shape === SHAPES.map) return createMapView(handle)
    if (handle.shape === SHAPES.set) return createSetView(handle)
    const leaf = this.shadows.leaf(handle.base)
    if (ArrayBuffer.isView(leaf)) this.visit(Math.floor(leaf.length / BYTES_PER_VISIT))
    const copy = copyOfLeaf(leaf)
    // An added property would be lost. Bytes must accept one, because libraries cache a DataView there.
    if (handle.shape === SHAPES.date) Object.preventExtensions(copy)
    this.leaves ??= new Map()
    this.leaves.set(copy, handle)
    return copy
  }
}

function escapedViewError(): TypeError {
  return asMisuse(
    new TypeError('the state was used after its transaction had ended: return the value, or keep a copy of it'),
  )
}
