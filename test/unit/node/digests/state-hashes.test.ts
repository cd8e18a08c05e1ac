// The hashes of a plain state: what changes them, what doesn't, and their limits.
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { combine, createStateMachine, encodeMessage } from 'helios-raft'
import { expect, it, vi } from 'vitest'
import { groupByKeys } from '../../../../src/node/digests/divergence.js'
import { digestScopeOf, graphKeyOf, StateHashes, WINDOW } from '../../../../src/node/digests/state-hashes.js'
import { hashOfText, MAX_COST, StructuralHash } from '../../../../src/node/digests/structural-hash.js'
import { MAX_OBJECT_KEYS, WindowHasher } from '../../../../src/node/digests/window-hash.js'
import { behindProxy } from '../../../support/map-proxy.js'

const hashOf = (value: unknown) => new StructuralHash({}, MAX_COST).of(value)
const machineOf = (fields: object = {}) => {
  const initialState = Object.fromEntries<unknown>(Object.keys(fields).map((name) => [name, null]))
  const machine = createStateMachine({ initialState, apply() {} })
  Object.assign(machine.state, fields)
  return machine
}

function watch(given: object, electionTimeoutMs = 500) {
  const skipped: string[] = []
  const hashes = new StateHashes({ given, diskStates: new Map() }, (field) => skipped.push(field))
  const hashedFields = () => {
    const computed = hashes.compute(electionTimeoutMs)
    const isHashed = (key: number) => computed.has(key) || computed.has(graphKeyOf(key))
    return [...new Set(hashes.names.values())].filter((name) => isHashed(hashOfText(name) >>> 0))
  }
  return { skipped, hashedFields, compute: () => hashes.compute(electionTimeoutMs) }
}

const primitive = fc.oneof(
  fc.constantFrom(undefined, null, true, false, 0, -0, 1, Number.NaN, '', '0', '\0', '\ud800', '\ufeffa', 0n),
  fc.double(),
  fc.bigInt(),
  fc.string({ unit: 'binary' }),
)
const { value: plainData } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    primitive,
    fc.date(),
    fc.uint8Array({ maxLength: 4 }),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.array(tie('value'), { maxLength: 3 }).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 3 }).map((entries) => new Map(entries)),
    fc.dictionary(fc.string(), tie('value'), { maxKeys: 3 }),
  ),
}))

function objectsIn(root: object): object[] {
  const objects = new Set([root])
  for (const object of objects) {
    const isCollection = object instanceof Map || object instanceof Set
    for (const item of isCollection ? [...object.keys(), ...object.values()] : Object.values(object)) {
      if (Object(item) === item) objects.add(item)
    }
  }
  return [...objects]
}

/** A function that builds a small state, whose extra links make shared references and cycles. */
const smallState = fc
  .tuple(fc.array(plainData, { minLength: 1, maxLength: 3 }), fc.array(fc.tuple(fc.nat(), fc.nat()), { maxLength: 3 }))
  .map(([items, links]) => () => {
    const data = structuredClone(items)
    const objects = objectsIn(data)
    const arrays = objects.filter((each) => Array.isArray(each))
    for (const [from, to] of links) arrays[from % arrays.length]!.push(objects[to % objects.length])
    return data
  })

/** Lists every way to add, remove, rename or replace one thing in an object. */
function editsOf(object: any, other: unknown): (() => unknown)[] {
  const unlike = (old: unknown) => (Object.is(old, other) ? [other] : other)
  if (object instanceof Date) return [() => object.setTime(object.getTime() > 0 ? object.getTime() - 1 : 1)]
  if (object instanceof Uint8Array) return [...object].map((byte, at) => () => (object[at] = byte ^ 1))
  if (object instanceof Set) return [() => object.add([other]), ...[...object].map((item) => () => object.delete(item))]
  if (object instanceof Map) {
    const changes = [...object].flatMap(([key, item]) => [
      () => object.delete(key),
      () => object.set(key, unlike(item)),
      () => object.set([key], item).delete(key),
    ])
    return [() => object.set([], other), ...changes]
  }
  const changes = Object.keys(object).flatMap((key) => [
    () => (object[key] = unlike(object[key])),
    () => (Array.isArray(object) ? object.splice(Number(key), 1) : Reflect.deleteProperty(object, key)),
  ])
  return [() => (Array.isArray(object) ? object.push(other) : (object['a key that is new'] = other)), ...changes]
}

