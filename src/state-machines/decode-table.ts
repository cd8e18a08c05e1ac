// Rebuilds the state of `createStateMachine` from its encoded table, in steps. The table is never decoded as a whole,
// which would block the event loop, and take more memory than the state.
import type { Kind } from '../node/application/plain-data.js'
import type { Steps } from '../node/application/steps.js'
import type { Items, MsgpackReader } from './msgpack-reader.js'
import { SharedStrings } from './shared-strings.js'
import { fill, isBinary, KINDS, TAGS } from './state-table.js'

/** A batch ends after this many bytes. A row has at least two, so their number fits in 16 bits. */
const BATCH_BYTES = 64 * 1024
/** A batch of one row's cells also ends after this many. */
const BATCH_CELLS = 4_096

/** What one step decodes: consecutive rows, or cells of one long row. */
interface Batch extends Items {
  /** The number of its first row. */
  readonly rowNumber: number
  /** The kind of the long row; null for whole rows. */
  readonly kind: Kind | null
  endOffset: number
  itemCount: number
}

/**
 * Returns the top-level fields of the state, for `replaceFields`.
 * @param reader - positioned at the table, which must end its bytes
 * @param state - the target for any reference from the state to its own root; it isn't changed
 * @throws if the table is malformed
 */
export function* decodeTable(reader: MsgpackReader, state: object): Steps<Map<string, unknown>> {
  // A row may refer to a later one, so all objects are created before any is filled.
  const objects: object[] = []
  const batches = yield* scanRows(reader, objects)
  objects[0] = state
  const fields = new Map<string, unknown>()
  const strings = new SharedStrings(reader.bytes.length)
  const valueOf = (cell: readonly unknown[]): unknown => {
    const tag = cell[0]
    const payload = cell[1]
    if (tag === TAGS.object) return objects[payload as number]
    if (tag === TAGS.bigint) return BigInt(payload as string)
    return tag === TAGS.illFormedString ? strings.share(JSON.parse(payload as string) as string) : undefined
  }
  let lastRecord: readonly unknown[] = []
  const fillRow = (rowNumber: number, kind: Kind, cells: unknown[]): void => {
    for (let at = 0; at < cells.length; at++) {
      const cell = cells[at]
      if (typeof cell === 'string') cells[at] = strings.share(cell)
      else if (Array.isArray(cell)) cells[at] = valueOf(cell)
    }
    if (kind === 'Object') {
      // Records mostly have the same keys. V8 must look up each new string that serves as a key, but not a used one.
      for (let at = 0; at < cells.length; at += 2) if (cells[at] === lastRecord[at]) cells[at] = lastRecord[at]
      lastRecord = cells
    }
    if (rowNumber === 0) fill(fields, 'Map', cells)
    else fill(objects[rowNumber] as object, kind, cells)
  }
  for (const batch of batches) {
    const { rowNumber, kind } = batch
    const items = reader.valuesOf(batch)
    if (kind !== null) fillRow(rowNumber, kind, items)
    else (items as number[][]).forEach((row, at) => fillRow(rowNumber + at, KINDS[row.shift() as number] as Kind, row))
    yield
  }
  return fields
}

/** Appends an object for each row to `objects`, and divides the table into batches. Only byte arrays are filled. */
function* scanRows(reader: MsgpackReader, objects: object[]): Steps<readonly Batch[]> {
  const batches: Batch[] = []
  let open: Batch | null = null
  const rowCount = reader.array()
  for (let rowNumber = 0; rowNumber < rowCount; rowNumber++) {
    const { offset } = reader
    const cellCount = reader.array() - 1
    const kind = KINDS[reader.uint(1)] as Kind
    objects.push(createObject(kind, reader))
    let left = isBinary(kind) ? 0 : cellCount
    let cellsOffset = reader.offset
    let itemCount = skipCells(reader, left)
    if (itemCount < left) {
      open = null
      while (left > 0) {
        batches.push({ offset: cellsOffset, endOffset: reader.offset, rowNumber, kind, itemCount })
        yield
        left -= itemCount
        cellsOffset = reader.offset
        itemCount = skipCells(reader, left)
      }
      continue
    }
    if (open === null || offset - open.offset >= BATCH_BYTES) {
      open = { offset, endOffset: offset, rowNumber, kind: null, itemCount: 0 }
      batches.push(open)
      yield
    }
    // A byte array is complete, so it is decoded again only if it lies before another row of its batch.
    if (isBinary(kind)) continue
    open.endOffset = reader.offset
    open.itemCount = rowNumber - open.rowNumber + 1
  }
  if (reader.offset !== reader.bytes.length) throw new TypeError('the table ends early or late')
  return batches
}

/** Moves past one batch of a row's remaining cells, and returns their number. A key stays with its value. */
function skipCells(reader: MsgpackReader, left: number): number {
  const endOffset = reader.offset + BATCH_BYTES
  const most = Math.min(left, BATCH_CELLS)
  let count = 0
  for (; count < most && reader.offset < endOffset; count += 2) reader.skip(Math.min(2, most - count))
  return Math.min(count, most)
}

/** Creates an empty object, or reads a byte array into a buffer of its own. */
function createObject(kind: Kind, reader: MsgpackReader): object {
  switch (kind) {
    case 'Object':
      return {}
    case 'NullPrototype':
      return Object.create(null) as object
    case 'Array':
    case 'KeyedArray':
      return []
    case 'Map':
      return new Map()
    case 'Set':
      return new Set()
    case 'Date':
      return new Date(0)
    case 'Uint8Array':
      return reader.binaryCopy()
    case 'Buffer':
      return unpooledBufferOf(reader.binaryView())
    default:
      throw new TypeError('unknown kind of row')
  }
}

/** `Buffer.from` would put a small Buffer into Node's pool, where its `buffer` shows the bytes of others. */
function unpooledBufferOf(bytes: Uint8Array): Uint8Array {
  const copy = globalThis.Buffer.alloc(bytes.length)
  copy.set(bytes)
  return copy
}
