// Holds changes to an array, without touching it. It is a piece table: a sequence of ranges of the list below and of
// inserted items. So no operation depends on the list's length, not even an insertion at its start.
import { HOLE } from '../values/storable.js'
import type { ValueWrapper } from './keyed-overlay.js'
import type { ListTable } from './tables.js'

/** A range that is never empty. The two halves of a piece that was split share their items. */
interface Piece {
  /** Inserted items; null for a range of the list below. */
  readonly items: unknown[] | null
  readonly offset: number
  length: number
  /** The index of its first item in the whole list. */
  start: number
}

/** Replaces `deleteCount` items from `start`, which is an index of the list below. */
export interface Splice {
  readonly start: number
  readonly deleteCount: number
  readonly items: readonly unknown[]
}

export class ListOverlay implements ListTable {
  readonly below: ListTable
  length: number
  /** Replaced items of the list below, by their index there. */
  #patches: Map<number, unknown> | null = null
  readonly #pieces: Piece[] = []
  /** How many of the first pieces have a correct `start`. The others get it when a search reaches them. */
  #placedCount = 0

  constructor(below: ListTable) {
    this.below = below
    this.length = below.length
    if (this.length > 0) this.#pieces.push({ items: null, offset: 0, length: this.length, start: 0 })
  }

  get isChanged(): boolean {
    if (this.#patches !== null || this.length !== this.below.length) return true
    return this.#pieces.some((piece) => piece.items !== null)
  }

  /** The time of a splice grows with this. */
  get pieceCount(): number {
    return this.#pieces.length
  }

  get(index: number, wrapper?: ValueWrapper): unknown {
    if (index >= this.length) return HOLE
    const { items, offset, start } = this.#pieces[this.#find(index)] as Piece
    const at = offset + index - start
    if (items !== null) return items[at]
    if (this.#patches?.has(at)) return this.#patches.get(at)
    const item = this.below.get(at)
    return wrapper === undefined ? item : wrapper.wrap(item, at)
  }

  /** Replaces an item. The index must be less than the length. */
  set(index: number, value: unknown): void {
    const { items, offset, start } = this.#pieces[this.#find(index)] as Piece
    const at = offset + index - start
    if (items !== null) items[at] = value
    else (this.#patches ??= new Map()).set(at, value)
  }

  /** Like an array's `splice`, for a range within the list. */
  splice({ start, deleteCount, items }: Splice): void {
    const first = this.#splitAt(start)
    const removedCount = this.#splitAt(start + deleteCount) - first
    if (removedCount > 0) this.#pieces.splice(first, removedCount)
    this.#placedCount = Math.min(this.#placedCount, first)
    this.length += items.length - deleteCount
    if (items.length === 0) return
    const previous = this.#pieces[first - 1]
    if (previous?.items && previous.offset + previous.length === previous.items.length) {
      for (const item of items) previous.items.push(item)
      previous.length += items.length
    } else this.#pieces.splice(first, 0, { items: [...items], offset: 0, length: items.length, start })
  }

  /** Returns the net changes: the replaced items that remain, by their index below, and the splices in ascending order. */
  changes(): { readonly patches: ReadonlyMap<number, unknown>; readonly splices: readonly Splice[] } {
    const splices: Splice[] = []
    let start = 0
    let inserted: unknown[] = []
    const endSplice = (next: number): void => {
      if (next > start || inserted.length > 0) splices.push({ start, deleteCount: next - start, items: inserted })
      inserted = []
    }
    for (const { items, offset, length } of this.#pieces) {
      if (items === null) {
        endSplice(offset)
        start = offset + length
      } else for (let at = offset; at < offset + length; at++) inserted.push(items[at])
    }
    endSplice(this.below.length)
    const patches = new Map(this.#patches)
    for (const { start: first, deleteCount } of patches.size > 0 ? splices : []) {
      for (let at = first; at < first + deleteCount; at++) patches.delete(at)
    }
    return { patches, splices }
  }

  /** Makes a piece start at this index, and returns its position. */
  #splitAt(index: number): number {
    if (index === this.length) return this.#pieces.length
    const position = this.#find(index)
    const piece = this.#pieces[position] as Piece
    const headLength = index - piece.start
    if (headLength === 0) return position
    const tail = {
      items: piece.items,
      offset: piece.offset + headLength,
      length: piece.length - headLength,
      start: index,
    }
    piece.length = headLength
    this.#pieces.splice(position + 1, 0, tail)
    this.#placedCount += 1
    return position + 1
  }

  /** Returns the position of the piece that holds this index. A timeout may stop it anywhere without harm. */
  #find(index: number): number {
    const pieces = this.#pieces
    const lastPlaced = this.#placedCount === 0 ? undefined : pieces[this.#placedCount - 1]
    let next = lastPlaced === undefined ? 0 : lastPlaced.start + lastPlaced.length
    while (next <= index) {
      const piece = pieces[this.#placedCount] as Piece
      piece.start = next
      next += piece.length
      this.#placedCount += 1
    }
    let low = 0
    let high = this.#placedCount - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((pieces[middle] as Piece).start <= index) low = middle
      else high = middle - 1
    }
    return low
  }
}
