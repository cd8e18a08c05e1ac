// LevelState and ReplicatedLevel on simulated nodes.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'level'

describe('the level profile', () => {
  it.each([
    [7n, ['level.crash.afterRestore', 'level.crash.commit.kept', 'level.crash.restore.lost']],
    [8n, ['level.iterator.spansRestore', 'level.feed.gap.reset']],
    [10n, ['level.crash.switch.kept', 'level.crash.switch.lost', 'level.feed.fromNodeAhead']],
  ])('a simulated Level database passes every check with seed %i, and reaches %j', async (seed, buckets) => {
    const { violation, coverage } = await runSeed(seed, { profile })
    expect(violation).toBeNull()
    expect(buckets.filter((bucket) => !(bucket in coverage))).toEqual([])
  })

  it('a simulation of a Level database gives the same trace when its seed is run again', async () => {
    expect(await runSeed(9n, { profile })).toEqual(await runSeed(9n, { profile }))
  })

  it.each([
    ['level-commit-torn', 'same-results', 5n],
    ['level-switch-not-durable', 'unexpected-end', 6n],
    ['level-iterator-not-pinned', 'state-matches-log', 2n],
    ['level-view-leaked', 'views-closed', 1n],
    ['level-read-without-barrier', 'linearizability', 1n],
    ['level-write-sent-again', 'call-count', 1n],
    ['level-feed-hides-gap', 'watch-complete', 1n],
  ])('the seeded bug %s fails the check %s', async (bug, check, seed) => {
    expect(await runSeed(seed, { profile, bug })).toMatchObject({ check })
  })
})
