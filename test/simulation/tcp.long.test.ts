// The simulator profile for the production TCP transport. Only its sockets, DNS lookups and timers are simulated.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the tcp profile', () => {
  it('a simulated cluster keeps making progress over its existing TCP connections when every new connection attempt fails', async () => {
    const run = await runSeed(1n, { profile: 'tcp' })
    expect(run).toMatchObject({ violation: null })
    expect(run.coverage['point.liveWithoutDials']).toBe(1)
    expect(run.coverage['fault.message.hungDial']).toBeGreaterThan(0)
  })

  it('the TCP simulation reports a liveness violation when an injected bug makes log entries wait for a new connection to open', async () => {
    expect(await runSeed(1n, { profile: 'tcp', bug: 'bulk-waits-for-its-dial' })).toMatchObject({ check: 'liveness' })
  })

  it('the simulation of the TCP transport produces an identical event trace for the same seed', async () => {
    const one = await runSeed(2n, { profile: 'tcp' })
    const other = await runSeed(2n, { profile: 'tcp' })
    expect(other.traceHash).toBe(one.traceHash)
  })
})
