// The first release beside this one, under load. `npm run upgrade-test` runs the same for longer, from any commit.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { buildRelease, FIRST_RELEASE, hasRevision } from './upgrade/release.mjs'
import { repairEarlier, upgrade } from './upgrade/run.mjs'

const NOTHING_WRONG = { lost: 0, doubled: 0, wrongResults: 0 }

async function firstRelease(): Promise<{ directory: string; earlier: string }> {
  const directory = await mkdtemp(join(tmpdir(), 'helios-upgrade-'))
  onTestFinished(() => rm(directory, { recursive: true, force: true }))
  return { directory, earlier: buildRelease(FIRST_RELEASE).folder }
}

// A shallow clone doesn't have the first release.
describe.skipIf(!hasRevision(FIRST_RELEASE))('a cluster of the first release', { timeout: 360_000 }, () => {
  test('becomes one of this in either order, and goes back, and no write is lost or doubled', async () => {
    const run = await upgrade({ ...(await firstRelease()), secondsEach: 0.5 })
    expect(run.writes).toBeGreaterThan(100)
    expect(run).toMatchObject(NOTHING_WRONG)
  })

  test('has the old disk of a follower repaired by a leader of this release (H131)', async () => {
    expect(await repairEarlier(await firstRelease())).toMatchObject(NOTHING_WRONG)
  })
})
