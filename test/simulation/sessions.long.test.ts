// Regression seeds of the simulator's sessions profile.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the sessions profile', () => {
  // 220: a client resumed an expired session, and retried a command in the new one. 1940: a simulated timer did not
  // follow its clock. 2733: a leader whose disk hung permanently stayed leader. 2815: a follower counted applied
  // entries as in flight, and stopped accepting entries.
  it.each([220n, 1940n, 2733n, 2815n])(
    'the simulation of client sessions violates no invariant with regression seed %i',
    async (seed) => {
      expect(await runSeed(seed, { profile: 'sessions' })).toMatchObject({ violation: null })
    },
  )

  it('the session checker allows a command to be applied although one attempt to send it was rejected, if a retry was already in flight', async () => {
    expect(await runSeed(1000010206n, { profile: 'sessions' })).toMatchObject({ violation: null })
  })

  it('the session checker allows the count from node.replicas() to include a voter that was added during the call', async () => {
    expect(await runSeed(1000010340n, { profile: 'disk' })).toMatchObject({ violation: null })
  })
})
