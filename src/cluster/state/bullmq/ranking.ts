// Sorts the BullMQ queues by one of their sizes, so that eviction finds the largest without visiting the others.
import { SortedBlocks } from '../queues/sorted-blocks.js'
import type { BullTable } from './table.js'

type SizeName = 'completedSize' | 'evictableSize'

export class Ranking {
  readonly #size: SizeName
  /** The queues whose size isn't 0, largest first. */
  readonly #tables: SortedBlocks<BullTable>

  constructor(size: SizeName) {
    this.#size = size
    this.#tables = new SortedBlocks(
      (one, other) => other[size] - one[size] || Number(one.name > other.name) - Number(one.name < other.name),
    )
  }

  get largest(): BullTable | undefined {
    return this.#tables.first
  }

  /** Adds to a queue's size, or subtracts from it if `growth` is negative. */
  grow(table: BullTable, growth: number): void {
    // The first queue stays first if it grows.
    const staysFirst = growth > 0 && this.largest === table
    if (!staysFirst) this.#tables.delete(table)
    table[this.#size] += growth
    if (!staysFirst && table[this.#size] > 0) this.#tables.add(table)
  }
}
