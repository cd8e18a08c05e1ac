// Finds the items whose range contains a key, without visiting the others. An item is filed under the prefix that all keys
// of its range share, so a lookup costs one probe for each distinct length of such a prefix.
import { commonPrefixLength, contains, type Range } from '../keys.js'

export class RangeIndex<Item extends { readonly range: Range }> {
  readonly #byLength = new Map<number, Map<string, Set<Item>>>()

  get isEmpty(): boolean {
    return this.#byLength.size === 0
  }

  add(item: Item): void {
    const prefix = prefixOf(item.range)
    const byPrefix = this.#byLength.getOrInsert(prefix.length, new Map())
    byPrefix.getOrInsert(prefix, new Set()).add(item)
  }

  delete(item: Item): void {
    const prefix = prefixOf(item.range)
    const byPrefix = this.#byLength.get(prefix.length)
    const items = byPrefix?.get(prefix)
    if (items?.delete(item) === true && items.size === 0) byPrefix?.delete(prefix)
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length)
  }

  matching(key: string): Item[] {
    const found: Item[] = []
    for (const [length, byPrefix] of this.#byLength) {
      for (const item of byPrefix.get(key.slice(0, length)) ?? []) if (contains(item.range, key)) found.push(item)
    }
    return found
  }

  all(): Item[] {
    return [...this.#byLength.values()].flatMap((byPrefix) => [...byPrefix.values()].flatMap((items) => [...items]))
  }
}

function prefixOf({ gte, lt }: Range): string {
  return gte.slice(0, commonPrefixLength(gte, lt))
}
