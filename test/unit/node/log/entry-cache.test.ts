import * as fc from 'fast-check'
import type { LogEntry } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { EntryCache } from '../../../../src/node/log/entry-cache.js'

const entry = (index: number, term = 1, sizeBytes = 10): LogEntry => {
  return { index, term, type: 'command', timestamp: 0, data: new Uint8Array(sizeBytes) }
}
const run = (first: number, last: number, term = 1) =>
  Array.from({ length: last - first + 1 }, (_, at) => entry(first + at, term))
const ALL_APPLIED = { firstIndex: Number.POSITIVE_INFINITY, limitBytes: 0 }

describe('EntryCache', () => {
  // Parity: E unstable TruncateAndAppend
  test('EntryCache drops the suffix that a conflicting append replaces', () => {
    const cache = new EntryCache()
    cache.append(run(1, 5))
    cache.append(run(3, 4, 2))
    expect([1, 2, 3, 4, 5].map((index) => cache.get(index)?.term)).toEqual([1, 1, 2, 2, undefined])
    expect(cache.lastIndex).toBe(4)
  })

  test('EntryCache.reset discards all entries when a snapshot replaces the log', () => {
    const cache = new EntryCache()
    cache.append(run(1, 12))
    cache.reset(9)
    expect([cache.firstIndex, cache.lastIndex, cache.sizeBytes, cache.get(10)]).toEqual([10, 9, 0, undefined])
    cache.append(run(10, 11, 2))
    expect(cache.get(10)?.term).toBe(2)
  })

  // Parity: E unstable StableTo
  test('trimming the log entry cache evicts the oldest persisted entries, and keeps unpersisted entries even above the size limit', () => {
    const cache = new EntryCache(138 * 3)
    cache.append(run(1, 10))
    cache.trim(5, 0, ALL_APPLIED)
    expect([cache.firstIndex, cache.lastIndex]).toEqual([6, 10])
    cache.trim(10, 0, ALL_APPLIED)
    expect([cache.firstIndex, cache.lastIndex, cache.sizeBytes]).toEqual([8, 10, 138 * 3])
  })

  test('trimming the log entry cache uses a smaller size limit for entries that are already persisted, applied and replicated', () => {
    const cache = new EntryCache(138 * 8, 138 * 2)
    cache.append(run(1, 8))
    cache.trim(8, 3, ALL_APPLIED)
    expect([cache.firstIndex, cache.lastIndex]).toEqual([4, 8])
    cache.trim(5, 8, ALL_APPLIED)
    expect(cache.firstIndex).toBe(6)
    cache.trim(8, 8, ALL_APPLIED)
    expect([cache.firstIndex, cache.sizeBytes]).toEqual([7, 138 * 2])
  })

  test.each([
    { firstIndex: 6, limitBytes: 138 * 4, firstCached: 6 },
    { firstIndex: 1, limitBytes: 138 * 4, firstCached: 4 },
    { firstIndex: 1, limitBytes: 138 * 4 - 1, firstCached: 5 },
  ])('trimming keeps the unapplied entries from $firstIndex, up to $limitBytes bytes above the size limit', (row) => {
    const cache = new EntryCache(138 * 3)
    cache.append(run(1, 10))
    cache.trim(10, 0, row)
    expect(cache.firstIndex).toBe(row.firstCached)
  })

  // Parity: E log Slice
  test('EntryCache.slice returns entries up to a byte limit, but at least one', () => {
    const cache = new EntryCache()
    cache.append(run(1, 10))
    expect(cache.slice({ first: 3, last: 9 }, 29).map(({ index }) => index)).toEqual([3, 4])
    expect(cache.slice({ first: 3, last: 9 }, 30).map(({ index }) => index)).toEqual([3, 4, 5])
    expect(cache.slice({ first: 3, last: 9 }, 1).map(({ index }) => index)).toEqual([3])
    expect(cache.slice({ first: 11, last: 12 }, 100)).toEqual([])
  })

  // Parity: E unstable MaybeFirstIndex; E unstable TruncateAndAppend
  test('EntryCache matches a simple model under random appends, truncations and trims', async () => {
    const step = fc.record({
      back: fc.nat(6),
      count: fc.integer({ min: 1, max: 8 }),
      persisted: fc.nat(60),
      settled: fc.nat(60),
    })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const cache = new EntryCache(138 * 4, 138 * 2)
        let log: LogEntry[] = []
        let durable = 0
        let term = 0
        for (const { back, count, persisted, settled } of steps) {
          const first = Math.max(1, log.length + 1 - back)
          term += 1
          const entries = run(first, first + count - 1, term)
          log = [...log.slice(0, first - 1), ...entries]
          durable = Math.min(durable, first - 1)
          cache.append(entries)
          durable = Math.max(durable, Math.min(persisted, log.length))
          cache.trim(durable, settled, ALL_APPLIED)
          expect(cache.lastIndex).toBe(log.length)
          expect(cache.firstIndex).toBeLessThanOrEqual(durable + 1)
          for (let index = cache.firstIndex; index <= log.length; index++) expect(cache.get(index)).toBe(log[index - 1])
          expect(cache.get(cache.firstIndex - 1)).toBeUndefined()
          expect(cache.sizeBytes).toBe((log.length - cache.firstIndex + 1) * 138)
        }
      }),
    )
  })
})
