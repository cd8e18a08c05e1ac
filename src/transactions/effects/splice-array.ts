// Makes several splices in an array, in a time that doesn't grow with the product of their number and its length.
import type { Splice } from '../views/list-overlay.js'

/** The built-in `splice` moves the later items many times faster than a loop, but does so once for each splice. */
export const MAX_BUILT_IN_SPLICES = 16
/** More arguments might overflow the stack. */
export const MAX_SPREAD_ITEMS = 1_000

/** @param splices - in ascending order, with the indexes that the array has before any of them */
export function spliceArray(array: unknown[], splices: readonly Splice[]): void {
  const isSmall =
    splices.length <= MAX_BUILT_IN_SPLICES && splices.every(({ items }) => items.length <= MAX_SPREAD_ITEMS)
  if (!isSmall) return rebuild(array, splices)
  for (const { start, deleteCount, items } of splices.toReversed()) {
    // V8 can shift an array without moving its items.
    if (start === 0 && deleteCount === 1 && items.length === 0) array.shift()
    else array.splice(start, deleteCount, ...items)
  }
}

function rebuild(array: unknown[], splices: readonly Splice[]): void {
  const offset = (splices[0] as Splice).start
  const oldItems = array.splice(offset)
  let next = 0
  const keepUntil = (limit: number): void => {
    for (; next < limit; next++) {
      if (next in oldItems) array.push(oldItems[next])
      else array.length += 1
    }
  }
  for (const { start, deleteCount, items } of splices) {
    keepUntil(start - offset)
    for (const item of items) array.push(item)
    next += deleteCount
  }
  keepUntil(oldItems.length)
}
