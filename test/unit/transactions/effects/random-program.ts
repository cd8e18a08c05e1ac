// Turns a list of numbers into a program that reads and changes any state. Given equal states, it makes the same
// choices, so it can run on a view and on plain data. It records everything that it observes.
import { describeGraph, isLeaf, isObject, put } from '../values/graphs.js'

type Step = () => unknown

const KEYS = ['a', 'b', 'c', '2', '1', '__proto__', 'constructor', 'length', '\ud800', 'toString']
const FIELDS = ['a', 'b', 'z']
const PRIMITIVES = [0, -0, 1, 1.5, Number.NaN, Infinity, 2n ** 70n, 'x', '\udc00é', '', null, undefined, true]
const INDEXES = [0, 1, 2, 3, -1, -2, 9, 1.5, -0.5, undefined]
const UNSTORABLE = [() => 1, new URL('http://localhost'), Symbol('s'), new Map([[{}, 1]]), new Array(3)]

/** What a program returns after it has stored a value that can't be stored. */
export const STORED_BAD_VALUE = 'stored a bad value'

export class RandomProgram {
  readonly observations: string[] = []
  readonly #choices: readonly number[]
  readonly #state: object
  readonly #heldObjects: object[] = []
  #position = 0

  constructor(choices: readonly number[], state: object) {
    this.#choices = choices
    this.#state = state
  }