it('a restored state has the hashes of the original, also with shared references and cycles', {
  tags: 'slow',
}, async () => {
  const property = fc.property(smallState, async (build) => {
    const data = build()
    const original = machineOf({ data, first: data[0] })
    const restored = machineOf({ data: null, first: null })
    await restored.restore(await original.snapshot({} as never), {} as never)
    expect(watch(restored).hashedFields()).toEqual(['data', 'first'])
    expect(watch(restored).compute()).toEqual(watch(original).compute())
  })
  await fc.assert(property, { numRuns: 200 })
})

it('every single edit of a small state changes its hash', { tags: 'slow' }, async () => {
  const property = fc.property(smallState, primitive, (build, other) => {
    const allEdits = (data: object) => objectsIn(data).flatMap((object) => editsOf(object, other))
    const before = hashOf(build())
    for (const at of allEdits(build()).keys()) {
      const data = build()
      allEdits(data)[at]!()
      expect(hashOf(data)).not.toBe(before)
    }
  })
  await fc.assert(property, { numRuns: 200 })
})

it('a shared constant hashes like copies of it, even if it has cycles', async () => {
  const property = fc.property(smallState, (build) => {
    const constant = build()
    expect(hashOf([constant, { constant }])).toBe(hashOf([build(), { constant: build() }]))
  })
  await fc.assert(property, { numRuns: 200 })
})

const SAMPLE = `({ text: 'é😀', numbers: [0, -0, 1.5, NaN, -7n], none: [undefined, null, false, true],
  map: new Map([[1, new Set(['a'])]]), at: new Date(5), bytes: Uint8Array.of(1, 255), unread: undefined })`

it('the hashes of a sample state from another realm are those of protocol version 9', () => {
  const sample = runInNewContext(SAMPLE)
  sample.self = sample
  expect([...watch(machineOf({ sample })).compute()]).toMatchInlineSnapshot(`
    [
      [
        3003637127,
        0,
      ],
      [
        1291330168,
        2334115139,
      ],
    ]
  `)
})

it.each([
  ['the order of keys', { a: 1, b: new Set([1, 2]) }, { b: new Set([2, 1]), a: 1 }],
  ['the class of bytes', Buffer.of(1), Uint8Array.of(1)],
  ['the bits of NaN', Number.NaN, new Float64Array(new Int32Array([1, -1]).buffer)[0]],
  ['the contents of a class instance', new URL('file:a'), new URL('file:b')],
])('the hash ignores %s', (_, one, other) => {
  expect(hashOf(one)).toBe(hashOf(other))
})

it('values that differ only in their type or position have different hashes', () => {
  const empties = [[], {}, new Map(), new Set(), new Uint8Array(), '', [[]], 0, 0n, new Date(0), Uint8Array.of(0)]
  const values = [
    ...empties,
    [1, 2],
    [2, 1],
    { a: 1, b: 2 },
    { a: 2, b: 1 },
    { a: 'b' },
    { b: 'a' },
    ['ab'],
    ['a', 'b'],
  ]
  expect(new Set(values.map(hashOf)).size).toBe(values.length)
})

it('a small state with exponentially many paths is hashed whole', () => {
  const friends = Array.from({ length: 50 }, () => [] as unknown[])
  for (const each of friends) each.push(...friends)
  const doubled = friends.reduce((inner) => [inner, inner], [])
  expect(watch(machineOf({ friends, doubled })).hashedFields()).toEqual(['friends', 'doubled'])
})

it('a state of 30,000 small records is hashed whole', { tags: 'slow' }, () => {
  const users = new Map()
  for (let id = 0; id < 30_000; id++) {
    users.set(`user-${id}`, { email: `user-${id}@example.com`, balance: id * 1.5, tags: ['a', 'b'] })
  }
  const { hashedFields, skipped } = watch(machineOf({ users, count: 0 }))
  expect([hashedFields(), skipped]).toEqual([['users', 'count'], []])
})

const textCosting = (cost: number) => 'x'.repeat(8 * (cost - 1))
const nested = (depth: number) => Array.from({ length: depth }).reduce((inner) => [inner], 0)

it.each([
  ['size', (excess: number) => textCosting(MAX_COST + excess)],
  ['depth', (excess: number) => nested(1_000 + excess)],
])('a field is hashed up to the limit of its %s, and skipped past it', { tags: 'slow' }, (_, create) => {
  const hashed = [-1, 0, 1].map((excess) => watch(machineOf({ data: create(excess) })).hashedFields())
  expect(hashed).toEqual([['data'], ['data'], []])
})

