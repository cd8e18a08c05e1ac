// Tests growing, replacing and stopping clusters of up to three processes with a plain `close()`, and when each process
// is ready.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { tagsOf } from '../../../../src/node/options/member-tags.js'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

const write = (id: string): Promise<unknown> => sim.settled(sim.of(id).map('m').set('k', id))

describe('a sole voter and its spare', () => {
  it('the only process of a cluster can be replaced by starting another and calling close(), twice in a row and without a warning', async () => {
    await sim.bootstrap(['v1'])
    for (const [old, fresh] of [
      ['v1', 'v2'],
      ['v2', 'v3'],
    ] as const) {
      const cluster = await sim.open(fresh)
      await sim.until(() => cluster.health().ready)
      await sim.close(old)
      await write(fresh)
      expect(sim.voters).toEqual([fresh])
    }
    expect(sim.warnings).toEqual([])
  })

  it('a sole voter keeps accepting writes after its intended replacement crashes, even after restarting itself', async () => {
    await sim.grow(['old', 'new'])
    await sim.run(ALIVE_MS)
    await sim.kill('new')
    await write('old')
    await sim.close('old')
    await sim.open('old')
    await write('old')
  })

  it('a sole voter keeps its vote when it closes while the only non-voter is partitioned', async () => {
    await sim.grow(['old', 'new'])
    sim.cutOff('new')
    await write('old')
    await sim.close('old')
    await sim.open('old')
    await write('old')
    expect(sim.voters).toEqual(['old'])
  })

  it.each([
    ['old', 'new', 0],
    ['old', 'new', 20],
    ['new', 'old', 0],
    ['new', 'old', 20],
  ])(
    'a sole voter and its non-voter can both restart after the %s and the %s process closed %i ms apart',
    async (first, second, gapMs) => {
      await sim.grow(['old', 'new'])
      await write('old')
      const closing = sim.close(first)
      if (gapMs > 0) await sim.run(gapMs)
      await Promise.all([closing, sim.close(second)])
      for (const id of ['old', 'new']) await sim.open(id)
      await sim.settled(sim.of('new').sync())
      expect([sim.voters.length, sim.of('new').map('m').get('k')]).toEqual([1, 'old'])
    },
  )

  it("a closing sole voter does not hand its vote to a tiebreaker (leadership: 'avoid'), and may not leave if only a tiebreaker remains", async () => {
    await sim.bootstrap(['a'])
    await sim.add('vote', { leadership: 'avoid' })
    await expect(sim.close('a', { leave: true })).rejects.toThrow('it is the last voter')
    await sim.close('a')
    expect(sim.of('vote').node.status().suffrage).toBe('learner')
  })

  it('health() on a sole voter and on its non-voter reports that writes are confirmed by only one disk', async () => {
    await sim.grow(['a', 'b'])
    const text =
      "1 of 1 voter answers: none may fail. 'b' is a spare: writes are confirmed by one disk until a third process joins"
    for (const id of ['a', 'b']) expect(sim.of(id).health()).toMatchObject({ ready: true, voters: 1, wanted: 5, text })
  })

  it('a non-voter that the operator promotes to second voter is not demoted automatically', async () => {
    await sim.grow(['a', 'b'])
    await sim.settled(sim.of('a').node.promote('b'))
    await sim.run(5 * ALIVE_MS)
    expect(sim.voters).toEqual(['a', 'b'])
  })

  it("the stored tag `voters: '01'` of a sole voter doesn't limit the cluster to one voter", async () => {
    await sim.grow(['a', 'b'])
    const { node } = sim.of('a')
    const { metadata } = node.status().configuration.members[0]!
    expect(tagsOf({ metadata: { ...metadata, 'helios.voters': '01' } })).toEqual(tagsOf({ metadata }))
  })
})

describe('stopping', () => {
  it.each([0, 20])('three processes that close %i ms apart do not warn that writes have stopped', async (gapMs) => {
    await sim.bootstrap(['a', 'b', 'c'])
    const closing: Promise<void>[] = []
    for (const id of [...sim.followers, sim.leader.node.id]) {
      closing.push(sim.of(id).close())
      await sim.run(gapMs)
    }
    await sim.settled(Promise.all(closing))
    expect(sim.warnings.filter((text) => text.includes('nothing can be written'))).toEqual([])
  })
})

describe('readiness', () => {
  /** Delays the leader's promotions, and returns the process's suffrage at the moment that it becomes ready. */
  async function suffrageWhenReady(open: () => ReturnType<ProcessCluster['open']>): Promise<string> {
    const { node } = sim.leader
    const change = node.changeMembership.bind(node)
    node.changeMembership = async (...call) => {
      await new Promise<void>((resolve) => void sim.clock.schedule(sim.clock.now() + 200, resolve))
      return change(...call)
    }
    const cluster = await open()
    await sim.until(() => cluster.health().ready)
    return cluster.node.status().suffrage
  }

  it.each([
    ['third', ['a', 'b']],
    ['fifth', ['a', 'b', 'c', 'd']],
  ])('the %s process of a cluster is not ready until it has been promoted to voter', async (_, ids) => {
    await sim.grow(ids)
    expect(await suffrageWhenReady(() => sim.open('new'))).toBe('voter')
  })

  it('a process that joins two voters is not ready before it has its vote', async () => {
    await sim.bootstrap(['a', 'b'])
    expect(await suffrageWhenReady(() => sim.open('new'))).toBe('voter')
  })

  it('a voter that restarts just after another voter was killed is not ready until the killed voter is back', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.kill('a')
    await sim.kill('c')
    const restarted = await sim.open('c')

    await expect(sim.until(() => restarted.health().ready, 2 * ALIVE_MS)).rejects.toThrow('not within')
    await sim.open('a')
    await sim.until(() => restarted.health().ready)
  })

  it('a voter that returns with an empty disk is not ready before it has its vote again', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [id = ''] = sim.followers
    await sim.close(id)
    expect(await suffrageWhenReady(() => sim.open(id, { storage: memoryStorage() }))).toBe('voter')
  })

  it('a non-voter that expects to be promoted becomes ready after a timeout even if the leader never promotes it', async () => {
    await sim.grow(['a', 'b', 'c', 'd'])
    sim.leader.node.changeMembership = () => Promise.reject(new Error('never'))
    const cluster = await sim.open('e')
    await sim.until(() => cluster.health().ready)
    expect(cluster.node.status().suffrage).toBe('learner')
  })
})

it('a joining process that is redirected to an unresponsive leader retries after three election timeouts', async () => {
  await sim.bootstrap(['a', 'b', 'c'])
  await sim.makeLeader('a')
  sim.network.cut('d', 'a')
  await sim.open('d', { join: 'b' })
  await sim.run(100)
  await sim.makeLeader('c')
  await sim.run(1_500)
  expect(sim.members).toContain('d')
})
