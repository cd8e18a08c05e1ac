// The methods that the view of an array replaces. The built-in ones work on a proxy too, but those that insert or
// remove would move every later item, and those that loop take several times as long.
import { HOLE } from '../values/storable.js'
import { HANDLE, type Handle } from './handle.js'
import type { Splice } from './list-overlay.js'
import { SHAPES } from './tables.js'

type Method = (handle: Handle, args: unknown[]) => unknown
type BuiltIn = (this: unknown, ...args: unknown[]) => unknown

/** A splice may renumber the pieces of the overlay. This many take about as long as a visit. */
const PIECES_PER_VISIT = 64

const METHODS: Record<string, Method> = {
  push(handle, items) {
    const list = handle.list(items.length)
    list.splice({ start: list.length, deleteCount: 0, items })
    return list.length
  },

  unshift(handle, items) {
    spliceList(handle, { start: 0, deleteCount: 0, items })
    return handle.list(0).length
  },

  shift: (handle) => splice(handle, [0, 1])[0],
  splice,
  values: (handle) => new ItemIterator(handle),
}

/** Called with each item, its index, and what the caller's function returned for it. Returns true to end the loop. */
type OnResult = (item: unknown, index: number, result: unknown) => boolean

/** These take a function as their first argument. */
const LOOPS: Record<string, Method> = {
  forEach: (handle, args) => void loop(handle, args, () => false),
  some: (handle, args) => loop(handle, args, (_item, _index, result) => Boolean(result)),
  every: (handle, args) => !loop(handle, args, (_item, _index, result) => !result),

  filter(handle, args) {
    const kept: unknown[] = []
    loop(handle, args, (item, _index, result) => {
      if (result) kept.push(item)
      return false
    })
    return kept
  },

  map(handle, args) {
    const results = new Array<unknown>(handle.list(0).length)
    loop(handle, args, (_item, index, result) => {
      results[index] = result
      return false
    })
    return results
  },
}

/** The replacements, by name. */
export const ARRAY_METHODS: ReadonlyMap<PropertyKey, BuiltIn> = new Map<PropertyKey, BuiltIn>([
  ...Object.entries({ ...METHODS, ...LOOPS }).map(([name, method]) => [name, replacementOf(name, method)] as const),
  [Symbol.iterator, replacementOf('values', (handle) => new ItemIterator(handle))],
])

/** Counts a visit, and returns an item as the transaction sees it. */
export function itemAt(handle: Handle, index: number): unknown {
  const item = handle.list(1).get(index, handle)
  return item === HOLE ? undefined : item
}

/** Counts a visit for each item that is inserted or removed, and makes the change. */
export function spliceList(handle: Handle, change: Splice): void {
  const renumberingCount = Math.floor(handle.list(0).pieceCount / PIECES_PER_VISIT)
  handle.list(change.deleteCount + change.items.length + renumberingCount).splice(change)
}

function replacementOf(name: string, method: Method): BuiltIn {
  const builtIn = Reflect.get(Array.prototype, name) as BuiltIn
  const isLoop = name in LOOPS
  return function (...args) {
    // A method that was taken from a view may be called on any array.
    const handle = (this as { [HANDLE]?: Handle })[HANDLE]
    const isOrdinaryCall = handle?.shape === SHAPES.list && (!isLoop || typeof args[0] === 'function')
    return isOrdinaryCall ? method(handle, args) : builtIn.apply(this, args)
  }
}

function splice(handle: Handle, args: unknown[]): unknown[] {
  const { length } = handle.list(0)
  const position = integerOf(args[0])
  const start = position < 0 ? Math.max(length + position, 0) : Math.min(position, length)
  const wantedCount = args.length === 1 ? length : Math.max(integerOf(args[1]), 0)
  const deleteCount = Math.min(wantedCount, length - start)
  const removed = new Array<unknown>(deleteCount)
  for (let at = 0; at < deleteCount; at++) {
    const item = handle.list(1).get(start + at, handle)
    if (item !== HOLE) removed[at] = item
  }
  spliceList(handle, { start, deleteCount, items: args.slice(2) })
  return removed
}

/** Calls the caller's function for each item, as the built-in methods do. Returns whether `onResult` ended the loop. */
function loop(handle: Handle, [callback, thisArg]: unknown[], onResult: OnResult): boolean {
  const { length } = handle.list(0)
  for (let index = 0; index < length; index++) {
    const item = handle.list(1).get(index, handle)
    if (item === HOLE) continue
    if (onResult(item, index, (callback as BuiltIn).call(thisArg, item, index, handle.view))) return true
  }
  return false
}

class ItemIterator extends Iterator<unknown, undefined> {
  readonly #handle: Handle
  #index = 0

  constructor(handle: Handle) {
    super()
    this.#handle = handle
  }

  next(): IteratorResult<unknown, undefined> {
    if (this.#index < this.#handle.list(0).length) return { done: false, value: itemAt(this.#handle, this.#index++) }
    // An iterator that has ended doesn't see later items.
    this.#index = Number.POSITIVE_INFINITY
    return { done: true, value: undefined }
  }
}

function integerOf(value: unknown): number {
  return Math.trunc(value as number) || 0
}
