// A map for millions of keys. A Map that grows rehashes all its entries in one go, which takes 0.1 s at half a million, so
// the entries are spread over several.

/** A Map takes this many entries, or a third of all earlier ones if that is more: each further Map slows every lookup. */
const MIN_SHARD_SIZE = 2 ** 19

export class ShardedMap<Key, Value> {
  size = 0
  readonly #fullShards: Map<Key, Value>[] = []
  #newest = new Map<Key, Value>()

  get(key: Key): Value | undefined {
    let known = this.#newest.get(key)
    for (const shard of this.#fullShards) known ??= shard.get(key)
    return known
  }

  /** Adds a key that the map doesn't have. */
  add(key: Key, value: Value): void {
    if (this.#newest.size >= Math.max(MIN_SHARD_SIZE, this.size / 4)) {
      this.#fullShards.push(this.#newest)
      this.#newest = new Map()
    }
    this.#newest.set(key, value)
    this.size += 1
  }
}
