import type { LogEntry } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { EntryCache, payloadFrom } from '../../../../src/node/log/entry-cache.js'

const run = (first: number, last: number): readonly LogEntry[] =>
  Array.from({ length: last - first + 1 }, (_, at) => {
    const index = first + at
    return { index, term: 1, type: 'command', timestamp: 0, data: new Uint8Array(index) }
  })

function cacheOf(first: number, last: number): EntryCache {
  const cache = new EntryCache()
  cache.append(run(first, last))
  return cache
}

describe('payloadFrom', () => {
  const log = { firstIndex: 1, lastIndex: 10, sizeBytes: null }

  test("the log's payload size from a given index onward (payloadFrom) is exact when the range consists of a few cached entries", () => {
    const cache = cacheOf(1, 10)
    expect([8, 10, 11].map((first) => payloadFrom(first, cache, log))).toEqual([27, 10, 0])
  })

  test("the log's payload size from a given index onward (payloadFrom) is estimated to within 2% when the range has 10,000 cached entries", {
    tags: 'slow',
  }, () => {
    const last = 10_000
    const bytes = payloadFrom(1, cacheOf(1, last), { ...log, lastIndex: last })
    const exact = (last * (last + 1)) / 2
    expect(Math.abs(bytes - exact)).toBeLessThan(exact / 50)
  })

  test("the log's payload size from a given index onward (payloadFrom) is estimated from the average entry size on disk for uncached entries", () => {
    const cache = cacheOf(10, 10)
    expect(payloadFrom(8, cache, { ...log, sizeBytes: 1_000 })).toBe(210)
    expect(payloadFrom(8, cache, log)).toBe(30)
    expect(payloadFrom(8, new EntryCache(), { ...log, sizeBytes: 1_000 })).toBe(300)
    expect(payloadFrom(8, new EntryCache(), log)).toBe(0)
  })
})
