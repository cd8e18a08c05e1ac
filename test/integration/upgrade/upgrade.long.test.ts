// Runs earlier releases alongside the current one, under load. `npm run upgrade-test` does the same for longer, from
// any commit.
import { describe, expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { upgradeOpenCluster } from './open-cluster.mjs'
import { buildRelease, FIRST_RELEASE, FIXED_VOTES_RELEASE, MEMORY_STATES_RELEASE } from './release.mjs'
import { repairEarlier, upgrade } from './run.mjs'
import { upgradeStatesToDisk, upgradeToDisk } from './states-on-disk.mjs'

const NOTHING_WRONG = { lost: 0, doubled: 0, wrongResults: 0 }

async function release(revision: string): Promise<{ directory: string; earlier: string }> {
  const directory = tempDirectory('helios-upgrade-')
  return { directory, earlier: buildRelease(revision).folder }
}

// A shallow clone doesn't have the first release.
describe.runIf(has('gitHistory'))('a cluster on the first release', { timeout: 360_000 }, () => {
  // Parity: E robustness downgrade and upgrade
  test("a rolling upgrade from the library's first release (leader first or last), followed by a rollback, loses and duplicates no write", async () => {
    const run = await upgrade({ ...(await release(FIRST_RELEASE)), secondsEach: 0.5 })
    expect(run.writes).toBeGreaterThan(100)
    expect(run).toMatchObject(NOTHING_WRONG)
  })

  test('a leader on the current release repairs the rolled-back disk of a first-release follower (H131)', async () => {
    expect(await repairEarlier(await release(FIRST_RELEASE))).toMatchObject(NOTHING_WRONG)
  })
})

describe.runIf(has('gitHistory'))('an application on an earlier openCluster', { timeout: 360_000 }, () => {
  test.each([
    { order: 'first', voters: ['a', 'b', 'c'], others: ['diskless', 'spare'] },
    { order: 'last', voters: ['a', 'b', 'c', 'spare'], others: ['diskless'] },
  ])(
    'a rolling upgrade of an openCluster application (leader $order) while new processes join, followed by a rollback, fails no write',
    async ({ order, ...members }) => {
      const options = { ...(await release(FIXED_VOTES_RELEASE)), isLeaderFirst: order === 'first', secondsEach: 0.3 }
      const run = await upgradeOpenCluster(options)
      expect(run).toMatchObject({ lost: 0, refusals: [] })
      expect(run.steps.find(({ step }) => step === 'diskless comes in')).toMatchObject(members)
      expect(Math.min(...run.steps.map(({ voters }) => voters.length))).toBe(3)
      // Releases that reverted each other's membership changes would write far more entries.
      expect(run.configurations).toBeLessThan(40)
    },
  )
})

describe.runIf(has('gitHistory'))('a release without states on disk', { timeout: 360_000 }, () => {
  test('a rolling upgrade to an on-disk state machine, and a rollback that wipes each node, neither lose nor duplicate a write', async () => {
    expect(await upgradeToDisk(await release(MEMORY_STATES_RELEASE))).toMatchObject({ ...NOTHING_WRONG, problems: [] })
  })

  test('with openCluster, each write is applied once during a rolling upgrade to an on-disk state machine and a rollback that wipes each node', async () => {
    expect(await upgradeStatesToDisk(await release(MEMORY_STATES_RELEASE))).toMatchObject({ lost: 0, problems: [] })
  })
})
