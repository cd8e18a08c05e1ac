// The text of one value: an input, a result or an error's field. The log stores it. With the cells of `cells.ts`:
//
//   text = cell | [12, ...rows]   a table, whose row 0 is the value
import { CellReader } from './cell-reader.js'
import { CellWriter, TableWriter } from './cell-writer.js'
import { type Cell, TAGS } from './cells.js'

export { canonicalText } from './canonical-text.js'

/**
 * Returns a value as well-formed JSON. Views of the state are copied.
 * @throws TypeError that names what can't be stored
 */
export function encodeValue(value: unknown): string {
  return JSON.stringify(wholeCellOf(value))
}

/** Returns the value of a parsed text. It consumes `parsed`, parts of which become parts of the value. */
export function reviveValue(parsed: unknown): unknown {
  if (typeof parsed !== 'object') return parsed
  const isTable = Array.isArray(parsed) && parsed[0] === TAGS.table
  if (isTable) return new CellReader(parsed.slice(1) as Cell[]).read([TAGS.row, 0])
  return new CellReader(undefined).read(parsed as Cell)
}

/** The inverse of `encodeValue`. */
export function decodeValue(text: string): unknown {
  return reviveValue(JSON.parse(text))
}

/**
 * Returns a deep copy of plain data. Unlike `structuredClone`, it accepts the state inside a transaction. It keeps
 * shared references, cycles and the order of keys.
 * @throws TypeError for a value that a transaction can't store, such as a function or an instance of a class
 */
export function copyValue<T>(value: T): T {
  return reviveValue(wholeCellOf(value)) as T
}

function wholeCellOf(value: unknown): Cell {
  const writer = new CellWriter(null)
  const cell = writer.cellOf(value)
  if (!writer.needsTable) return cell
  const table = new TableWriter(null)
  table.cellOf(value)
  return [TAGS.table, ...table.rows()]
}