it('when fields exceed the limit together, the largest is skipped from then on and reported once', () => {
  const machine = machineOf({ large: textCosting(400_000), medium: textCosting(300_000), count: 0 })
  const { hashedFields, skipped } = watch(machine)
  expect(hashedFields()).toEqual(['large', 'medium'])
  expect(hashedFields()).toEqual(['medium', 'count'])
  machine.state['large'] = ''
  expect([hashedFields(), skipped]).toEqual([['medium', 'count'], ['large']])
})

it("a field that can't be read is reported once, and the others are hashed", () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  const { hashedFields, skipped } = watch(machineOf({ draft: proxy, count: 0 }))
  revoke()
  hashedFields()
  expect([hashedFields(), skipped]).toEqual([['count'], ['draft']])
})

it.each([199, 200, 201])('of %i top-level fields at most 200 are hashed, which fit the smallest frame', (length) => {
  const { hashedFields, compute, skipped } = watch(machineOf(Array.from({ length }, () => 0)))
  expect(hashedFields()).toHaveLength(Math.min(length, 200))
  const message = {
    type: 'digestResponse',
    term: 1,
    index: 1,
    digest: 'x'.repeat(256),
    hashes: [...compute()],
  } as const
  expect(encodeMessage(message).length).toBeLessThan(4_000)
  expect(skipped).toEqual(length > 200 ? ['…'] : [])
})

it("an adopted part's digest has the scope of the lone state machine's", () => {
  const create = () => ({ ...machineOf(), digest: () => 'same' })
  const adopting = combine({ orders: create(), stock: create() }, { adopt: 'orders' })
  const scopeOf = (given: object) => digestScopeOf({ given, diskStates: new Map() })
  expect(scopeOf(adopting)).toBe(scopeOf(create()))
  expect(scopeOf(adopting)).not.toBe(scopeOf(combine({ orders: create() })))
})

it('the keys of a large plain object count more toward the limit than those of a Map', { tags: 'slow' }, () => {
  const entries = Array.from({ length: 70_000 }, (_, at) => [`k${at}`, 0] as const)
  const hashed = [new Map(entries), Object.fromEntries(entries)].map((data) =>
    watch(machineOf({ data })).hashedFields(),
  )
  expect(hashed).toEqual([['data'], []])
})

it("a Map whose size isn't a number still gives hashes that can be sent", () => {
  const data = Object.defineProperty(new Map(), 'size', { value: () => 1 })
  expect([...watch(machineOf({ data })).compute().values()].every(Number.isInteger)).toBe(true)
})

it.each([
  [
    ['total', 'refunds'],
    [['a', 'old'], ['b']],
  ],
  [
    ['refunds', 'total'],
    [['a'], ['b']],
  ],
])('a member that lacks one of the differing fields %j never gets a group of its own for that', (order, expected) => {
  const hashesOf = (fields: object) =>
    new Map(Object.entries(fields).map(([name, hash]) => [order.indexOf(name), hash]))
  const members = {
    a: hashesOf({ total: 1, refunds: 3 }),
    b: hashesOf({ total: 2, refunds: 4 }),
    old: hashesOf({ total: 1 }),
  }
  const answers = new Map(Object.entries(members).map(([id, hashes]) => [id, { hashes }]))
  expect(groupByKeys(answers, [...order.keys()]).groups).toEqual(expected)
})

it('an election timeout below 150 ms lowers the limit in proportion', () => {
  const machine = machineOf({ data: textCosting(MAX_COST / 5) })
  expect([29, 30].map((timeoutMs) => watch(machine, timeoutMs).hashedFields())).toEqual([[], ['data']])
})

it("a top-level field that isn't in initialState is hashed, but its name is never reported", () => {
  const machine = machineOf()
  const hashes = new StateHashes({ given: machine, diskStates: new Map() }, () => {})
  machine.state['ann@example.com'] = 1
  const before = hashes.compute(500)
  machine.state['ann@example.com'] = 2
  expect(hashes.compute(500)).not.toEqual(before)
  expect(new Set(hashes.names.values())).toEqual(new Set(['…']))
})

