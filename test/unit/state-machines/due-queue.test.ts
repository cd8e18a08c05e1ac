// DueQueue returns items in order of due time, identically on every node, whether a few are taken per entry or all
// together.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { DueQueue } from '../../../src/index.js'
import { bySize } from '../../support/test-size.js'

type Item = { readonly due: number }
type Named = readonly [name: string, item: Item]

function queueOf(items: Iterable<Named>): DueQueue<Item> {
  const queue = new DueQueue<Item>(({ due }) => due)
  for (const [name, item] of items) queue.add(name, item)
  return queue
}

const MANY = 200_000
const START = 1_800_000_000_000

describe('DueQueue', () => {
  it('DueQueue, a priority queue of deadlines, returns expired items in the same order regardless of earlier insertions and removals', {
    tags: 'slow',
  }, async () => {
    // Few due times and many names: leaves split into branches within one millisecond, and remain branches when nearly
    // empty.
    const item = fc.record({ name: fc.nat(3_000).map(String), due: fc.integer({ min: 1, max: 3 }) })
    await fc.assert(
      fc.property(
        fc.uniqueArray(item, { selector: ({ name }) => name, minLength: 500, maxLength: 2_500, size: 'max' }),
        fc.integer({ min: 1, max: 700 }),
        fc.integer({ min: 0, max: 4 }),
        (all, limit, now) => {
          const items = all.map(({ name, due }): Named => [name, { due }])
          const grown = queueOf(items)
          const gone = items.filter((_, at) => at % 3 > 0)
          for (const [name, each] of gone) grown.remove(name, each)
          const left = items.filter((_, at) => at % 3 === 0)
          const restored = queueOf(left.toReversed())
          const due = left.filter(([, each]) => each.due <= now).map(([name]) => name)
          const taken: string[] = []
          for (;;) {
            const some = grown.takeFirst(now, limit)
            expect(some).toEqual(restored.takeFirst(now, limit))
            expect(some.length).toBeLessThanOrEqual(limit)
            if (some.length === 0) break
            taken.push(...some.map(([name]) => name))
          }
          expect(taken.toSorted()).toEqual(due.toSorted())
          expect(grown.size).toBe(left.length - due.length)
        },
      ),
      { numRuns: bySize({ quick: 6, full: 30 }) },
    )
  })

  it('DueQueue, a priority queue of deadlines, accepts plain timestamps as items and returns the earliest first', () => {
    const queue = new DueQueue<number>((due) => due)
    expect([queue.next(), queue.takeFirst(Infinity, 1)]).toEqual([null, []])
    for (const [name, due] of [
      ['c', 30],
      ['a', 10],
      ['b', 10],
    ] as const) {
      queue.add(name, due)
    }
    expect([queue.remove('b', 10), queue.remove('never added', 30), queue.remove('a', 11)]).toEqual([
      true,
      false,
      false,
    ])
    expect([queue.next(), queue.takeFirst(9, 5), queue.takeFirst(10, 5)]).toEqual([10, [], [['a', 10]]])
    expect([queue.next(), queue.size]).toEqual([30, 1])
  })

  it('DueQueue, a priority queue of deadlines, inspects under a tenth of its 200,000 items to add an item and take the earliest few', {
    tags: 'slow',
  }, () => {
    let visits = 0
    const queue = new DueQueue<Item>(({ due }) => {
      visits += 1
      return due
    })
    const items = Array.from({ length: MANY }, (_, at): Item => ({ due: START + at }))
    for (const [at, item] of items.entries()) queue.add(String(at), item)
    visits = 0
    queue.add('new', { due: START + MANY / 2 })
    expect(queue.next()).toBe(START)
    expect(queue.takeFirst(START + 9, 100).length).toBe(10)
    expect(visits).toBeLessThan(20_000)
  })
})
