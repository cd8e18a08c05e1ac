// The rows that a concurrent snapshot has saved. Short rows share large arrays, because two further objects for each of
// millions would double the heap, and the pauses of its garbage collection.
import type { Kind } from '../node/application/plain-data.js'
import { ShardedMap } from './sharded-map.js'
import type { Row } from './state-table.js'

const PAGE_CELLS = 2 ** 15
const MAX_SHORT_ROW_CELLS = 64

export class SavedRows {
  /** Where each object's row begins, counted across the pages. */
  readonly #offsets = new ShardedMap<object, number>()
  /** A short row is its length, kind and contents. Any other takes one cell. */
  readonly #pages: unknown[][] = []

  has(value: object): boolean {
    return this.#offsets.get(value) !== undefined
  }

  /** Returns the object's row, or what a snapshot would lose of it; undefined if it isn't saved. */
  get(value: object): Row | string | undefined {
    const offset = this.#offsets.get(value)
    if (offset === undefined) return undefined
    const page = this.#pages[Math.floor(offset / PAGE_CELLS)] as unknown[]
    const at = offset % PAGE_CELLS
    const first = page[at] as number | Row | string
    if (typeof first !== 'number') return first
    return { kind: page[at + 1] as Kind, contents: page.slice(at + 2, at + 2 + first) }
  }

  /** Saves the row of an object that has none yet. */
  add(value: object, row: Row | string): void {
    let page = this.#pages.at(-1)
    if (page === undefined || page.length + 2 + MAX_SHORT_ROW_CELLS > PAGE_CELLS) {
      page = []
      this.#pages.push(page)
    }
    this.#offsets.add(value, (this.#pages.length - 1) * PAGE_CELLS + page.length)
    if (typeof row === 'string' || row.contents.length > MAX_SHORT_ROW_CELLS) page.push(row)
    else page.push(row.contents.length, row.kind, ...row.contents)
  }
}
