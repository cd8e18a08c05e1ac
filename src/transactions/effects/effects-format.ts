// The text of a transaction's net changes. The log stores it. With the cells and rows of `../values/cells.ts`:
//
//   effects = [checksum, paths, changes] | [checksum, paths, changes, rows]
//   paths   = [parent, key, shape, parent, key, shape, ...]
//   change  = [path, [key, cell, ...]] | [path, [key, cell, ...], [...deleted keys]]   of a plain object, Map or Set
//           | [path, [index, cell, ...], [...splices]]                                 of an array
//           | [path, milliseconds | null] | [path, base64]                             of a Date, of bytes
//   splice  = [start, number of deleted items, ...cells]
//
// Path 0 is the state, and the triples are the paths from 1. Each names an earlier path, a key or index in that object,
// and the shape of the object there: 0 plain object, 1 Map, 2 Set, 3 array, 4 Date, 5 bytes. Paths and indexes refer to
// the state before the transaction, so moved and shared objects keep their identity.
//
// An object has at most one change. Keys are deleted first, and then set in order; a Set's members are set to `true`.
// An array's items are replaced first. Its splices ascend, and don't overlap. `checksum.ts` defines the checksum.
import type { Cell } from '../values/cells.js'
import type { Shape } from '../views/tables.js'

/** The text after `JSON.parse`. */
export type ParsedEffects = [checksum: number, paths: Cell[], changes: Change[], rows?: Cell[]]

export type Change = KeyedChange | ListChange | LeafChange
export type KeyedChange = [path: number, entries: Cell[], deletedKeys?: Cell[]]
export type ListChange = [path: number, entries: Cell[], splices: SpliceCells[]]
type LeafChange = [path: number, contents: Cell]
export type SpliceCells = [start: number, deleteCount: number, ...items: Cell[]]

/** The object at each path, and its shape. */
export interface Targets {
  readonly objects: object[]
  readonly shapes: Shape[]
}
