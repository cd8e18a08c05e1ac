// Runs in which a fault has effects after it has ended. The cluster must still recover, and the checks must allow it.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('recovery after the faults', () => {
  it('the liveness check starts its time limit only after the last delayed response has reached a leader that is cut off from new messages', async () => {
    expect((await runSeed(1000043332n, { profile: 'divergence' })).violation).toBeNull()
  })

  it('the liveness check starts its time limit only after the last delayed message of an isolated leader reaches its followers', async () => {
    expect((await runSeed(1000015612n, { profile: 'divergence' })).violation).toBeNull()
  })

  it('a simulated cluster recovers by electing a node that had a disk rollback, caught up, and then had its log truncated', async () => {
    expect((await runSeed(1000001671n, { profile: 'tcp', like: 1000001598n })).violation).toBeNull()
  })

  it('a simulated cluster bootstraps although the reset of an old connection is reported after the new connection is up', async () => {
    expect((await runSeed(1000044161n, { like: 1000034460n })).violation).toBeNull()
  })

  it('the simulator waits for a new learner that receives a long log in messages of 16 bytes', async () => {
    expect((await runSeed(2048n, { profile: 'liveness' })).violation).toBeNull()
  })
})
