// Converts the cells of `cells.ts` back to values. The cell of a plain object or of an array becomes that object, so
// it can be read only once.
import { type Cell, type FieldCells, TAGS } from './cells.js'

type ObjectCell = Cell[] | FieldCells

const NO_OBJECTS: readonly object[] = []

/** Reads the cells of one text. */
export class CellReader {
  readonly #rowObjects: readonly object[] = NO_OBJECTS
  readonly #pathObjects: readonly object[]

  /**
   * @param rows - the text's table, if it has one
   * @param pathObjects - the object at each path, if the text has effects
   */
  constructor(rows: Cell[] | undefined, pathObjects: readonly object[] = NO_OBJECTS) {
    this.#pathObjects = pathObjects
    if (rows === undefined) return
    this.#rowObjects = rows.map((row) => createObject(row as ObjectCell))
    for (const [at, object] of this.#rowObjects.entries()) this.#fill(object, rows[at] as ObjectCell)
  }

  read(cell: Cell | undefined): unknown {
    if (typeof cell !== 'object' || cell === null) return cell
    if (!Array.isArray(cell)) return this.#fillFields(cell)
    if (cell[0] === TAGS.row) return this.#rowObjects[cell[1] as number]
    if (cell[0] === TAGS.path) return this.#pathObjects[cell[1] as number]
    return (cell[0] as number) >= TAGS.undefined ? readPrimitive(cell) : this.#fill(createObject(cell), cell)
  }

  #fill(object: object, cell: ObjectCell): object {
    if (!Array.isArray(cell) || cell[0] === TAGS.NullPrototype) return this.#fillFields(object as FieldCells)
    if (cell[0] === TAGS.Array) {
      const items: unknown[] = cell
      for (let at = 1; at < cell.length; at++) items[at - 1] = this.read(cell[at])
      items.pop()
    } else if (cell[0] === TAGS.Map) {
      const map = object as Map<unknown, unknown>
      for (let at = 1; at < cell.length; at += 2) map.set(this.read(cell[at]), this.read(cell[at + 1]))
    } else if (cell[0] === TAGS.Set) {
      const set = object as Set<unknown>
      for (let at = 1; at < cell.length; at++) set.add(this.read(cell[at]))
    }
    return object
  }

  #fillFields(cells: FieldCells): object {
    const fields: Record<string, unknown> = cells
    for (const key in cells) {
      const cell = cells[key]
      if (typeof cell === 'object' && cell !== null && Object.hasOwn(cells, key)) fields[key] = this.read(cell)
    }
    return fields
  }
}

/** Reads the cell of a primitive, such as a key. */
export function readPrimitive(cell: Cell | undefined): unknown {
  if (!Array.isArray(cell)) return cell
  if (cell[0] === TAGS.undefined) return undefined
  if (cell[0] === TAGS.bigint) return BigInt(cell[1] as string)
  return cell[0] === TAGS.number ? Number(cell[1]) : refuseTag(cell)
}

/** Returns the object of a cell, without the values in it. */
function createObject(cell: ObjectCell): object {
  if (!Array.isArray(cell)) return cell
  switch (cell[0]) {
    case TAGS.Array:
      return cell
    case TAGS.Map:
      return new Map()
    case TAGS.Set:
      return new Set()
    case TAGS.NullPrototype:
      return Object.setPrototypeOf(cell[1], null) as object
    case TAGS.Date:
      return new Date((cell[1] as number | null) ?? Number.NaN)
    case TAGS.Uint8Array:
      return Uint8Array.fromBase64(cell[1] as string)
    case TAGS.Buffer: {
      // A browser has no Buffer.
      const bytes = Uint8Array.fromBase64(cell[1] as string)
      return globalThis.Buffer?.from(bytes.buffer) ?? bytes
    }
    default:
      return refuseTag(cell)
  }
}

function refuseTag([tag]: Cell[]): never {
  throw new TypeError(`a stored value has the unknown tag ${Number(tag)}: it is damaged, or a newer release wrote it`)
}
