// Mixes this build with the last release that doesn't hash plain states, and with the last that has no windows.
import { join } from 'node:path'
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { ComparedCluster, IDS, PLACEMENTS, THIS_BUILD } from '../../support/compared-cluster.js'
import { createShop, RECORD_COUNT } from '../../support/large-fields.js'
import { buildRelease } from './release.mjs'

function loadRelease(release: string): typeof THIS_BUILD {
  const load = createRequire(join(buildRelease(release).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

const counterOf = (build: typeof THIS_BUILD) =>
  build.createStateMachine({ initialState: { count: 0 }, apply: (state, by: number) => (state.count += by) })

test.runIf(has('gitHistory')).each(PLACEMENTS)(
  "a rolling upgrade and rollback with onDivergence: 'stop' reports no difference under a leader of either release (%s)",
  { timeout: 180_000 },
  async (placement) => {
    const earlier = loadRelease('761343a4')
    const cluster = await new ComparedCluster(placement).start(() => ({ main: counterOf(earlier) }), earlier)
    for (const build of [THIS_BUILD, earlier]) {
      for (const id of IDS) {
        await cluster.settled(cluster.node(id).takeSnapshot())
        await cluster.restart(id, { main: counterOf(build) }, build)
        for (const leader of ['a', 'c']) {
          await cluster.lead(leader)
          await cluster.propose(1)
          await cluster.compare()
        }
      }
    }
    expect([cluster.lines, cluster.alarms]).toEqual([[], []])

    // Two upgraded members do compare their states beside an older one.
    const main = counterOf(THIS_BUILD)
    await cluster.restart('a', { main: counterOf(THIS_BUILD) })
    await cluster.restart('b', { main })
    await cluster.lead('a')
    expect(main.state.count).toBe(12)
    main.state.count += 1
    await cluster.compare()
    expect([cluster.lines, cluster.alarms]).toMatchObject([[{ groups: [['a'], ['b']] }], []])
  },
)

test.runIf(has('gitHistory')).each(PLACEMENTS)(
  "a rolling upgrade from ca33881c and a rollback with onDivergence: 'stop' report no difference in a large Map (%s)",
  { timeout: 180_000 },
  async (placement) => {
    const earlier = loadRelease('ca33881c')
    const cluster = await new ComparedCluster(placement).start(() => ({ main: createShop(earlier) }), earlier)
    await cluster.propose(RECORD_COUNT)
    let windowCount = 0
    cluster.rewrite = (message) => {
      if ('window' in message) windowCount += 1
      return message
    }
    for (const build of [THIS_BUILD, earlier]) {
      for (const id of IDS) {
        await cluster.settled(cluster.node(id).takeSnapshot())
        await cluster.restart(id, { main: createShop(build) }, build)
        for (const leader of ['c', 'a']) {
          await cluster.lead(leader)
          await cluster.propose(10)
          await cluster.rounds(3)
        }
      }
    }
    // Members of the earlier release only say that they skip the field.
    const differences = cluster.lines.filter(({ reason }) => !String(reason).includes('only its size is compared'))
    expect([differences, cluster.alarms]).toEqual([[], []])
    expect(windowCount).toBeGreaterThan(0)
  },
)
