// Items ordered by expiry time, in a radix tree keyed by the digits of that time and, within one millisecond, by the
// digits of the name's hash. Each branch stores totals such as its item count. Due items are therefore removed as a few
// whole branches, without visiting each item. The tree reads no clock: entry timestamps decide what has expired.

/** Totals for a group of items, so that the whole group can be removed in one step. */
export interface DueTotals<Self> {
  /** The number of items in the group. */
  readonly keys: number
  add(other: Self): void
  subtract(other: Self): void
}

/** Options of `DueTree`. */
export interface DueTreeOptions<Item, Totals extends DueTotals<Totals>> {
  /** When the item expires, in whole ms since 1970, up to 2^53. Must not change while the item is in the tree. */
  readonly dueOf: (item: Item) => number
  /** A 32-bit hash that is the same on every node. */
  readonly hashOf: (name: string) => number
  /**
   * Factories for the totals that each branch stores (such as the item count): `none` for an empty group, `of` for a
   * single item.
   */
  readonly totals: {
    /** Returns the totals, such as the item count, of an empty group of items. Must return a new object each time. */
    none(): Totals
    of(name: string, item: Item): Totals
  }
  /** Maximum number of items in a leaf; a leaf with more becomes a branch. @defaultValue 512 */
  readonly leafKeys?: number | undefined
}

const BASE = 64
const DIGIT_BITS = 6
/** Number of base-64 digits in a time of up to 2^53 ms. The last five digits are the time's lower 30 bits. */
const TIME_DIGITS = 9
const LOW_DIGITS = 5
const LOW = 2 ** (LOW_DIGITS * DIGIT_BITS)
const HASH_DIGITS = 5
/** Default leaf capacity, large enough that few leaves are nearly empty. */
const LEAF_KEYS = 512

/** A subtree of items that expire at about the same time. It is immutable once removed from the tree. */
export class DueBranch<Item, Totals> {
  /** Totals, such as the item count, over all items in this subtree. */
  readonly totals: Totals
  /** The names in a leaf, in any order; empty for a branch. */
  readonly names: string[] = []
  /** The items in a leaf, in the same order as `names`. */
  readonly items: Item[] = []
  /** The child branches, indexed by the next digit of the key; null in a leaf. */
  children: (DueBranch<Item, Totals> | undefined)[] | null = null

  constructor(totals: Totals) {
    this.totals = totals
  }
}

/**
 * Items ordered by expiry time. Adding an item, removing one and taking the due ones cost the same with a million items
 * as with a thousand.
 */
export class DueTree<Item, Totals extends DueTotals<Totals>> {
  readonly #dueOf: (item: Item) => number
  readonly #hashOf: (name: string) => number
  readonly #totals: DueTreeOptions<Item, Totals>['totals']
  readonly #leafKeys: number
  readonly #root: DueBranch<Item, Totals>
  /** No item in the tree expires before this time. */
  #cachedEarliest = Number.POSITIVE_INFINITY

  constructor({ dueOf, hashOf, totals, leafKeys = LEAF_KEYS }: DueTreeOptions<Item, Totals>) {
    this.#dueOf = dueOf
    this.#hashOf = hashOf
    this.#totals = totals
    this.#leafKeys = leafKeys
    this.#root = this.#newBranch()
  }

  /** The number of items in the tree. */
  get size(): number {
    return this.#root.totals.keys
  }

  /**
   * Adds an item under `name`.
   * @param totals - the item's contribution to the branch totals, if already computed
   */
  add(name: string, item: Item, totals: Totals = this.#totals.of(name, item)): void {
    this.#cachedEarliest = Math.min(this.#cachedEarliest, this.#dueOf(item))
    this.#insert(this.#root, 0, name, item, totals)
  }

  /**
   * Removes an item: the same object that was added, or an equal number or string. Returns whether it was there.
   * @param totals - the totals that it was added with
   */
  remove(name: string, item: Item, totals: Totals = this.#totals.of(name, item)): boolean {
    return this.#remove(this.#root, 0, { name, item, totals })
  }

