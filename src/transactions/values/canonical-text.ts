// The text by which an idempotency key recognizes its input. Its hash is stored, so the text of a value never changes.
//
// The text of a primitive is its cell (see `cells.ts`). That of an object is a JSON array of rows. A row is
// [kind, ...cells], with the name of the kind, such as "Object" or "Map". Keys and values alternate, and the keys of a
// plain object are sorted by their UTF-16 code units. An object in a row is [10, n], for row n. Equal objects have one
// row, and the rows are in depth-first post-order. A value with a cycle instead has "cyclic", and then one row for each
// object, equal or not, in breadth-first order.
import { isObject } from '../../base/values.js'
import { contentsOf } from '../../state-machines/state-table.js'
import { leafCellOf, primitiveCellOf } from './cell-writer.js'
import { type Cell, TAGS } from './cells.js'
import { checkKey, storableKindOf } from './storable.js'

type Reference = [tag: typeof TAGS.row, row: number]

interface Row {
  readonly cells: Cell[]
  /** Those of the cells that refer to rows. */
  readonly references: Reference[]
  /** How many of the references the depth-first search has followed; -1 until it reaches this row. */
  followedCount: number
  /** The number of the row once equal ones are merged; -1 until the search has left it. */
  mergedNumber: number
}

/**
 * Returns a text that differs for different values. It depends neither on the order of a plain object's keys, nor,
 * unless the value has a cycle, on whether equal objects are shared. The order of a Map or a Set counts.
 * @throws TypeError that names what can't be stored
 */
export function canonicalText(value: unknown): string {
  if (!isObject(value)) return JSON.stringify(primitiveCellOf(value))
  const rows = rowsOf(value)
  // Most inputs are one flat object.
  if (rows[0]?.references.length === 0) return JSON.stringify([rows[0].cells])
  const texts = mergeEqualRows(rows)
  return texts === null ? JSON.stringify(['cyclic', ...rows.map((row) => row.cells)]) : `[${texts.join(',')}]`
}

function rowsOf(root: object): Row[] {
  const rowNumbers = new Map([[root, 0]])
  const rows: Row[] = []
  // The Map grows during the loop.
  for (const object of rowNumbers.keys()) {
    const row: Row = { cells: [], references: [], followedCount: -1, mergedNumber: -1 }
    for (const value of kindAndContentsOf(object)) {
      if (isObject(value)) {
        const reference: Reference = [TAGS.row, rowNumbers.getOrInsert(value, rowNumbers.size)]
        row.references.push(reference)
        row.cells.push(reference)
      } else row.cells.push(primitiveCellOf(value))
    }
    rows.push(row)
  }
  return rows
}

function kindAndContentsOf(object: object): unknown[] {
  const kind = storableKindOf(object)
  if (kind === 'Date' || kind === 'Uint8Array' || kind === 'Buffer') {
    return [kind, leafCellOf(object as Date | Uint8Array)]
  }
  if (kind === 'Map' || kind === 'Set') for (const key of (object as Set<unknown>).keys()) checkKey(key)
  if (kind !== 'Object' && kind !== 'NullPrototype') return [kind, ...contentsOf(object, kind)]
  const contents: unknown[] = [kind]
  for (const key of Object.keys(object).sort()) contents.push(key, (object as Record<string, unknown>)[key])
  return contents
}

/** Returns the texts of the distinct rows; null if there is a cycle. Recursion would overflow on a long chain. */
function mergeEqualRows(rows: readonly Row[]): string[] | null {
  const numbersByText = new Map<string, number>()
  const stack = rows.slice(0, 1)
  for (let row = stack.at(-1); row !== undefined; row = stack.at(-1)) {
    row.followedCount += 1
    const reference = row.references[row.followedCount]
    if (reference === undefined) {
      row.mergedNumber = numbersByText.getOrInsert(mergedTextOf(row, rows), numbersByText.size)
      stack.pop()
      continue
    }
    const next = rows[reference[1]] as Row
    if (next.followedCount === -1) stack.push(next)
    else if (next.mergedNumber === -1) return null
  }
  return [...numbersByText.keys()]
}

function mergedTextOf({ cells }: Row, rows: readonly Row[]): string {
  const mergedCellOf = (cell: Cell): Cell =>
    Array.isArray(cell) && cell[0] === TAGS.row ? [TAGS.row, (rows[cell[1] as number] as Row).mergedNumber] : cell
  return JSON.stringify(cells.map(mergedCellOf))
}
