// The simulator profile for transactions.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'transactions'

describe('the transactions profile', () => {
  it.each([2n, 5n])(
    'impure transactions take effect once among faults, and seed %d replays to the same trace',
    async (seed) => {
      const { violation, coverage, traceHash } = await runSeed(seed, { profile })
      expect(violation).toBeNull()
      const due = ['answered.returned', 'answered.threw', 'answered.read', 'unknown'].map(
        (name) => `transactions.${name}`,
      )
      expect(due.filter((bucket) => !(bucket in coverage))).toEqual([])
      expect(await runSeed(seed, { profile })).toMatchObject({ traceHash })
    },
  )
})
