// The notation of values in JSON. The log stores it, so never change the meaning of a tag.
//
//   cell = null | boolean | string | finite number other than -0
//        | {key: cell, ...}                 a plain object
//        | [0, ...cells]                    an array
//        | [1, key, cell, key, cell, ...]   a Map; a key is the cell of a primitive
//        | [2, ...keys]                     a Set
//        | [3, {key: cell, ...}]            an object without a prototype
//        | [4, milliseconds | null]         a Date; null if it is invalid
//        | [5, base64] | [6, base64]        a Uint8Array, a Buffer
//        | [7]                              undefined
//        | [8, decimal digits]              a bigint
//        | [9, "-0" | "NaN" | "Infinity" | "-Infinity"]
//        | [10, n]                          the object in row n, counted from 0
//        | [11, n]                          the object of the state at path n; only in effects
//
// Objects are nested, so that `JSON.parse` builds most of them. If one is shared, or they are nested too deeply for
// recursion, each is instead a row of a table: a cell that refers to the objects in it by their rows.

/** A value in the notation above. */
export type Cell = null | boolean | string | number | Cell[] | FieldCells

/** The cell of a plain object. */
export interface FieldCells {
  [key: string]: Cell
}

/** The first item of a cell that is an array. `table` only begins a whole text: see `value-text.ts`. */
export const TAGS = {
  Array: 0,
  Map: 1,
  Set: 2,
  NullPrototype: 3,
  Date: 4,
  Uint8Array: 5,
  Buffer: 6,
  undefined: 7,
  bigint: 8,
  number: 9,
  row: 10,
  path: 11,
  table: 12,
} as const
