// Growing, replacing and shrinking clusters of up to three processes with plain closes, and readiness on the way.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from './process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

async function makeLeader(id: string): Promise<void> {
  if (sim.leader.node.id !== id) await sim.settled(sim.leader.node.transferLeadership(id))
  await sim.run(100)
}

async function growTo(ids: readonly string[]): Promise<void> {
  await sim.bootstrap(ids.slice(0, 1))
  for (const id of ids.slice(1)) await sim.add(id)
}

const write = (id: string): Promise<unknown> => sim.settled(sim.of(id).map('m').set('k', id))

describe('shrinking', () => {
  it.each(['old', 'new'])('a single process is replaced by a plain close while %s leads', async (leader) => {
    await growTo(['old', 'new'])
    await makeLeader(leader)
    await sim.close('old')
    await write('new')
    expect(sim.voters).toEqual(['new'])
    expect(sim.warnings.filter((text) => text.includes('nothing can be written'))).toEqual([])
  })

  it.each(['cb', 'ab', 'ba'])('a cluster grown to three shrinks to one when %s close in turn', async (order) => {
    await growTo(['a', 'b', 'c'])
    for (const id of order) {
      await sim.close(id)
      await sim.run(ALIVE_MS + 100)
    }
    const [last = ''] = sim.running.keys()
    await write(last)
    expect(sim.voters).toEqual([last])
  })

  it('a cluster of three listed members shrinks to one after a pause of four times aliveMs', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.close('c')
    await sim.run(4 * ALIVE_MS + 100)
    await sim.close('b')
    await write('a')
  })

  it.each([
    ['listed', 3 * ALIVE_MS],
    ['grown', 200],
  ])('a %s cluster that is stopped with pauses of %i ms restarts without the last process', async (kind, pauseMs) => {
    await (kind === 'listed' ? sim.bootstrap(['a', 'b', 'c']) : growTo(['a', 'b', 'c']))
    for (const id of ['a', 'b', 'c']) {
      await sim.close(id)
      await sim.run(pauseMs)
    }
    for (const id of ['a', 'b']) await sim.open(id)
    await write('b')
  })

  it('a cluster that is stopped all at once keeps its voters, although one process is slow to close', async () => {
    await growTo(['a', 'b', 'c'])
    let hasRole = false
    // A task that ignores its signal delays the close by a second.
    sim.of('b').lead('mailer', () => new Promise(() => (hasRole = true)))
    await sim.until(() => hasRole)
    await sim.close('c')
    await sim.run(200)
    await sim.close('b')
    await sim.close('a')
    for (const id of ['b', 'c']) await sim.open(id, { join: 'a' })
    await write('b')
  })

  it.each([0, 20])('two voters that close %i ms apart leave the vote of a third that is away', async (gapMs) => {
    await growTo(['a', 'b', 'c'])
    await sim.close('c')
    await sim.run(ALIVE_MS + 100)
    const first = sim.of('a').close()
    if (gapMs > 0) await sim.run(gapMs)
    await sim.settled(Promise.all([first, sim.of('b').close()]))
    for (const id of ['a', 'c']) await sim.open(id, id === 'c' ? { join: 'a' } : {})
    await write('a')
  })

  it('writes continue while one of two voters restarts, and it gets its vote back', async () => {
    await sim.bootstrap(['a', 'b'])
    await sim.close('a')
    await write('b')
    const back = await sim.open('a')
    await sim.until(() => back.health().ready)
    expect(sim.voters).toEqual(['a', 'b'])
  })

  it('two voters that close at the same moment both restart', async () => {
    await sim.bootstrap(['a', 'b'])
    await Promise.all(['a', 'b'].map((id) => sim.close(id)))
    for (const id of ['a', 'b']) await sim.open(id)
    await sim.until(() => sim.of('a').health().ready && sim.of('b').health().ready)
  })

  it('a tiebreaker is not left as the only voter', async () => {
    await sim.bootstrap(['a', 'b'], (id) => (id === 'b' ? { leadership: 'avoid' } : {}))
    await sim.run(ALIVE_MS)
    await sim.close('a')
    expect(sim.of('b').health().voters).toBe(2)
  })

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
    ['second', ['a']],
    ['fifth', ['a', 'b', 'c', 'd']],
  ])('the %s process is not ready before it has its vote', async (_, ids) => {
    await growTo(ids)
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
    await growTo(['a', 'b', 'c', 'd'])
    sim.leader.node.changeMembership = () => Promise.reject(new Error('never'))
    const cluster = await sim.open('e')
    await sim.until(() => cluster.health().ready)
    expect(cluster.node.status().suffrage).toBe('learner')
  })
})

it('a process that is redirected to a leader which never answers asks again after three election timeouts', async () => {
  await sim.bootstrap(['a', 'b', 'c'])
  await makeLeader('a')
  sim.network.cut('d', 'a')
  await sim.open('d', { join: 'b' })
  await sim.run(100)
  await makeLeader('c')
  await sim.run(1_500)
  expect(sim.members).toContain('d')
})
