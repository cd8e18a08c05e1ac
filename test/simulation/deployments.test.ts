// The simulator's profile of processes that come and go.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../../src/testing/sim/run-seed.js'

describe('the profile of deployments', () => {
  it('replaces processes, finds nothing wrong, and goes the same way twice', async () => {
    const { violation, coverage, traceHash } = await runSeed(2n, { profile: 'deployments' })
    expect(violation).toBeNull()
    for (const bucket of ['done', 'votersChanged', 'write.ok'])
      expect(coverage[`deployments.${bucket}`]).toBeGreaterThan(0)
    expect(await runSeed(2n, { profile: 'deployments' })).toMatchObject({ traceHash })
  })

  it.each([
    ['diskless-gets-vote', 3n, 'voter-may-vote'],
    ['close-does-not-wait-for-spare', 2n, 'vote-handed-over'],
    ['goodbye-without-spare-drops-vote', 18n, 'majority-alive'],
    ['forgotten-never-asks-again', 18n, 'votes-settle'],
  ] as const)('finds the seeded bug %s', async (bug, seed, check) => {
    expect(await runSeed(seed, { profile: 'deployments', bug })).toMatchObject({ check })
  })
})
