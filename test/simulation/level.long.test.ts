// LevelState and ReplicatedLevel on simulated nodes. The tests search for seeds instead of hard-coding them, because
// any change to the client's timing changes which situations a seed produces.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'level'
const MAX_SEED = 100n

describe('the level profile', () => {
  it('a simulated Level database passes every check through crashes around commits and restores', async () => {
    let missing = [
      'level.crash.commit.kept',
      'level.crash.restore.lost',
      'level.crash.switch.kept',
      'level.crash.switch.lost',
      'level.iterator.spansRestore',
      'level.undoSaved',
      'level.upload.committed.restart',
      'level.upload.abandoned',
      'level.expiry.deleted',
      'level.transact.retried',
      'level.feed.fromHistory',
      'level.feed.gap.evicted',
    ]
    for (let seed = 1n; missing.length > 0 && seed <= MAX_SEED; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect(violation, `seed ${seed}`).toBeNull()
      missing = missing.filter((bucket) => !(bucket in coverage))
    }
    expect(missing).toEqual([])
  })

  it('a simulation of a Level database gives the same trace when its seed is run again', async () => {
    expect(await runSeed(9n, { profile })).toEqual(await runSeed(9n, { profile }))
  })

  it.each([
    ['level-view-leaked', 'views-closed'],
    ['level-read-without-barrier', 'linearizability'],
    ['level-write-sent-again', 'call-count'],
    ['level-feed-hides-gap', 'watch-complete'],
    ['level-merge-lost', 'read-value'],
    ['level-expiries-lost', 'same-results'],
    ['level-history-too-short', 'watch-complete'],
    ['level-large-transaction-unchecked', 'same-results'],
  ])('the level profile detects the seeded bug %s with the check %s', async (bug, check) => {
    const found = new Set<string | null>()
    for (let seed = 1n; !found.has(check) && seed <= MAX_SEED; seed++) {
      found.add((await runSeed(seed, { profile, bug })).check)
    }
    expect([...found]).toContain(check)
  })
})
