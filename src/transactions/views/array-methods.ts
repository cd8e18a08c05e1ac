// The methods that the view of an array replaces. The built-in ones work on a proxy too, but those that insert or
// remove would move every later item, and those that loop take several times as long.
import { HOLE } from '../values/storable.js'
import { HANDLE, type Handle } from './handle.js'
import type { Splice } from './list-overlay.js'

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
}

/** The replacements, by name. */
export const ARRAY_METHODS: ReadonlyMap<PropertyKey, BuiltIn> = new Map(
  Object.entries(METHODS).map(([name, method]) => [name, replacementOf(name, method)]),
)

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
  return function (...args) {
    // A method that was taken from a view may be called on any array.
    const handle = (this as { [HANDLE]?: Handle })[HANDLE]
    return handle === undefined ? builtIn.apply(this, args) : method(handle, args)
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

function integerOf(value: unknown): number {
  return Math.trunc(value as number) || 0
}
