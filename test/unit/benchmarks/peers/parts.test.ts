import { expect, it } from 'vitest'
import { partsTable } from '../../../../benchmarks/src/peers/parts.js'

it("the benchmark's cost table sums each component over a leader and two followers, sorts by that total, and merges small components into one row", () => {
  const leader = new Map(Object.entries({ clients: 10, log: 4, metrics: 0.25 }))
  const follower = new Map(Object.entries({ log: 4, metrics: 0.25, timers: 0.125 }))
  expect(partsTable('', leader, follower).rows).toEqual([
    ['log', 4, 4, 12],
    ['clients', 10, 0, 10],
    ['the rest', 0.25, 0.375, 1],
    ['all', 14.25, 4.375, 23],
  ])
})
