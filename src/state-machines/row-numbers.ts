// Numbers the objects of a state in the order in which they are found. A Map that grows rehashes all its entries in
// one go, which takes 0.2 s at a million, so the numbers are spread over several.

/** A Map takes this many objects, or a third of all earlier ones if that is more: each further Map slows every lookup. */
const MIN_MAP_SIZE = 2 ** 20

export class RowNumbers {
  /** The objects by row number. */
  readonly objects: object[] = []
  readonly #fullMaps: Map<object, number>[] = []
  #newest = new Map<object, number>()

  /** Returns the object's row number, which is the next free one for a new object. */
  of(value: object): number {
    let known = this.#newest.get(value)
    for (const map of this.#fullMaps) known ??= map.get(value)
    if (known !== undefined) return known
    if (this.#newest.size >= Math.max(MIN_MAP_SIZE, this.objects.length / 4)) {
      this.#fullMaps.push(this.#newest)
      this.#newest = new Map()
    }
    this.#newest.set(value, this.objects.length)
    return this.objects.push(value) - 1
  }
}
