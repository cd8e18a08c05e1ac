// Mixes the previous release with the working tree in virtual time. Both must hash a plain state alike, or an upgrade
// would raise a false alarm, and each must restore the other's snapshots.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from 'vitest'
import { ComparedCluster, IDS, THIS_BUILD } from '../../support/compared-cluster.js'
import { createPeople } from '../../support/cyclic-state.js'
import { has } from '../../support/facilities.js'
import { createShapedShop, createShop, PASS_ROUNDS, RECORD_COUNT, SHAPES } from '../../support/large-fields.js'
import { FILL, recordMachine } from '../../support/record-state.js'
import { buildRelease, PREVIOUS_RELEASE } from './release.mjs'

function loadPrevious(): typeof THIS_BUILD {
  const load = createRequire(join(buildRelease(PREVIOUS_RELEASE).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

describe.runIf(has('gitHistory'))('a plain state in the previous release and this one', { timeout: 180_000 }, () => {
  test('a leader of either release finds equal hashes, and notices a real difference', async () => {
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

    upgraded.state.nextId += 1
    await cluster.rounds(2)
    expect(cluster.lines[0]).toMatchObject({ groups: [['a', 'b'], ['c']] })
  })

  test.each(Object.keys(SHAPES))(
    'windows raise no alarm in an upgrade and a rollback, under writes (%s)',
    async (shape) => {
      const previous = loadPrevious()
      const create = (build: typeof THIS_BUILD) => ({ main: createShapedShop(shape, build) })
      const cluster = await new ComparedCluster('alone').start(() => create(previous), previous)
      await cluster.propose(RECORD_COUNT)
      for (const build of [THIS_BUILD, previous]) {
        for (const id of IDS) {
          await cluster.restart(id, create(build), build)
          for (const leader of ['c', 'a']) {
            await cluster.lead(leader)
            await cluster.propose(10)
            await cluster.rounds(PASS_ROUNDS)
          }
        }
      }
      expect([cluster.lines, cluster.alarms]).toEqual([[], []])
    },
  )

  test('records that form cycles raise no alarm in an upgrade that changes the order of their keys, or its rollback', async () => {
    const previous = loadPrevious()
    const create = (build: typeof THIS_BUILD) => ({ main: createPeople({ isSorted: build === THIS_BUILD }, build) })
    const cluster = await new ComparedCluster('alone').start(() => create(previous), previous)
    for (const build of [THIS_BUILD, previous]) {
      for (const id of IDS) {
        await cluster.restart(id, create(build), build)
        for (const leader of ['c', 'a']) {
          await cluster.lead(leader)
          await cluster.propose(`${id}-${leader}`)
          await cluster.compare()
        }
      }
    }
    expect([cluster.alarms, cluster.node('a').status().divergence]).toEqual([[], null])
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
