import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BoundedMap } from '../../../src/base/bounded-map.js'
import { Queue } from '../../../src/base/queue.js'

describe('Queue', () => {
  test('Queue behaves like an array under random pushes, shifts and pops', { tags: 'slow' }, async () => {
    const step = fc.record({ pushes: fc.nat(1_500), shifts: fc.nat(1_500), pops: fc.nat(3) })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
        const queue = new Queue<{ readonly id: number }>()
        const items: { readonly id: number }[] = []
        let id = 0
        for (const { pushes, shifts, pops } of steps) {
          for (let count = 0; count < pushes; count++) {
            id += 1
            const item = { id }
            queue.push(item)
            items.push(item)
          }
          const shifted = Array.from({ length: shifts }, () => queue.shift())
          expect(shifted.filter((item) => item !== undefined)).toEqual(items.splice(0, shifts))
          for (let count = 0; count < pops; count++) expect(queue.pop()).toBe(items.pop())
          expect([queue.size, queue.first, queue.last]).toEqual([items.length, items[0], items.at(-1)])
          expect([queue.at(1), queue.at(items.length)]).toEqual([items[1], undefined])
          expect(queue.toArray()).toEqual(items)
        }
      }),
      { numRuns: 30 },
    )
  })
})

describe('BoundedMap', () => {
  test('BoundedMap evicts the least recently set key when it exceeds its limit', () => {
    const map = new BoundedMap<string, number>(2)
    map.set('a', 1).set('b', 2)
    expect([...map]).toEqual([
      ['a', 1],
      ['b', 2],
    ])
    map.set('a', 3).set('c', 4)
    expect([...map]).toEqual([
      ['a', 3],
      ['c', 4],
    ])
  })

  test('BoundedMap keeps its limit and its present values under getOrInsert and getOrInsertComputed', () => {
    const map = new BoundedMap<string, number>(2)
    expect(['a', 'b', 'c', 'b'].map((key, at) => map.getOrInsert(key, at))).toEqual([0, 1, 2, 1])
    expect([...map.keys()]).toEqual(['b', 'c'])
    expect(['c', 'long'].map((key) => map.getOrInsertComputed(key, ({ length }) => length))).toEqual([2, 4])
    expect([...map.keys()]).toEqual(['c', 'long'])
  })
})
