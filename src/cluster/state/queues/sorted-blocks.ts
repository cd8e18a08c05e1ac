// A set that keeps its items in order, as a list of short sorted blocks: two binary searches find the place of an item, and only its
// block has to make room. The order depends on the items alone, so a set built from a snapshot behaves like the original.

/** A longer block is split. Neighbours that would fill half of one are joined. */
const BLOCK_ITEMS = 512

export class SortedBlocks<Item> {
  readonly #compare: (one: Item, other: Item) => number
  /** None is empty. */
  readonly #blocks: Item[][] = []
  #size = 0

  /** @param compare - 0 only for one and the same item, which doesn't change while it is in here */
  constructor(compare: (one: Item, other: Item) => number) {
    this.#compare = compare
  }

  get first(): Item | undefined {
    return this.#blocks[0]?.[0]
  }

  get size(): number {
    return this.#size
  }

  /** Like an array's `slice`, for indexes from 0. It steps over whole blocks. */
  slice(start: number, end: number): Item[] {
    const items: Item[] = []
    let at = 0
    for (const block of this.#blocks) {
      if (at >= end) break
      if (at + block.length > start) items.push(...block.slice(Math.max(0, start - at), end - at))
      at += block.length
    }
    return items
  }

  /** @param isBefore - true for the first items, and for none after those */
  countOf(isBefore: (item: Item) => boolean): number {
    let count = 0
    for (const block of this.#blocks) {
      if (!isBefore(block.at(-1) as Item)) return count + block.findIndex((item) => !isBefore(item))
      count += block.length
    }
    return count
  }

  add(item: Item): void {
    this.#size += 1
    const at = this.#blockOf(item)
    const block = this.#blocks[at]
    if (block === undefined) this.#blocks.push([item])
    else {
      block.splice(this.#placeIn(block, item), 0, item)
      if (block.length > BLOCK_ITEMS) this.#blocks.splice(at + 1, 0, block.splice(BLOCK_ITEMS / 2))
    }
  }

  /** Does nothing if it isn't here. */
  delete(item: Item): void {
    const at = this.#blockOf(item)
    const block = this.#blocks[at] ?? []
    const place = this.#placeIn(block, item)
    if (block[place] !== item) return
    block.splice(place, 1)
    this.#size -= 1
    const before = this.#blocks[at - 1]
    const fitsBefore = before !== undefined && before.length + block.length <= BLOCK_ITEMS / 2
    if (fitsBefore) before.push(...block)
    if (fitsBefore || block.length === 0) this.#blocks.splice(at, 1)
  }

  /** The first block that doesn't end before the item, or else the last one. */
  #blockOf(item: Item): number {
    let [low, high] = [0, this.#blocks.length - 1]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#compare(this.#blocks[middle]?.at(-1) as Item, item) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  #placeIn(block: readonly Item[], item: Item): number {
    let [low, high] = [0, block.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#compare(block[middle] as Item, item) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
