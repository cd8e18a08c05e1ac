// Tests the record of where keys were deleted, and the choice of the range to compact.
import { describe, expect, it } from 'vitest'
import { bestSpan, budgetOf, DeletedRanges, MAX_RANGES } from '../../../src/abstract-level/state/deleted-ranges.js'
import { VALUES } from '../../../src/abstract-level/state/records.js'

const keys = (prefix: string, count: number, sizeBytes = 0): [string, number][] =>
  Array.from({ length: count }, (_, at) => [`${VALUES}${prefix}${1e6 + at}`, sizeBytes])

function deleted(...deletions: [string, number][][]): DeletedRanges {
  const ranges = new DeletedRanges()
  for (const each of deletions) ranges.add(each)
  return ranges
}

const keyCountOf = ({ waiting }: DeletedRanges) => waiting.reduce((sum, { keyCount }) => sum + keyCount, 0)

describe('DeletedRanges', () => {
  it.each([MAX_RANGES - 1, MAX_RANGES, MAX_RANGES + 1, 10_000])(
    '%i deleted keys are all covered by a bounded number of ranges',
    (count) => {
      const ranges = deleted(keys('a', count))
      expect(ranges.waiting).toHaveLength(Math.min(count, MAX_RANGES))
      expect(keyCountOf(ranges)).toBe(count)
      const isCovered = ([key]: [string, number]) =>
        ranges.waiting.some(({ first, last }) => first <= key && key <= last)
      expect(keys('a', count).every(isCovered)).toBe(true)
    },
  )

  it('deletions under different prefixes stay in different ranges', () => {
    const { waiting } = deleted(keys('a', 1_000), keys('z', 1_000))
    expect(waiting.filter(({ first, last }) => first[1] !== last[1])).toEqual([])
  })

  it('the stored record of deleted ranges stays small when a deleted key is long', () => {
    const key = VALUES + 'k'.repeat(100_000)
    const ranges = deleted([[key, 0]])
    expect(ranges.encode().length).toBeLessThan(1_000)
    expect(ranges.waiting.map(({ first, last }) => first <= key && key <= last)).toEqual([true])
  })

  it('the stored record of deleted ranges includes a range until its compaction has completed', () => {
    const ranges = deleted(keys('a', 5))
    const stored = () => {
      const loaded = new DeletedRanges()
      loaded.load(ranges.encode())
      return keyCountOf(loaded)
    }
    ranges.take({ first: '', last: '\x7f' })
    ranges.add(keys('a', 2))
    expect(stored()).toBe(7)
    ranges.settle({ isCompacted: true })
    expect(stored()).toBe(2)
  })

  it('range reads raise the compaction budget of the tombstones that they skip, up to a limit', () => {
    const ranges = deleted(keys('q', 100))
    const budgetAfter = (reads: number, gte: string) => {
      for (let read = 0; read < reads; read++) ranges.recordRead({ gte, lt: 'z', reverse: false })
      return budgetOf(ranges.waiting)
    }
    const initial = budgetOf(ranges.waiting)
    expect(budgetAfter(10, 'r')).toBe(initial)
    expect(budgetAfter(10, 'q')).toBeGreaterThan(initial)
    expect(budgetAfter(2_000, 'q')).toBe(initial + 100 * 16 * 1024)
  })

  it('the span to compact leaves out a distant deletion that is too small to justify the rewrite', () => {
    const { waiting } = deleted(keys('a', 3, 1_000_000), keys('z', 1))
    const span = bestSpan(waiting, ({ first, last }) => (first[1] === last[1] ? 5_000_000 : 10_000_000))
    expect(span).toEqual({ first: `${VALUES}a1000000`, last: `${VALUES}a1000002` })
    expect(bestSpan(waiting, () => 13_000_000)).toBeNull()
  })
})
