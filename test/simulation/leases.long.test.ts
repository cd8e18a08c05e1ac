// The simulator profile for leases: clients make lease reads while leaders stall, are suspended, transfer leadership or
// are replaced.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the lease profile', () => {
  it('the simulation of lease reads covers both reads served under a valid lease and reads that fall back to a round of heartbeats', async () => {
    const { coverage } = await runSeed(1n, { profile: 'lease' })
    expect(coverage['point.readByLease']).toBeGreaterThan(10)
    expect(coverage['call.read.lease.ok']).toBeGreaterThan(coverage['point.readByLease'] ?? 0)
  })
})
