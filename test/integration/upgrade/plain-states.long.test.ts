// Mixes the previous release with the working tree in virtual time. Both must hash a plain state alike, or an upgrade
// would raise a false alarm, and each must restore the other's snapshots.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from 'vitest'
import { ComparedCluster, THIS_BUILD } from '../../support/compared-cluster.js'
import { has } from '../../support/facilities.js'
import { createShop, PASS_ROUNDS, RECORD_COUNT } from '../../support/large-fields.js'
import { FILL, recordMachine } from '../../support/record-state.js'
import { buildRelease, PREVIOUS_RELEASE } from './release.mjs'

function loadPrevious(): typeof THIS_BUILD {
  const load = createRequire(join(buildRelease(PREVIOUS_RELEASE).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

describe.runIf(has('gitHistory'))('a plain state in the previous release and this one', { timeout: 180_000 }, () => {
  test('a leader of either release finds equal hashes and windows, and notices a real difference', async () => {
    const previous = loadPrevious()
    const cluster = await new ComparedCluster('openCluster').start(() => ({ main: createShop(previous) }), previous)
    await cluster.propose(RECORD_COUNT)
    const upgraded = createShop()
    await cluster.restart('c', { main: upgraded })
    for (const leader of ['c', 'a']) {
      await cluster.lead(leader)
      await cluster.propose(10)
      await cluster.rounds(PASS_ROUNDS + 2)
    }
    expect([cluster.lines, cluster.alarms]).toEqual([[], []])

    // Only a window can show this, because the Map is too large to be hashed whole and keeps its size.
    upgraded.state.orders.get(RECORD_COUNT / 2)!.cents += 1
    await cluster.rounds(2 * PASS_ROUNDS)
    expect(cluster.lines[0]).toMatchObject({ groups: [['a', 'b'], ['c']] })
  })

  test('each release restores a snapshot that the other took while it applied commands', async () => {
    const previous = loadPrevious()
    const machineOf = (build: typeof THIS_BUILD) => recordMachine({ concurrentSnapshots: true }, build)
    const cluster = new ComparedCluster('alone', { snapshot: { trailingEntries: 0 } })
    const leader = recordMachine()
    await cluster.start((id) => ({ main: id === 'a' ? leader : recordMachine() }))
    await cluster.propose(FILL)
    for (const build of [previous, THIS_BUILD]) {
      await cluster.settled(cluster.node('c').read(() => null))
      const taken = cluster.node('c').takeSnapshot()
      await cluster.propose(['visit', 999, 0])
      await cluster.settled(taken)
      const main = machineOf(build)
      await cluster.restart('c', { main }, build)
      await cluster.settled(cluster.node('c').read(() => null))
      expect(isDeepStrictEqual(main.state, leader.state)).toBe(true)
    }
    expect(cluster.alarms).toEqual([])
  })
})
