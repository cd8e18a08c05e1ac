// Turns what a transaction did to its views into the effects of `effects-format.ts`.
import { equalBytes } from '../../base/values.js'
import { CellWriter, leafCellOf, type PathFinder, primitiveCellOf, TableWriter } from '../values/cell-writer.js'
import type { Cell } from '../values/cells.js'
import type { Handle } from '../views/handle.js'
import type { KeyedOverlay } from '../views/keyed-overlay.js'
import type { ListOverlay } from '../views/list-overlay.js'
import { refuseOperation } from '../views/proxy-traps.js'
import type { Scope } from '../views/scope.js'
import { type Leaf, SHAPES } from '../views/tables.js'
import { checksumOf } from './checksum.js'
import type { Change, KeyedChange, ListChange, ParsedEffects, SpliceCells, Targets } from './effects-format.js'
import { addsData } from './growth.js'
import { isWritable } from './writable.js'

/** The net changes of one transaction. */
export interface Effects {
  /** Well-formed JSON. */
  readonly text: string
  /** Whether they seem to make the state larger. */
  readonly addsData: boolean
  /** What `JSON.parse` would return for the text; null if applying that would consume it. */
  readonly parsed: ParsedEffects | null
  /** The objects that the paths led to during the transaction. */
  readonly targets: Targets
}

/**
 * Returns null if the transaction changed nothing.
 * @throws TypeError if it stored a value that can't be stored, or changed a frozen object
 */
export function encodeEffects(scope: Scope, state: object): Effects | null {
  const handles = changedHandlesOf(scope)
  if (handles.length === 0) return null
  const encoder = new EffectsEncoder(scope, state)
  const writer = new CellWriter(encoder)
  let changes = encoder.changesOf(handles, writer)
  let rows: Cell[] | null = null
  if (writer.needsTable) {
    const table = new TableWriter(encoder)
    changes = encoder.changesOf(handles, table)
    rows = table.rows()
  }
  // As on plain data. Other records may share such an object as a constant, and would get the change too.
  if (!isWritable(changes, encoder.targets)) {
    refuseOperation('change a frozen, sealed or read-only object of the state', 'replace it with a copy')
  }
  const parsed: ParsedEffects = [checksumOf(changes, encoder.targets, scope.shadows), encoder.paths, changes]
  if (rows !== null) parsed.push(rows)
  return {
    text: JSON.stringify(parsed),
    addsData: addsData(scope, handles),
    parsed: writer.hasNewObjects ? null : parsed,
    targets: encoder.targets,
  }
}

function changedHandlesOf({ overlaid, leaves, shadows }: Scope): Handle[] {
  const handles: Handle[] = []
  for (const handle of overlaid) if (handle.overlay?.isChanged) handles.push(handle)
  if (leaves === null) return handles
  for (const handle of leaves.values()) {
    if (isLeafChanged(handle.view as Leaf, shadows.leaf(handle.base))) handles.push(handle)
  }
  return handles
}

function isLeafChanged(copy: Leaf, original: Leaf): boolean {
  if (!ArrayBuffer.isView(copy)) return !Object.is(copy.getTime(), (original as Date).getTime())
  if (copy.length !== (original as Uint8Array).length) {
    refuseOperation('transfer the buffer of bytes in the state', 'transfer a copy of them')
  }
  return !equalBytes(copy, original as Uint8Array)
}

class EffectsEncoder implements PathFinder {
  readonly paths: Cell[] = []
  readonly targets: Targets
  readonly #scope: Scope

  constructor(scope: Scope, state: object) {
    this.#scope = scope
    this.targets = { objects: [state], shapes: [SHAPES.fields] }
  }

  pathOf(object: object): number {
    const handle = this.#scope.handleOf(object)
    return handle === undefined ? -1 : this.#numberOf(handle)
  }

  changesOf(handles: readonly Handle[], writer: CellWriter): Change[] {
    const changes: Change[] = []
    for (const handle of handles) {
      const path = this.#numberOf(handle)
      const { overlay, shape } = handle
      if (overlay === null) changes.push([path, leafCellOf(handle.view as Leaf)])
      else if (shape === SHAPES.list) changes.push(this.#listChangeOf(path, overlay as ListOverlay, writer))
      else changes.push(this.#keyedChangeOf(path, overlay as KeyedOverlay, writer))
    }
    return changes
  }

  #keyedChangeOf(path: number, { deleted, replaced, added }: KeyedOverlay, writer: CellWriter): KeyedChange {
    const entries: Cell[] = []
    if (replaced !== null) for (const [key, value] of replaced) entries.push(primitiveCellOf(key), writer.cellOf(value))
    if (added !== null) for (const [key, value] of added) entries.push(primitiveCellOf(key), writer.cellOf(value))
    return deleted === null ? [path, entries] : [path, entries, Array.from(deleted, primitiveCellOf)]
  }

  #listChangeOf(path: number, overlay: ListOverlay, writer: CellWriter): ListChange {
    const { patches, splices } = overlay.changes()
    const entries: Cell[] = []
    for (const [index, item] of patches) entries.push(index, writer.cellOf(item))
    const spliceCells = splices.map(
      ({ start, deleteCount, items }): SpliceCells => [start, deleteCount, ...items.map((item) => writer.cellOf(item))],
    )
    return [path, entries, spliceCells]
  }

  /** Returns the number of a handle's path, and adds the path if it is new. Recursion would overflow on a long one. */
  #numberOf(handle: Handle): number {
    const missing: Handle[] = []
    let ancestor = handle
    for (; ancestor.parent !== null && ancestor.pathNumber === -1; ancestor = ancestor.parent) missing.push(ancestor)
    let pathNumber = ancestor.parent === null ? 0 : ancestor.pathNumber
    for (let next = missing.pop(); next !== undefined; next = missing.pop()) {
      this.paths.push(pathNumber, primitiveCellOf(next.key), next.shape)
      this.targets.shapes.push(next.shape)
      pathNumber = this.targets.objects.push(next.base) - 1
      next.pathNumber = pathNumber
    }
    return pathNumber
  }
}
