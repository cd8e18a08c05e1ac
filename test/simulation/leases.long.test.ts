// The simulator profile for leases: clients make lease reads while leaders stall, are suspended, transfer leadership or
// are replaced.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the lease profile', () => {
  // Regression seeds. 105 and 333: a suspended node considered its state fresh, because its clock had not counted the
  // suspension. 293: a checker used a different election timeout than the leader's. 1987: a probe waited forever for
  // window capacity held by lost entries.
  it.each([105n, 293n, 333n, 1987n])(
    'the simulation of lease reads violates no invariant with regression seed %i',
    async (seed) => {
      expect(await runSeed(seed, { profile: 'lease' })).toMatchObject({ violation: null })
    },
  )

  it('the simulation of lease reads covers both reads served under a valid lease and reads that fall back to a round of heartbeats', async () => {
    const { coverage } = await runSeed(1n, { profile: 'lease' })
    expect(coverage['point.readByLease']).toBeGreaterThan(10)
    expect(coverage['call.read.lease.ok']).toBeGreaterThan(coverage['point.readByLease'] ?? 0)
  })
})
