// The simulator profile in which a release with another `apply` is rolled out and back, and members with it are added.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { bySize } from '../support/test-size.js'
import { requiredBuckets } from '../tools/src/sim/required-coverage.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'rollouts'
const SEED_COUNT = bySize({ standard: 30, full: 300 })

describe('the rollouts profile', () => {
  it(`a changed apply is contained and rolled back in ${SEED_COUNT} seeds, in which every rule comes into play`, {
    timeout: 600_000,
  }, async () => {
    const reached = new Set<string>()
    for (let seed = 1n; seed <= SEED_COUNT; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect({ seed, violation }).toEqual({ seed, violation: null })
      for (const bucket of Object.keys(coverage)) reached.add(bucket)
    }
    expect(requiredBuckets(profile).filter((bucket) => !reached.has(bucket))).toEqual([])
  })

  it('a seed replays to the same trace', async () => {
    const { traceHash } = await runSeed(1n, { profile })
    expect(await runSeed(1n, { profile })).toMatchObject({ traceHash, violation: null })
  })
})
