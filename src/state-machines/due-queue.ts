// Named items ordered by expiry time, for callers that remove them one by one.
import { type DueTotals, DueTree } from './due-tree.js'

/** Totals for a `DueTree` that track only the number of items in each subtree. */
export class ItemCount implements DueTotals<ItemCount> {
  keys: number

  constructor(keys: number) {
    this.keys = keys
  }

  add({ keys }: ItemCount): void {
    this.keys += keys
  }

  subtract({ keys }: ItemCount): void {
    this.keys -= keys
  }
}

/**
 * Named items of a state machine, ordered by expiry time. Use `next()` for a `DueTicker` and `takeFirst(context.timestamp, limit)` in
 * `apply`. The cost per entry is the same with a million items as with a thousand.
 */
export class DueQueue<Item> extends DueTree<Item, ItemCount> {
  /** @param dueOf - when an item expires, in whole ms since 1970. It must not change while the item is in the queue */
  constructor(dueOf: (item: Item) => number) {
    super({ dueOf, hashOf, totals: { none: () => new ItemCount(0), of: () => new ItemCount(1) } })
  }
}

/**
 * FNV-1a with an extra mixing step, so that names differing only in their last characters don't collide. It must never
 * change, because it determines the order in which replicated state machines remove items.
 */
function hashOf(name: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193)
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> 0
}
