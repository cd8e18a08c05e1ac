// The simulator profile for far members and limited bandwidth.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'regions'

describe('the regions profile', () => {
  it.each([1n, 3n, 6n])(
    'far members finish their calls in time, and seed %d replays to the same trace',
    async (seed) => {
      const { violation, coverage, traceHash } = await runSeed(seed, { profile })
      expect(violation).toBeNull()
      const due = ['regions.done.write', 'regions.done.propose', 'regions.done.read']
      expect(due.filter((bucket) => !(bucket in coverage))).toEqual([])
      expect(await runSeed(seed, { profile })).toMatchObject({ traceHash })
    },
  )
})