  run(): unknown {
    const ending = this.#below(12)
    for (let count = 1 + this.#below(10); count > 0; count--) {
      const step = this.#pick(this.#stepsFor(this.#walk()))
      this.observations.push(describeGraph(step()))
    }
    if (ending === 11) throw Object.assign(new RangeError('refused'), { detail: this.#walk() })
    if (ending !== 10) return this.#value()
    put(this.#state, 'bad', this.#pick(UNSTORABLE))
    return STORED_BAD_VALUE
  }

  #below(limit: number): number {
    return (this.#choices[this.#position++] ?? 0) % limit
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item
  }

  /** Returns an object of the state, or one that the program has held, even if it has left the state since. */
  #walk(): object {
    let object = this.#heldObjects.length > 0 && this.#below(3) === 0 ? this.#pick(this.#heldObjects) : this.#state
    for (let depth = this.#below(4); depth > 0 && !isLeaf(object); depth--) {
      // A view reads a field in another way if nothing has listed or changed the object's keys.
      const fields = FIELDS.map((name): unknown => Reflect.get(object, name))
      this.observations.push(fields.map(rankOf).join())
      const values: unknown[] = object instanceof Map ? [...object.values()] : Object.values(object)
      object = this.#pick(values.filter(isObject)) ?? object
    }
    this.#heldObjects.push(object)
    return object
  }

  #value(depth = 0): unknown {
    if (depth > 1 || this.#below(3) === 0) return this.#pick(PRIMITIVES)
    if (this.#below(3) === 0) return this.#walk()
    const inner = (): unknown => this.#value(depth + 1)
    const object = this.#pick<() => object>([
      () => ({ a: inner(), b: inner() }),
      () => put(Object.create(null), this.#pick(KEYS), inner()),
      () => Array.from({ length: this.#below(7) }, inner),
      () => new Map<unknown, unknown>().set(this.#pick(PRIMITIVES), inner()).set('a', inner()),
      () => new Set([this.#pick(PRIMITIVES), 1]),
      () => new Date(this.#below(9) || Number.NaN),
      () => Uint8Array.of(this.#below(9), 2),
      () => Buffer.from([1, this.#below(9)]),
    ])()
    this.#heldObjects.push(object)
    return object
  }

  #stepsFor(object: object): Step[] {
    if (object instanceof Date) return [() => object.setTime(this.#below(9) || Number.NaN), () => object.getTime()]
    if (object instanceof Uint8Array) return [() => object.reverse(), () => object.subarray(1).fill(this.#below(9))[0]]
    if (object instanceof Set) return this.#setSteps(object)
    if (object instanceof Map) return this.#mapSteps(object)
    if (!Array.isArray(object)) return this.#objectSteps(object as Record<string, unknown>)
    return this.#below(3) === 0 ? this.#arrayReads(object) : this.#arrayWrites(object)
  }

  #setSteps(set: Set<unknown>): Step[] {
    const member = this.#pick(PRIMITIVES)
    return [
      () => set.add(member),
      () => set.add(member).add(7),
      () => set.delete(member),
      () => set.delete(1) && set.add(1),
      () => [set.has(member), set.size],
      () => set.union(new Set([5])),
      () => new Set([1, 0, 'x']).intersection(set),
      () => set.isSubsetOf(set),
      () => set.symmetricDifference(new Set([1])),
      () => set.values().drop(1).toArray(),
      () => this.#below(4) === 1 && set.clear(),
    ]
  }

  #mapSteps(map: Map<unknown, unknown>): Step[] {
    const key = this.#pick([...PRIMITIVES, ...map.keys()])
    const changeInLoop = (): unknown[] => {
      const seen: unknown[] = []
      for (const [each, value] of map) {
        if (seen.push(each, value) > 10) continue
        if (this.#below(3) === 0) map.delete(each)
        map.set(this.#pick([each, key, 'later']), this.#pick([value, 1]))
      }
      return seen
    }
    return [
      () => map.set(key, this.#value()),
      () => map.set(key, this.#value()),
      () => map.delete(key),
      () => [map.get(key), map.has(key), map.size],
      () => map.getOrInsert(key, this.#value()),
      () => map.getOrInsertComputed(key, (given) => [given]),
      () => map.keys().take(2).toArray(),
      () => this.#below(4) === 1 && map.clear(),
      () => new Map(map),
      () => Map.groupBy(map.values(), rankOf),
      changeInLoop,
    ]
  }

  #arrayWrites(array: unknown[]): Step[] {
    const index = (): number => this.#pick(INDEXES) as number
    const values = (): unknown[] => Array.from({ length: this.#below(3) }, () => this.#value())
    return [
      () => array.push(this.#value(), this.#value()),
      () => array.pop(),
      () => array.shift(),
      () => array.unshift(...values()),
      () => array.splice(index(), index(), ...values()),
      () => array.splice(this.#below(array.length + 1), this.#below(2), ...values()),
      () => array.splice(index()),
      () => Reflect.apply(array.splice, array, []),
      () => array.sort((one, other) => rankOf(one).localeCompare(rankOf(other))),
      () => array.reverse(),
      () => array.fill(this.#value(), index(), index()),
      () => array.copyWithin(index(), index()),
      () => Reflect.set(array, 'length', this.#below(array.length + 1)),
      () => Reflect.set(array, this.#below(array.length + 1), this.#value()),
      () => Array.prototype.splice.call(array, this.#below(2), 1),
      () => Array.prototype.unshift.call(array, this.#value(), 1),
      () => array.filter((_item, at) => at % 2 === 0 && array.pop() !== null),
    ]
  }

  #arrayReads(array: unknown[]): Step[] {
    const visited: unknown[] = []
    return [
      () => array.indexOf(this.#walk()),
      () => array.toReversed().concat(array),
      () => array.filter(isObject),
      () => array.map((item, at, whole) => [item, at, whole === array]),
      () => [array.some(isObject), array.every(isObject), array.find(isObject), array.at(-1)],
      () => [array.forEach((item) => void visited.push(item)), visited],
      () => [Object.keys(array), ...array, ...array.entries()],
    ]
  }

  #objectSteps(object: Record<string, unknown>): Step[] {
    const key = this.#pick(KEYS)
    const listKeys = (): string[] => {
      const keys: string[] = []
      for (const each in object) keys.push(each)
      return keys
    }
    return [
      () => put(object, key, this.#value()),
      () => key === '__proto__' || Reflect.set(object, key, this.#value()),
      () => key === '__proto__' || Reflect.set(object, key, this.#value()),
      () => Reflect.deleteProperty(object, key),
      () => [key in object, Object.hasOwn(object, key)],
      () => ({ ...object }),
      () => Object.assign(object, { z: this.#value() }),
      listKeys,
    ]
  }
}

function rankOf(value: unknown): string {
  return isObject(value) ? 'object' : String(value)
}
