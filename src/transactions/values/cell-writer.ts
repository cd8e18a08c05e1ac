// Converts values to the cells of `cells.ts`. The cells share no object with the values.
import { contentsOf } from '../../state-machines/state-table.js'
import { type Cell, type FieldCells, TAGS } from './cells.js'
import { checkKey, refuseValue, SHALLOW_COPY, storableKindOf } from './storable.js'

/** Objects that are nested more deeply are written as a table, so that no reader's stack can overflow. */
export const MAX_DEPTH = 64

/** Recognizes the objects that are referred to instead of copied. */
export interface PathFinder {
  /** Returns the number of the object's path in the state; -1 if it is a new object. */
  pathOf(object: object): number
}

/** Writes nested cells. If `needsTable` is true afterwards, they are incomplete: begin again with a `TableWriter`. */
export class CellWriter {
  needsTable = false
  readonly #paths: PathFinder | null
  /** Most values have one object at most, and need no Set. */
  #firstObject: object | null = null
  #laterObjects: Set<object> | null = null
  #depth = 0

  constructor(paths: PathFinder | null) {
    this.#paths = paths
  }

  /** Whether an object has been copied. */
  get hasNewObjects(): boolean {
    return this.#firstObject !== null
  }

  /** @throws TypeError if the value can't be stored */
  cellOf(value: unknown): Cell {
    if (typeof value !== 'object' || value === null) return primitiveCellOf(value)
    const path = this.#paths === null ? -1 : this.#paths.pathOf(value)
    return path === -1 ? this.newObjectCellOf(value) : [TAGS.path, path]
  }

  protected newObjectCellOf(object: object): Cell {
    this.needsTable ||= this.#depth === MAX_DEPTH || !this.#addObject(object)
    if (this.needsTable) return null
    this.#depth += 1
    const cell = this.contentsCellOf(object)
    this.#depth -= 1
    return cell
  }

  protected contentsCellOf(original: object): Cell {
    const object = (original as { [SHALLOW_COPY]?: object })[SHALLOW_COPY] ?? original
    const kind = storableKindOf(object)
    if (kind === 'Object') return this.#fieldCellsOf(object)
    if (kind === 'NullPrototype') return [TAGS.NullPrototype, this.#fieldCellsOf(object)]
    if (kind === 'Date' || kind === 'Uint8Array' || kind === 'Buffer') {
      return [TAGS[kind], leafCellOf(object as Date | Uint8Array)]
    }
    const cells: Cell[] = [TAGS[kind]]
    for (const value of contentsOf(object, kind)) {
      if (kind === 'Set' || (kind === 'Map' && cells.length % 2 === 1)) checkKey(value)
      cells.push(this.cellOf(value))
    }
    return cells
  }

  #fieldCellsOf(object: object): FieldCells {
    // The copy owns each key, so even an assignment to `__proto__` sets an ordinary field.
    const fields: Record<string, unknown> = { ...object }
    for (const key of Object.keys(fields)) {
      const value = fields[key]
      const cell = this.cellOf(value)
      if (cell !== value) fields[key] = cell
    }
    return fields as FieldCells
  }

  /** Returns false if the object was added before. */
  #addObject(object: object): boolean {
    if (this.#firstObject === null) {
      this.#firstObject = object
      return true
    }
    this.#laterObjects ??= new Set()
    const { size } = this.#laterObjects
    return object !== this.#firstObject && this.#laterObjects.add(object).size > size
  }
}

/** Writes each new object as a reference to a row. */
export class TableWriter extends CellWriter {
  readonly #rowNumbers = new Map<object, number>()

  /** Returns the rows that the cells so far refer to. @throws TypeError if a value can't be stored */
  rows(): Cell[] {
    const rows: Cell[] = []
    // The Map grows during the loop.
    for (const object of this.#rowNumbers.keys()) rows.push(this.contentsCellOf(object))
    return rows
  }

  protected override newObjectCellOf(object: object): Cell {
    return [TAGS.row, this.#rowNumbers.getOrInsert(object, this.#rowNumbers.size)]
  }
}

/** @throws TypeError for a function or a symbol */
export function primitiveCellOf(value: unknown): Cell {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
  if (typeof value === 'number') {
    if (Object.is(value, -0)) return [TAGS.number, '-0']
    return Number.isFinite(value) ? value : [TAGS.number, String(value)]
  }
  if (value === undefined) return [TAGS.undefined]
  return typeof value === 'bigint' ? [TAGS.bigint, String(value)] : refuseValue(value)
}

/** Returns what follows the tag in the cell of a Date or of bytes. */
export function leafCellOf(leaf: Date | Uint8Array): Cell {
  if (ArrayBuffer.isView(leaf)) return leaf.toBase64()
  const time = leaf.getTime()
  return Number.isNaN(time) ? null : time
}
