// The simulator profile for the production TCP transport. Only its sockets, DNS lookups and timers are simulated.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the tcp profile', () => {
  it('the cluster stays live on its existing TCP connections when no dial succeeds', async () => {
    const run = await runSeed(1n, { profile: 'tcp' })
    expect(run).toMatchObject({ violation: null })
    expect(run.coverage['point.liveWithoutDials']).toBe(1)
    expect(run.coverage['fault.message.hungDial']).toBeGreaterThan(0)
  })

  it('the TCP simulation finds a liveness violation when an injected bug holds entries until a separate connection opens', async () => {
    expect(await runSeed(1n, { profile: 'tcp', bug: 'bulk-waits-for-its-dial' })).toMatchObject({ check: 'liveness' })
  })

  it('the tcp profile gives the same trace hash for the same seed', async () => {
    const [one, other] = [await runSeed(2n, { profile: 'tcp' }), await runSeed(2n, { profile: 'tcp' })]
    expect(other.traceHash).toBe(one.traceHash)
  })
})
