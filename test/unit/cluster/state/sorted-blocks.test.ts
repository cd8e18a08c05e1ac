import { expect, it } from 'vitest'
import { SortedBlocks } from '../../../../src/cluster/state/queues/sorted-blocks.js'

it('SortedBlocks slices and counts like a sorted array, across block boundaries', () => {
  const blocks = new SortedBlocks<number>((one, other) => one - other)
  const sorted = Array.from({ length: 1_100 }, (_, at) => at)
  for (const item of sorted) blocks.add(item)
  const places = [0, 1, 255, 256, 257, 600, 1_099, 1_100]
  for (const start of places) {
    expect(blocks.countOf((item) => item < start)).toBe(start)
    for (const end of places) expect(blocks.slice(start, end).join()).toBe(sorted.slice(start, end).join())
  }
  for (const item of sorted) if (item % 4 !== 0) blocks.delete(item)
  expect([blocks.size, blocks.slice(0, 1_100)]).toEqual([275, sorted.filter((item) => item % 4 === 0)])
})
