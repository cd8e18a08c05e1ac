// Numbers the objects of a state in the order in which they are found.
import { ShardedMap } from './sharded-map.js'

export class RowNumbers {
  /** The objects by row number. */
  readonly objects: object[] = []
  readonly #numbers = new ShardedMap<object, number>()

  /** Returns the object's row number, which is the next free one for a new object. */
  of(value: object): number {
    const known = this.#numbers.get(value)
    if (known !== undefined) return known
    this.#numbers.add(value, this.objects.length)
    return this.objects.push(value) - 1
  }
}
