// The comparison that decides whether a watch yields a value.
import { describe, expect, it } from 'vitest'
import { copyResult } from '../../../../src/node/application/copy-result.js'
import { isSameResult } from '../../../../src/node/calls/same-result.js'

const isSame = (one: unknown, other: unknown) => isSameResult(copyResult(one), copyResult(other))

function ring(...values: number[]): object {
  const links = values.map((value) => ({ value, next: {} }))
  for (const [at, link] of links.entries()) link.next = links[(at + 1) % links.length]!
  return links[0]!
}

function chain(last: number): object {
  let head: object = { last }
  for (let count = 0; count < 20_000; count++) head = { head }
  return head
}

const SYMBOL = Symbol('key')

describe('isSameResult', () => {
  it.each<[string, unknown, unknown]>([
    ['NaN and 0', Number.NaN, 0],
    ['0 and -0', 0, -0],
    ['undefined and null', undefined, null],
    ['objects with another nested value', { a: [1n] }, { a: [2n] }],
    ['objects with and without an undefined field', { a: undefined }, {}],
    ['objects with another key', { a: 1 }, { b: 1 }],
    ['objects in another order', { a: 1, b: 1 }, { b: 1, a: 1 }],
    ['objects with another value under a symbol', { [SYMBOL]: 1 }, { [SYMBOL]: 2 }],
    ['arrays of another length', [1], [1, undefined]],
    ['arrays with another named field', Object.assign([1], { a: 1 }), Object.assign([1], { a: 2 })],
    ['maps with another value', new Map([[{ a: 1 }, [1]]]), new Map([[{ a: 1 }, [2]]])],
    ['maps with another key', new Map([['a', 1]]), new Map([['b', 1]])],
    ['sets in another order', new Set([1, 2]), new Set([2, 1])],
    ['an empty set and an empty map', new Set(), new Map()],
    ['an invalid and a valid date', new Date(Number.NaN), new Date(0)],
    ['other bytes', Uint8Array.of(1, 2), Uint8Array.of(1, 3)],
    ['other buffers', Buffer.of(1), Buffer.of(1, 0)],
    ['cycles with another value', ring(1, 2), ring(1, 2, 1)],
  ])('%s differ, and each is the same as its copy', (_, one, other) => {
    expect([isSame(one, other), isSame(other, one)]).toEqual([false, false])
    expect([isSame(one, one), isSame(other, other)]).toEqual([true, true])
  })

  it('a chain that would overflow the stack is compared to its end', { tags: 'slow' }, () => {
    expect([isSameResult(chain(1), chain(1)), isSameResult(chain(1), chain(2))]).toEqual([true, false])
  })

  it('a shared object is the same as two equal ones', () => {
    const shared = { a: 1 }
    expect(isSame([shared, shared], [{ a: 1 }, { a: 1 }])).toBe(true)
    expect(isSame([shared, shared], [{ a: 2 }, { a: 1 }])).toBe(false)
  })

  it('what a copy keeps by reference is never the same', () => {
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    const hiddenGetter = Object.defineProperty({}, 'total', { get: () => 1 })
    for (const kept of [new URL('a:b'), proxy, hiddenGetter]) expect(isSame([kept], [kept])).toBe(false)
    expect(isSame(new URL('a:b'), new URL('a:c'))).toBe(false)
    expect(isSame([proxy], [{}])).toBe(false)
  })
})
