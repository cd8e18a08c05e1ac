// The last release without `concurrentSnapshots` and this build restore each other's snapshots.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { ComparedCluster, PLACEMENTS, THIS_BUILD } from '../../support/compared-cluster.js'
import { has } from '../../support/facilities.js'
import { FILL, recordMachine } from '../../support/record-state.js'
import { buildRelease } from './release.mjs'

const RELEASE = 'ca33881c'

function loadRelease(): typeof THIS_BUILD {
  const load = createRequire(join(buildRelease(RELEASE).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

test.runIf(has('gitHistory')).each(PLACEMENTS)(
  'release ca33881c restores a snapshot that was taken beside commands, and this build restores its snapshot (%s)',
  { timeout: 180_000 },
  async (placement) => {
    const earlier = loadRelease()
    const leader = recordMachine()
    const cluster = new ComparedCluster(placement, { snapshot: { trailingEntries: 0 } })
    // The member `b` keeps the cluster at versions that the release supports.
    await cluster.start(() => ({ main: recordMachine({}, earlier) }), earlier)
    await cluster.restart('a', { main: leader })
    await cluster.restart('c', { main: recordMachine() })
    await cluster.lead('a')
    await cluster.propose(FILL)
    for (const build of [earlier, THIS_BUILD]) {
      await cluster.settled(cluster.node('c').read(() => null))
      const taken = cluster.node('c').takeSnapshot()
      await cluster.propose(['visit', 999, 0])
      await cluster.settled(taken)
      const main = build === earlier ? recordMachine({}, earlier) : recordMachine()
      await cluster.restart('c', { main }, build)
      await cluster.settled(cluster.node('c').read(() => null))
      expect(isDeepStrictEqual(main.state, leader.state)).toBe(true)
    }
    expect(cluster.alarms).toEqual([])
  },
)
