// The stored texts of values, and the canonical text of an input. Logs hold them or their hashes, so none may change.
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { MAX_DEPTH } from '../../../../src/transactions/values/cell-writer.js'
import { canonicalText, copyValue, decodeValue, encodeValue } from '../../../../src/transactions/values/value-text.js'
import { SEED } from '../../../support/seed.js'
import { describeGraph, isObject, put } from './graphs.js'

const primitive = fc.oneof(
  fc.constantFrom(-0, Number.NaN, -Infinity, 0, 10, 12, 2n, '\ud800', '', null, undefined, true),
  fc.double(),
  fc.string(),
)
const key = fc.constantFrom('a', 'b', '1', '0', '__proto__', 'toJSON', '\udc00')
const { tree } = fc.letrec<{ tree: unknown; fields: [string, unknown][] }>((tie) => ({
  fields: fc.array(fc.tuple(key, tie('tree')), { maxLength: 3 }),
  tree: fc.oneof(
    { maxDepth: 3 },
    primitive,
    tie('fields').map((entries) => Object.fromEntries(entries)),
    tie('fields').map((entries) => Object.setPrototypeOf(Object.fromEntries(entries), null)),
    fc.array(tie('tree'), { maxLength: 3 }),
    fc.array(fc.tuple(primitive, tie('tree')), { maxLength: 3 }).map((entries) => new Map(entries)),
    fc.array(primitive, { maxLength: 3 }).map((members) => new Set(members)),
    fc.date(),
    fc.uint8Array({ maxLength: 3 }),
    fc.uint8Array({ maxLength: 3 }).map((bytes) => Buffer.from(bytes)),
  ),
}))

function chainOf(depth: number): unknown {
  let value: unknown = 0
  for (let level = 0; level < depth; level++) value = [value]
  return value
}

function cycleOf(n: number): object {
  const value = { n }
  return put(value, 'self', value)
}

const REFUSED: [message: string, value: unknown][] = [
  ['a function', { run() {} }],
  ['a symbol', [Symbol('s')]],
  ['an instance of a class (a URL)', new URL('http://localhost')],
  ['an instance of a class (an Error)', { error: new Error('no') }],
  ['a promise', { later: Promise.resolve() }],
  ['an object as a key of a Map', new Map([[{}, 1]])],
  ['a member of a Set', new Set([[]])],
  ['an array with holes', new Array(2)],
  ['named properties', Object.assign([1], { total: 1 })],
  ["the accessor or hidden property 'n'", Object.defineProperty({}, 'n', { get: () => 1, enumerable: true })],
  ["the accessor or hidden property 'm'", Object.defineProperty({}, 'm', { value: 1 })],
  ['a symbol as a key', { [Symbol('s')]: 1 }],
  ["the property 'total'", Object.assign(new Map(), { total: 1 })],
]

describe('the text of a value', () => {
  it.each<[string, unknown]>([
    ['{"a":1.5,"b":"\\ud800","c":null,"d":true}', { a: 1.5, b: '\ud800', c: null, d: true }],
    ['[0,[7],[8,"-5"],[9,"-0"],[9,"NaN"],[9,"-Infinity"]]', [undefined, -5n, -0, Number.NaN, -Infinity]],
    ['[1,"a",[2,1,[7]]]', new Map([['a', new Set([1, undefined])]])],
    ['[3,{"__proto__":[4,5]}]', put(Object.create(null), '__proto__', new Date(5))],
    ['[0,[4,null],[5,"AQI="],[6,"Aw=="]]', [new Date(Number.NaN), Uint8Array.of(1, 2), Buffer.of(3)]],
    ['[12,{"n":1,"self":[10,0]}]', cycleOf(1)],
  ])('%s is written and read as it was first defined', (text, value) => {
    expect(encodeValue(value)).toBe(text)
    expect(describeGraph(decodeValue(text))).toBe(describeGraph(value))
  })

  it('a random value survives, with or without shared references and cycles', { tags: 'slow' }, async () => {
    const property = fc.property(tree, (value) => {
      const cyclic: unknown[] = [value]
      cyclic.push({ cyclic })
      for (const each of [value, [value, value], cyclic]) {
        const text = encodeValue(each)
        expect(text.isWellFormed()).toBe(true)
        expect(describeGraph(decodeValue(text))).toBe(describeGraph(each))
      }
    })
    await fc.assert(property, { seed: SEED, numRuns: 300 })
  })

  it.each([
    [MAX_DEPTH - 1, '[0,'],
    [MAX_DEPTH, '[0,'],
    [MAX_DEPTH + 1, '[12'],
    [50_000, '[12'],
  ])('a value of depth %i survives in a text that begins with %s', { tags: 'slow' }, (depth, start) => {
    const text = encodeValue(chainOf(depth))
    let foundDepth = 0
    for (let value = decodeValue(text); Array.isArray(value); value = value[0]) foundDepth += 1
    expect([text.slice(0, 3), foundDepth]).toEqual([start, depth])
  })

  it('objects of another realm have the same text', () => {
    const source = '[{ a: [1] }, new Map([[1, new Date(2)]]), new Set([3]), Uint8Array.of(4)]'
    expect(encodeValue(runInNewContext(source))).toBe('[0,{"a":[0,1]},[1,1,[4,2]],[2,3],[5,"BA=="]]')
  })

  it('a runtime without Buffer reads one as a Uint8Array', () => {
    vi.stubGlobal('Buffer', undefined)
    try {
      expect(Object.getPrototypeOf(decodeValue('[6,"Aw=="]'))).toBe(Uint8Array.prototype)
    } finally {
      vi.unstubAllGlobals()
    }
  })

  it('an unknown tag is refused', () => {
    expect(() => decodeValue('[13]')).toThrow('unknown tag 13')
  })

  it.each(REFUSED)('the refusal names %s', (message, value) => {
    for (const encode of [encodeValue, canonicalText, copyValue]) {
      expect(() => encode(value)).toThrow(TypeError)
      expect(() => encode(value)).toThrow(message)
    }
  })
})

