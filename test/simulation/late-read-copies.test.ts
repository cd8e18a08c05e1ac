// H65: the stale read of etcd's issue 20418. Runs of the profile `staleReads` end with its steps.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const SEED = 1n

describe('late copies of an old read and of the answers that confirmed it', () => {
  it('confirm no read on a leader that was replaced while it stood still', async () => {
    const { violation, coverage } = await runSeed(SEED, { profile: 'staleReads' })
    expect([violation, coverage['point.lateReadCopies']]).toEqual([null, 1])
  }, 120_000)

  it('would, if a round were known by the request that began it', async () => {
    const { check } = await runSeed(SEED, { profile: 'staleReads', bug: 'round-named-after-request' })
    expect(check).toBe('stale-read')
  }, 120_000)
})
