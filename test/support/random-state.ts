// Generates states for `createStateMachine` from a seed. test/golden/plain-state-1.txt depends on every draw, so add
// new kinds of values to a test of their own.
import { runInNewContext } from 'node:vm'
import { SeededRandom } from './seeded-random.js'

type State = Record<string, unknown>

/** Values on both sides of each change in the width of a MessagePack header or number. */
const LENGTHS = [0, 1, 15, 16, 31, 32, 63, 64, 65, 255, 256]
const INTEGERS = [0, 31, 32, 127, 128, 255, 256, 65_535, 65_536, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53]
const CHARACTERS = ['a', 'é', '€', '😀', '\ufeff', '\ud800', '\0']
const KEYS = ['a', 'b', '', '0', '7', '-1', '4294967295', '__proto__', 'constructor', 'toJSON', 'toString', '\udc00']

const hidden = (target: object): object => Object.defineProperty(target, 'hidden', { value: 1 })
const getter = (target: object, key: string): object =>
  Object.defineProperty(target, key, { get: () => 1, enumerable: true })

/** Values that a snapshot refuses. */
const REFUSED: readonly (() => unknown)[] = [
  () => () => {},
  () => Symbol('value'),
  () => new (class Account {})(),
  () => new (class List extends Array {})(),
  () => new (class Cache extends Map {})(),
  () => Object.create({ inherited: 1 }) as unknown,
  () => Object.create(Array.prototype) as unknown,
  () => Object.setPrototypeOf([], Map.prototype) as unknown,
  () => Int32Array.of(1),
  () => /a/,
  () => hidden({ a: 1 }),
  () => hidden([1]),
  () => hidden(new Set()),
  () => getter({ a: () => {} }, 'b'),
  () => getter([1], 'b'),
  () => getter(new Array(3), '1'),
  () => getter({ [Symbol('key')]: 1 }, 'b'),
  () => ({ a: () => {}, [Symbol('key')]: 1 }),
  () => Object.defineProperty({}, Symbol('key'), { value: 1 }),
  () => Object.assign([1], { [Symbol('key')]: 1 }),
  () => Object.assign(new Map(), { [Symbol('key')]: 1 }),
  () => Object.assign(new Date(1), { named: 1 }),
]

/** Values that a snapshot accepts, although they aren't restored exactly. */
const CONVERTED: readonly (() => unknown)[] = [
  () => runInNewContext('[{ a: new Map([[1, new Set([2])]]) }, new Date(3), Uint8Array.of(4), [, 5]]') as unknown,
  () => getter([1, 2], '1'),
  () => Object.assign(Uint8Array.of(1), { named: 1 }),
  () => Object.setPrototypeOf([1], null) as unknown,
  () => new Proxy({ a: 1 }, { get: (_, key) => String(key) }),
  () => new Date(Number.NaN),
]

/** @param hasOddValues - whether the state may hold values that a snapshot refuses or converts */
export function randomState(seed: number, hasOddValues: boolean): State {
  const random = new SeededRandom(seed)
  const state: State = {}
  const objects: object[] = [state]
  const objectCount = random.of(1, 5, 20, 100, 600)
  // The second kind of state is a long chain.
  const nextParent = random.oneIn(5) ? () => objects.at(-1)! : () => random.of(...objects)
  while (objects.length < objectCount) {
    const child = emptyObject(random)
    put(random, nextParent(), child)
    objects.push(child)
  }
  for (let left = 3 * objectCount; left > 0; left--) {
    put(random, random.of(...objects), random.oneIn(8) ? random.of(...objects) : leaf(random))
  }
  for (let left = hasOddValues ? random.below(3) : 0; left > 0; left--) {
    put(random, random.of(...objects), random.of(...(random.flag ? REFUSED : CONVERTED))())
  }
  return state
}

function emptyObject(random: SeededRandom): object {
  return random.of<object>({}, {}, [], [], new Array(random.below(3)), new Map(), new Set(), Object.create(null))
}

/** Adds a value without replacing another, so that every object stays reachable. */
function put(random: SeededRandom, parent: object, value: unknown): void {
  if (parent instanceof Set) parent.add(value)
  else if (parent instanceof Map) parent.set(random.flag || parent.has(value) ? `k${parent.size}` : value, value)
  else if (Array.isArray(parent) && !random.oneIn(10)) parent.push(value)
  else {
    // An array with its own `constructor` would confuse the comparison of a test.
    let key = Array.isArray(parent) ? 'named' : random.flag ? random.of(...KEYS) : text(random)
    while (Object.hasOwn(parent, key)) key += '+'
    Object.defineProperty(parent, key, { value, enumerable: true, writable: true, configurable: true })
  }
}

function leaf(random: SeededRandom): unknown {
  return random.of<() => unknown>(
    () => text(random),
    () => text(random),
    () => random.of(...INTEGERS) * random.of(1, -1) - random.below(2),
    () =>
      random.of<unknown>(
        -0,
        0.1,
        Number.NaN,
        Number.NEGATIVE_INFINITY,
        null,
        undefined,
        true,
        false,
        0n,
        1n,
        -(2n ** 70n),
      ),
    () => new Date(random.of(0, -1, 1.7e12)),
    () => new Uint8Array(random.of(...LENGTHS)).fill(random.of(0, 0xd3, 0xef)),
    () => Buffer.alloc(random.of(...LENGTHS), random.below(256)),
  )()
}

function text(random: SeededRandom): string {
  return random.of('', ...CHARACTERS) + random.of(...CHARACTERS).repeat(random.of(...LENGTHS))
}

/** Lengths on both sides of the limit for listing an array's keys, and of a batch of a restore. */
const ARRAY_LENGTHS = [0, 3, 128, 129, 600, 4_097]

/** Changes that make an array more than its elements. A snapshot stores them all. */
const IRREGULARITIES: readonly ((array: unknown[], at: number) => unknown)[] = [
  (array, at) => Reflect.deleteProperty(array, at),
  (array) => (array.length += 1),
  (array) => Object.assign(array, { named: 1 }),
  (array, at) => Reflect.deleteProperty(Object.assign(array, { named: 1 }), at),
]

/**
 * Generates a state of short and long arrays, which may share their items and refer to each other.
 * test/golden/plain-state-arrays-1.txt depends on every draw.
 */
export function randomArrays(seed: number): State {
  const random = new SeededRandom(seed)
  const arrays = Array.from({ length: 1 + random.below(3) }, (): unknown[] => [])
  const records = new Map<number, unknown>()
  const state: State = { arrays, records }
  const shared = [state, records, ...arrays, new Date(7), Uint8Array.of(8), Buffer.alloc(random.of(1, 65_535, 65_536))]
  const items: readonly (() => unknown)[] = [
    () => random.below(100_000),
    () => random.of(-0, 0.5, Number.NaN),
    () => new Date(random.below(2 ** 30) * random.of(1, -1, 1_000)),
    () => new Uint8Array(random.of(...LENGTHS)).fill(random.below(256)),
    () => ({ [random.of('a', 'b')]: leaf(random), list: [leaf(random)] }),
    () => random.of<unknown>(...shared),
    () => leaf(random),
  ]
  for (const array of arrays) {
    const ownItems = random.flag ? items : [random.of(...items)]
    for (let left = random.of(...ARRAY_LENGTHS); left > 0; left--) array.push(random.of(...ownItems)())
    for (const item of array.slice(0, random.of(0, 300))) records.set(records.size, item)
    if (random.flag) random.of(...IRREGULARITIES)(array, random.below(array.length + 1))
  }
  return state
}
