// H65: the stale read of etcd issue 20418. Runs of the `staleReads` profile end by reproducing its steps.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const SEED = 1n

describe('delayed duplicates of an old read request and its confirmations', () => {
  it('delayed duplicates of old confirmations do not confirm a read on a leader that was deposed while paused', async () => {
    const { violation, coverage } = await runSeed(SEED, { profile: 'staleReads' })
    expect([violation, coverage['point.lateReadCopies']]).toEqual([null, 1])
  }, 120_000)

  it('the staleReads profile finds a stale read if heartbeat rounds are identified by the request that started them', async () => {
    const { check } = await runSeed(SEED, { profile: 'staleReads', bug: 'round-named-after-request' })
    expect(check).toBe('stale-read')
  }, 120_000)
})
