// Simulates complete RaftNodes whose log histories conflict after a disk rollback and a second failure (H131).
import { describe, expect, it } from 'vitest'
import { requiredBuckets } from '../tools/src/sim/required-coverage.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'conflicts'

describe('the profile conflicts', () => {
  it('nodes with conflicting histories never both serve, and keep the last copy of each confirmed write', async () => {
    const reached = new Set<string>()
    for (let seed = 1n; seed <= 30n; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect({ seed, violation }).toEqual({ seed, violation: null })
      for (const bucket of Object.keys(coverage)) reached.add(bucket)
    }
    expect(requiredBuckets(profile).filter((bucket) => !reached.has(bucket))).toEqual([])
  }, 120_000)
})
