// Growing, replacing and stopping clusters of up to three processes with plain closes, and readiness on the way.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

const write = (id: string): Promise<unknown> => sim.settled(sim.of(id).map('m').set('k', id))

describe('a sole voter and its spare', () => {
  it('a single process is replaced by a plain close, twice in a row and without a warning', async () => {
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

  it('a single process keeps writing when its replacement crashes, also after a restart', async () => {
    await sim.grow(['old', 'new'])
    await sim.run(ALIVE_MS)
    await sim.kill('new')
    await write('old')
    await sim.close('old')
    await sim.open('old')
    await write('old')
  })

  it('a sole voter keeps its vote when it closes while its spare is cut off', async () => {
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
  ])('a sole voter and its spare restart after %s and %s closed %i ms apart', async (first, second, gapMs) => {
    await sim.grow(['old', 'new'])
    await write('old')
    const closing = sim.close(first)
    if (gapMs > 0) await sim.run(gapMs)
    await Promise.all([closing, sim.close(second)])
    for (const id of ['old', 'new']) await sim.open(id)
    await sim.settled(sim.of('new').sync())
    expect([sim.voters.length, sim.of('new').map('m').get('k')]).toEqual([1, 'old'])
  })

  it('a sole voter neither hands its vote to a tiebreaker nor may leave it behind', async () => {
    await sim.bootstrap(['a'])
    await sim.add('vote', { leadership: 'avoid' })
    await expect(sim.close('a', { leave: true })).rejects.toThrow('it is the last voter')
    await sim.close('a')
    expect(sim.of('vote').node.status().suffrage).toBe('learner')
  })

  it('health() of a sole voter and of its spare says that one disk confirms the writes', async () => {
    await sim.grow(['a', 'b'])
    const text =
      "1 of 1 voter answers: none may fail. 'b' is a spare: writes are confirmed by one disk until a third process joins"
    for (const id of ['a', 'b']) expect(sim.of(id).health()).toMatchObject({ ready: true, voters: 1, wanted: 5, text })
  })

  it('a spare that the operator promotes stays the second voter', async () => {
    await sim.grow(['a', 'b'])
    await sim.settled(sim.of('a').node.promote('b'))
    await sim.run(5 * ALIVE_MS)
    expect(sim.voters).toEqual(['a', 'b'])
  })

  it('earlier releases read a target of one voter only while a sole voter keeps a spare', async () => {
    const recorded = (): string | undefined =>
      sim.of('a').node.status().configuration.members[0]?.metadata?.['helios.voters']
    await sim.grow(['a', 'b'])
    expect(Number(recorded())).toBe(1)
    await sim.add('c')
    expect(recorded()).toBeUndefined()
  })
})

describe('stopping', () => {
  it.each([0, 20])('three processes that close %i ms apart do not advise starting each other', async (gapMs) => {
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
  ])('the %s process is not ready before it has its vote', async (_, ids) => {
    await sim.grow(ids)
    expect(await suffrageWhenReady(() => sim.open('new'))).toBe('voter')
  })

  it('a process that joins two voters is not ready before it has its vote', async () => {
    await sim.bootstrap(['a', 'b'])
    expect(await suffrageWhenReady(() => sim.open('new'))).toBe('voter')
  })

  it('a voter that restarts just after another was killed is not ready until that one is back', async () => {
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

  it('a spare becomes ready even if the leader never makes the promotion that the spare expects', async () => {
    await sim.grow(['a', 'b', 'c', 'd'])
    sim.leader.node.changeMembership = () => Promise.reject(new Error('never'))
    const cluster = await sim.open('e')
    await sim.until(() => cluster.health().ready)
    expect(cluster.node.status().suffrage).toBe('learner')
  })
})

it('a process that is redirected to a leader which never answers asks again after three election timeouts', async () => {
  await sim.bootstrap(['a', 'b', 'c'])
  await sim.makeLeader('a')
  sim.network.cut('d', 'a')
  await sim.open('d', { join: 'b' })
  await sim.run(100)
  await sim.makeLeader('c')
  await sim.run(1_500)
  expect(sim.members).toContain('d')
})
