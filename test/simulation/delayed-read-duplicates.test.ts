// H65: the stale read of etcd issue 20418. Runs of the `staleReads` profile end by reproducing its steps.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const SEED = 2n

describe('delayed duplicates of an old read request and its confirmations', () => {
  it('a leader that was deposed while paused serves no stale read when duplicates of old heartbeat responses arrive late', {
    timeout: 120_000,
  }, async () => {
    const { violation, coverage } = await runSeed(SEED, { profile: 'staleReads' })
    expect([violation, coverage['point.lateReadCopies']]).toEqual([null, 1])
  })

  it("the simulator detects a stale read when an injected bug reuses a read's request id to identify the heartbeats that confirm leadership", async () => {
    const { check } = await runSeed(SEED, { profile: 'staleReads', bug: 'round-named-after-request' })
    expect(check).toBe('stale-read')
  }, 120_000)
})