describe('copyValue', () => {
  it('the copy is equal, shares no object, and leaves the original as it was', async () => {
    const property = fc.property(tree, (value) => {
      const before = describeGraph(value)
      const copy = copyValue(value)
      const originals = new Map<object, number>()
      const copies = new Map<object, number>()
      expect([describeGraph(value, originals), describeGraph(copy, copies)]).toEqual([before, before])
      expect(new Set(originals.keys()).isDisjointFrom(copies)).toBe(true)
    })
    await fc.assert(property, { seed: SEED, numRuns: 200 })
  })
})

describe('canonicalText', () => {
  /** Rebuilds a tree with the keys of each plain object in another order. */
  function reorder(value: unknown, order: (keys: string[]) => string[]): unknown {
    if (Array.isArray(value)) return value.map((item) => reorder(item, order))
    if (value instanceof Map) return new Map([...value].map(([name, each]) => [name, reorder(each, order)]))
    if (!isObject(value) || value instanceof Set || value instanceof Date || value instanceof Uint8Array) return value
    const copy: object = Object.create(Object.getPrototypeOf(value))
    for (const name of order(Object.keys(value))) put(copy, name, reorder(Reflect.get(value, name), order))
    return copy
  }

  it.each<[string, unknown]>([
    ['[7]', undefined],
    ['[["Array",[9,"-0"]],["Object","10",1,"9",2,"a",[10,0],"b",[10,0]]]', { b: [-0], a: [-0], 9: 2, 10: 1 }],
    [
      '[["Date",5],["Buffer","Aw=="],["Map",2,[10,0],1,[10,1]]]',
      new Map<number, unknown>().set(2, new Date(5)).set(1, Buffer.of(3)),
    ],
    ['["cyclic",["Object","n",1,"self",[10,0]]]', cycleOf(1)],
  ])('%s is written as it was first defined', (text, value) => {
    expect(canonicalText(value)).toBe(text)
  })

  it('neither the order of keys nor sharing changes it', async () => {
    const property = fc.property(tree, (value) => {
      const reversed = reorder(value, (keys) => keys.toReversed())
      expect(canonicalText({ b: reversed, a: copyValue(value) })).toBe(canonicalText({ a: value, b: value }))
    })
    await fc.assert(property, { seed: SEED, numRuns: 300 })
  })

  it('different values have different texts', { tags: 'slow' }, async () => {
    const values = await fc.sample(tree, { seed: SEED, numRuns: 2_000 })
    const descriptions = new Set(values.map((value) => describeGraph(reorder(value, (keys) => keys.toSorted()))))
    expect(new Set(values.map(canonicalText)).size).toBe(descriptions.size)
    expect(canonicalText(cycleOf(1))).not.toBe(canonicalText(cycleOf(2)))
  })

  it('it grows with the number of objects, not with that of the paths to them', { tags: 'slow' }, () => {
    let value: unknown = 0
    for (let level = 0; level < 20_000; level++) value = [value, value]
    expect(canonicalText(value).length).toBeLessThan(20_000 * 40)
  })
})