it('a window is hashed only with the work that the other fields leave', { tags: 'slow' }, () => {
  const window = { key: hashOfText('list') >>> 0, path: [], start: 0, count: 100 }
  const fitCountOf = (otherCost: number) => {
    const list = Array<string>(1_000).fill(textCosting(1_000))
    const given = machineOf({ other: textCosting(otherCost), list })
    const hashes = new StateHashes({ given, diskStates: new Map() }, () => {})
    hashes.compute(500)
    return hashes.compute(500, window).get(WINDOW.fitCount)
  }
  // Each index costs 1 too.
  expect([0, 1].map((excess) => fitCountOf(MAX_COST - 100_100 + excess))).toEqual([undefined, 99])
})

it('the hashes of a window of a sample Map are those of protocol version 11', () => {
  const value = runInNewContext(`new Map([['a', 1], ['b', ${SAMPLE}], [3, null], ['d', 4]])`)
  expect(
    new WindowHasher().hash({ state: {}, value }, { key: 0, path: [], start: 1, count: 2 }, MAX_COST)?.hashes,
  ).toEqual({ keys: 3352713955, records: 3721244706 })
})

it('the keys of a record that is past the limit by itself are listed only once', { tags: 'slow' }, () => {
  const ownKeys = vi.fn(Reflect.ownKeys)
  const record = new Proxy(Object.fromEntries(Array.from({ length: 80_000 }, (_, at) => [at, 0])), { ownKeys })
  const hasher = new WindowHasher()
  const hash = (start: number) =>
    hasher.hash({ state: {}, value: [1, record] }, { key: 0, path: [], start, count: 2 }, 1_000)
  expect([hash(0), hash(1), hash(1)]).toMatchObject([1, 0, 0].map((fitCount) => ({ fitCount, largeKey: undefined })))
  expect(ownKeys).toHaveBeenCalledOnce()
})

it.each([
  { type: 'an array', other: [textCosting(600_000)], capacity: 469, skipped: [] },
  { type: 'a string', other: textCosting(600_000), capacity: 19, skipped: ['list'] },
])(
  'beside $type that takes most of the work, a window gets the whole limit or is reported',
  ({ other, capacity, skipped: expected }) => {
    const skipped: string[] = []
    const given = machineOf({ other, list: Array<string>(1_000).fill(textCosting(1_000)) })
    const hashes = new StateHashes({ given, diskStates: new Map() }, (field) => skipped.push(field))
    const compute = () => hashes.compute(500, { key: hashOfText('list') >>> 0, path: [], start: 0, count: 10 })
    compute()
    compute()
    expect([compute().get(WINDOW.capacity), skipped]).toEqual([capacity, expected])
  },
)

it.each([false, true])('the order of the keys in a window matters only if its records form a cycle: %s', (isCycle) => {
  const ann: Record<string, unknown> = { name: 'ann' }
  const bob = { name: 'bob', friend: ann }
  if (isCycle) ann['friend'] = bob
  const entries = Object.entries({ ann, bob })
  const [one, other] = [entries, entries.toReversed()].map(
    (each) =>
      new WindowHasher().hash({ state: {}, value: new Map(each) }, { key: 0, path: [], start: 0, count: 2 }, 100)
        ?.hashes,
  )
  expect([one?.keys === other?.keys, one?.records === other?.records]).toEqual([!isCycle, !isCycle])
})

it('a Map behind a proxy has the hashes of the Map itself, whole and in a window', () => {
  const map = new Map([['a', { count: 1 }]])
  const [proxied, plain] = [behindProxy(map), map].map((value) => [
    hashOf(value),
    new WindowHasher().hash({ state: {}, value }, { key: 0, path: [], start: 0, count: 1 }, 100),
  ])
  expect(proxied).toEqual(plain)
})

it('an object with too many keys for windows is reported, although each command replaces it', () => {
  const create = () =>
    Object.fromEntries(Array.from({ length: MAX_OBJECT_KEYS + 1 }, (_, at) => [at, textCosting(100)]))
  const given = machineOf({ data: create() })
  const hashes = new StateHashes({ given, diskStates: new Map() }, () => {})
  hashes.compute(500)
  for (let round = 0; round < 2; round++) {
    given.state['data'] = create()
    hashes.compute(500, { key: hashOfText('data') >>> 0, path: [], start: 0, count: 10 })
  }
  expect([[...hashes.uncompared.keys()], hashes.containerKeys.size]).toEqual([['data'], 0])
})
