import { runInNewContext } from 'node:vm'
import { describe, expect, test, vi } from 'vitest'
import { copyResult } from '../../../../src/node/application/copy-result.js'
import { ConcurrentEncoding } from '../../../../src/state-machines/concurrent-encoding.js'

class Account {
  cents = 0
}

describe('copyResult', () => {
  test.each<[string, object]>([
    ['an object', { name: 'ann', missing: undefined, cents: 10n, zero: -0 }],
    ['an object without a prototype', Object.assign(Object.create(null), { name: 'ann' })],
    ['an array', [1, 'two']],
    ['an array with holes and a named property', Object.assign(new Array(5), { 1: 'one', total: 9 })],
    ['a Map', Object.assign(new Map([['ann', 1]]), { total: 1 })],
    ['a Set', new Set([2, 1])],
    ['a Date', new Date(5)],
    ['a Uint8Array', Uint8Array.of(1, 2, 3).subarray(1)],
    ['a Buffer', Buffer.from('ann')],
  ])('copies %s, alone and nested', (_, value) => {
    for (const copy of [copyResult(value), copyResult({ list: [value] }).list[0]]) {
      expect(copy).toStrictEqual(value)
      expect(Reflect.ownKeys(copy!)).toEqual(Reflect.ownKeys(value))
      expect(Object.getPrototypeOf(copy)).toBe(Object.getPrototypeOf(value))
      expect(copy).not.toBe(value)
    }
  })

  test('bytes share no memory with the original', () => {
    const originals = [Uint8Array.of(1), Buffer.of(1)]
    for (const copy of copyResult(originals)) copy.fill(0)
    expect(originals.map(([byte]) => byte)).toEqual([1, 1])
  })

  test.each<[string, unknown]>([
    ['a class instance', new Account()],
    ['an Error', new Error('refused')],
    ['a promise', Promise.resolve()],
    ['a function', () => 1],
    ['raw JSON', (JSON as JSON & { rawJSON(text: string): object }).rawJSON('12345678901234567890')],
    ['a subclass of Map', new (class Index extends Map {})()],
    ['a subclass of Array', new (class List extends Array {})()],
    ['an object with inherited fields', Object.create({ cents: 1 })],
  ])('copyResult passes %s unchanged', (_, value) => {
    expect(copyResult(value)).toBe(value)
    expect(copyResult({ value }).value).toBe(value)
  })

  test('copyResult keeps shared references and cycles, also in the keys of a Map and in a Set', () => {
    const record: { owner?: object } = {}
    const result = { record, list: [record], map: new Map([[record, record]]), set: new Set([record]) }
    record.owner = result
    const copy = copyResult(result)
    expect(copy.record).not.toBe(record)
    expect(copy.record.owner).toBe(copy)
    expect(copy.list[0]).toBe(copy.record)
    expect(copy.map.get(copy.record)).toBe(copy.record)
    expect(copy.set.has(copy.record)).toBe(true)
  })

  test('copies the key __proto__ as a field', () => {
    const result = JSON.parse('{ "__proto__": { "isAdmin": true } }') as object
    const copy = copyResult(result)
    expect(Object.getPrototypeOf(copy)).toBe(Object.prototype)
    expect(Object.entries(copy)).toEqual([['__proto__', { isAdmin: true }]])
    expect(Object.values(copy)[0]).not.toBe(Object.values(result)[0])
  })

  test.each([{}, { [Symbol('tag')]: 1 }])('a getter beside %o gives the value that it had when copied', (others) => {
    const account = { cents: 100 }
    const copy = copyResult(Object.defineProperty(others, 'account', { get: () => account, enumerable: true }))
    account.cents = 200
    expect(Reflect.get(copy, 'account')).toEqual({ cents: 100 })
  })

  test.each([{}, { [Symbol('tag')]: 1 }])('getters beside %o that create objects without end still work', (others) => {
    let createdCount = 0
    const money = (cents: number): object => {
      if (++createdCount > 100) throw new Error('too many objects')
      const get = () => money(-cents)
      return Object.defineProperty({ ...others, cents }, 'negated', { get, enumerable: true })
    }
    const copy = copyResult(money(5))
    expect(createdCount).toBe(3)
    expect(copy).toHaveProperty('negated.negated.negated.cents', -5)
  })

  test('a hidden getter is kept, and not called', () => {
    const get = vi.fn(() => 1)
    const copy = copyResult(Object.defineProperty({}, 'euros', { get }))
    expect(get).not.toHaveBeenCalled()
    expect(Reflect.get(copy, 'euros')).toBe(1)
  })

  test('copies hidden properties and symbol keys as such', () => {
    const record = { cents: 1 }
    const tag = Symbol('tag')
    const copy = copyResult(Object.defineProperty({ [tag]: record }, 'hidden', { value: record }))
    expect(Object.keys(copy)).toEqual([])
    expect(copy[tag]).toEqual(record)
    expect(copy[tag]).not.toBe(record)
    expect(Reflect.get(copy, 'hidden')).toBe(copy[tag])
  })

  test('copies what a frozen object holds, and lets the caller change the copy', () => {
    const result = Object.freeze({ tags: ['new'] })
    const copy: { tags?: string[] } = copyResult(result)
    copy.tags?.pop()
    delete copy.tags
    expect(result).toEqual({ tags: ['new'] })
  })

  test('copies a chain that is deeper than the stack', { tags: 'slow' }, () => {
    const last = { next: null }
    let chain: { next: unknown } = last
    for (let depth = 0; depth < 100_000; depth++) chain = { next: chain }
    let link = copyResult(chain)
    while (link.next !== null) link = link.next as typeof chain
    expect(link).not.toBe(last)
  })

  test('copyResult passes a revoked proxy unchanged, and copies the rest', () => {
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    const result = { proxy, record: {} }
    const copy = copyResult(result)
    expect(copy.proxy === proxy).toBe(true)
    expect(copy.record).not.toBe(result.record)
  })

  test('copies the plain data of another realm', () => {
    const result: unknown = runInNewContext('({ list: [new Map([[1, new Set([new Date(5)])]]), Uint8Array.of(1)] })')
    expect(copyResult(result)).toStrictEqual({ list: [new Map([[1, new Set([new Date(5)])]]), Uint8Array.of(1)] })
  })

  test('copies the current records of a guarded Map, without its guard', () => {
    const accounts = new Map(Array.from({ length: 300 }, (_, id) => [id, { cents: 0 }]))
    const encoding = new ConcurrentEncoding({ accounts }, vi.fn())
    accounts.get(1)!.cents = 10
    const copy = copyResult(accounts)
    encoding.abandon()
    expect(Reflect.ownKeys(copy)).toEqual([])
    expect(copy.get(1)).toEqual({ cents: 10 })
    expect(copy.get(1)).not.toBe(accounts.get(1))
  })
})
