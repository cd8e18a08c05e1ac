// Many runs of processes that come and go.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../../src/testing/sim/run-seed.js'

const SEEDS = 300
const IN_A_TEST = 25

describe('the profile of deployments', () => {
  const firstSeeds = Array.from({ length: SEEDS / IN_A_TEST }, (_, at) => 1 + at * IN_A_TEST)

  it.each(firstSeeds)(`finds nothing wrong in ${IN_A_TEST} seeds from %i on`, async (first) => {
    for (let seed = BigInt(first); seed < first + IN_A_TEST; seed++) {
      expect(await runSeed(seed, { profile: 'deployments' })).toMatchObject({ seed, violation: null })
    }
  })
})