  /** When the next item expires, ms since 1970; null when there is none. */
  next(): number | null {
    const leaf = this.#firstLeaf()
    if (leaf === null) return null
    let earliest = Number.POSITIVE_INFINITY
    for (const item of leaf.items) earliest = Math.min(earliest, this.#dueOf(item))
    return earliest
  }

  /** Removes all items that expire at or before `now`, and returns them as a few branches, however many items there are. */
  takeDue(now: number): readonly DueBranch<Item, Totals>[] {
    if (now < this.#cachedEarliest) return []
    const due: DueBranch<Item, Totals>[] = []
    this.#cutDue(this.#root, { level: 0, start: 0, now, due })
    this.#cachedEarliest = this.next() ?? Number.POSITIVE_INFINITY
    return due
  }

  /**
   * Removes up to `limit` items that expire at or before `now`, the earliest first. Equal trees return them in the same order, however the
   * trees were built, so a state machine can leave the rest for its next entry.
   */
  takeFirst(now: number, limit: number): readonly (readonly [name: string, item: Item])[] {
    const taken: (readonly [string, Item])[] = []
    while (taken.length < limit && now >= this.#cachedEarliest) {
      const due = this.#dueInOrder(this.#firstLeaf(), now).slice(0, limit - taken.length)
      if (due.length === 0) break
      for (const [name, item] of due) this.remove(name, item)
      taken.push(...due)
    }
    if (taken.length > 0) this.#cachedEarliest = this.next() ?? Number.POSITIVE_INFINITY
    return taken
  }

  #newBranch(): DueBranch<Item, Totals> {
    return new DueBranch(this.#totals.none())
  }

  /** Returns the leaf with the earliest items; null if the tree is empty. */
  #firstLeaf(): DueBranch<Item, Totals> | null {
    let branch = this.#root
    while (branch.children !== null) {
      const first = branch.children.find((child) => child !== undefined)
      if (first === undefined) return null
      branch = first
    }
    return branch.items.length === 0 ? null : branch
  }

  #insert(start: DueBranch<Item, Totals>, startLevel: number, name: string, item: Item, totals: Totals): void {
    let branch = start
    for (let level = startLevel; ; level++) {
      branch.totals.add(totals)
      if (branch.children === null) {
        branch.names.push(name)
        branch.items.push(item)
        if (branch.items.length > this.#leafKeys && level < TIME_DIGITS + HASH_DIGITS) this.#split(branch, level)
        return
      }
      branch = branch.children[this.#digitOf(name, item, level)] ??= this.#newBranch()
    }
  }

  #remove(branch: DueBranch<Item, Totals>, level: number, wanted: Wanted<Item, Totals>): boolean {
    const { name, item, totals } = wanted
    if (branch.children === null) {
      let at = branch.items.indexOf(item)
      while (at !== -1 && branch.names[at] !== name) at = branch.items.indexOf(item, at + 1)
      if (at === -1) return false
      takeOut(branch, at)
    } else {
      const digit = this.#digitOf(name, item, level)
      const child = branch.children[digit]
      if (child === undefined || !this.#remove(child, level + 1, wanted)) return false
      if (child.totals.keys === 0) branch.children[digit] = undefined
    }
    branch.totals.subtract(totals)
    return true
  }

  #split(leaf: DueBranch<Item, Totals>, level: number): void {
    const children = Array.from({ length: BASE }, (): DueBranch<Item, Totals> | undefined => undefined)
    for (const [name, item] of itemsOf(leaf)) {
      const child = (children[this.#digitOf(name, item, level)] ??= this.#newBranch())
      this.#insert(child, level + 1, name, item, this.#totals.of(name, item))
    }
    leaf.names.length = 0
    leaf.items.length = 0
    leaf.children = children
  }

  #digitOf(name: string, item: Item, level: number): number {
    return level < TIME_DIGITS
      ? timeDigit(this.#dueOf(item), level)
      : hashDigit(this.#hashOf(name), level - TIME_DIGITS)
  }

  /**
   * Moves the expired items of a branch to the `due` list, and returns their totals. `start` is the beginning of the
   * time range that the branch covers.
   */
  #cutDue(branch: DueBranch<Item, Totals>, cut: Cut<Item, Totals>): Totals {
    const { level, start, now, due } = cut
    const lost = this.#totals.none()
    const { children } = branch
    if (children === null) {
      const leaf = this.#cutLeaf(branch, now)
      if (leaf.items.length > 0) due.push(leaf)
      lost.add(leaf.totals)
    } else {
      // The time span of each child. The recursion never reaches the levels keyed by hash: items there share one expiry
      // time, so they are removed together with their parent branch.
      const width = BASE ** (TIME_DIGITS - 1 - level)
      for (const [digit, child] of children.entries()) {
        const from = start + digit * width
        if (from > now) break
        if (child === undefined) continue
        if (from + width - 1 <= now) {
          due.push(child)
          lost.add(child.totals)
          children[digit] = undefined
          continue
        }
        lost.add(this.#cutDue(child, { level: level + 1, start: from, now, due }))
        if (child.totals.keys === 0) children[digit] = undefined
      }
    }
    branch.totals.subtract(lost)
    return lost
  }

  /** Moves the expired items of a leaf into a new leaf, and returns the new leaf. */
  #cutLeaf(branch: DueBranch<Item, Totals>, now: number): DueBranch<Item, Totals> {
    const leaf = this.#newBranch()
    const { names, items } = branch
    for (let at = items.length - 1; at >= 0; at--) {
      const name = names[at]
      const item = items[at]
      if (name === undefined || item === undefined || this.#dueOf(item) > now) continue
      takeOut(branch, at)
      leaf.names.push(name)
      leaf.items.push(item)
      leaf.totals.add(this.#totals.of(name, item))
    }
    return leaf
  }

  /**
   * Returns the expired items of a leaf, earliest first. Ties are broken by the hash of the name, as in the tree
   * itself, so the order doesn't depend on whether the leaf was split.
   */
  #dueInOrder(leaf: DueBranch<Item, Totals> | null, now: number): (readonly [string, Item])[] {
    const due = leaf === null ? [] : [...itemsOf(leaf)].filter(([, item]) => this.#dueOf(item) <= now)
    return due.sort(([oneName, one], [otherName, other]) => {
      const later = this.#dueOf(one) - this.#dueOf(other)
      if (later !== 0) return later
      const hash = this.#hashOf(oneName)
      const otherHash = this.#hashOf(otherName)
      for (let digit = 0; digit < HASH_DIGITS; digit++) {
        const further = hashDigit(hash, digit) - hashDigit(otherHash, digit)
        if (further !== 0) return further
      }
      return oneName < otherName ? -1 : 1
    })
  }
}

interface Wanted<Item, Totals> {
  readonly name: string
  readonly item: Item
  readonly totals: Totals
}

interface Cut<Item, Totals> {
  readonly level: number
  readonly start: number
  readonly now: number
  readonly due: DueBranch<Item, Totals>[]
}

/** The items of a leaf. */
function* itemsOf<Item>({ names, items }: DueBranch<Item, unknown>): Generator<readonly [string, Item]> {
  for (const [at, item] of items.entries()) yield [names[at] ?? '', item]
}

/** Removes the item at position `at` from a leaf, by moving the leaf's last item into its place. */
function takeOut<Item>({ names, items }: DueBranch<Item, unknown>, at: number): void {
  const name = names.pop()
  const item = items.pop()
  if (name === undefined || item === undefined || at === names.length) return
  names[at] = name
  items[at] = item
}

/** Returns the digit of `due` at a tree level. Uses 32-bit arithmetic, because it runs for each level of each write. */
function timeDigit(due: number, level: number): number {
  const isLow = level >= TIME_DIGITS - LOW_DIGITS
  const part = isLow ? due % LOW : Math.floor(due / LOW)
  const below = (isLow ? TIME_DIGITS : TIME_DIGITS - LOW_DIGITS) - 1 - level
  return (part >>> (below * DIGIT_BITS)) & (BASE - 1)
}

function hashDigit(hash: number, digit: number): number {
  return (hash >>> (digit * DIGIT_BITS)) & (BASE - 1)
}
