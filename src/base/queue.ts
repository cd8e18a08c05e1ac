// A queue with O(1) push, shift and pop. `Array.shift` would move all remaining items.

/** Number of vacated slots at the front that are tolerated before the array is compacted. */
const MAX_VACATED = 1_024

export class Queue<Item extends object> {
  /** Backing array. The slots before `#head` are vacated. */
  #items: (Item | undefined)[]
  #head = 0

  /** @param items - the initial items; the queue takes ownership of the array without copying it */
  constructor(items: Item[] = []) {
    this.#items = items
  }

  get size(): number {
    return this.#items.length - this.#head
  }

  get first(): Item | undefined {
    return this.#items[this.#head]
  }

  get last(): Item | undefined {
    return this.#items.at(-1)
  }

  /** The item at `position`, 0 for the first; undefined beyond the last. */
  at(position: number): Item | undefined {
    return this.#items[this.#head + position]
  }

  toArray(): Item[] {
    return this.#items.slice(this.#head) as Item[]
  }

  push(item: Item): void {
    this.#items.push(item)
  }

  /** Removes the first item. */
  shift(): Item | undefined {
    const item = this.#items[this.#head]
    if (item === undefined) return undefined
    this.#items[this.#head] = undefined
    this.#head += 1
    if (this.#head > MAX_VACATED && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }

  /** Removes the last item. */
  pop(): Item | undefined {
    return this.size === 0 ? undefined : this.#items.pop()
  }
}
