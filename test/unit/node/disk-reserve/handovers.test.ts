// Handovers of leadership among voters of which some are short of disk space.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { ADD, DELETE, MIB, SpaceCluster } from './space-cluster.js'

const FIVE = ['a', 'b', 'c', 'd', 'e']

/** Returns the list to which each new leader adds its id. */
function watchLeaders(cluster: SpaceCluster): string[] {
  const leaders: string[] = []
  for (const [id, { node }] of cluster.runs) {
    node.on('leader', (leader) => {
      if (leader?.id === id) leaders.push(id)
    })
  }
  return leaders
}

/** Blocks the state machines of some followers, until they decline leadership. Returns a function that ends this. */
async function stallApply(cluster: SpaceCluster, ids: readonly string[]): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  for (const id of ids) cluster.run(id).memory.onApply = () => promise
  await cluster.propose('a', 'memory', ADD)
  await cluster.until(() => ids.every((id) => !cluster.run(id).node.status().ready))
  return resolve
}

describe('a stopping leader', () => {
  it.each(FIVE.slice(1))('while %s is short of space, a stop causes one change of leader', async (short) => {
    const cluster = await SpaceCluster.start(FIVE)
    await cluster.setFree(15 * MIB, short)
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.stop())
    await cluster.clock.run(2_000)
    expect(leaders).toHaveLength(1)
    expect(leaders).not.toContain(short)
  })

  it('a stopping leader hands over even if every other voter is short of space', async () => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c'])
    await cluster.setFree(15 * MIB, 'b', 'c')
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.stop())
    expect(leaders).toHaveLength(1)
  })

  it('a stopping leader hands over to a voter that is short of space, if the other is far behind', async () => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c'])
    await cluster.setFree(15 * MIB, 'b')
    let arrivesAt = 0
    cluster.network.isLost = ({ from, to, message }) => {
      if (to !== 'c' || message.type !== 'appendEntries') return false
      arrivesAt = Math.max(arrivesAt, cluster.clock.now()) + 1 + 15 * message.entries.length
      cluster.clock.schedule(arrivesAt, () => cluster.network.inject(from, to, message))
      return true
    }
    for (let count = 0; count < 100; count++) await cluster.propose('a', 'memory', DELETE)
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.stop())
    expect(leaders).toEqual(['b'])
  })

  it.each(['has just died', 'has a disk that has just begun to hang'])(
    'a stopping leader falls back to a voter that is short of space, if the chosen one %s',
    async (fault) => {
      const cluster = await SpaceCluster.start(FIVE)
      await cluster.setFree(15 * MIB, 'b', 'c', 'd')
      const { promise: hung, resolve: resume } = Promise.withResolvers<void>()
      const { logStore } = cluster.disk('e').storage
      const write = logStore.write.bind(logStore)
      if (fault === 'has just died') cluster.network.isLost = ({ from, to }) => from === 'e' || to === 'e'
      else logStore.write = (batch) => hung.then(() => write(batch))
      const leaders = watchLeaders(cluster)
      await cluster.settled(cluster.run('a').node.stop())
      resume()
      expect(leaders).toHaveLength(1)
      expect(cluster.lines).not.toContain('Stopping without a leadership transfer')
    },
  )

  it.each(['b', 'c'])(
    'if all disks are full, a stopping leader asks the next voter when %s declines',
    async (stalled) => {
      const cluster = await SpaceCluster.start(['a', 'b', 'c'])
      const resume = await stallApply(cluster, [stalled])
      await cluster.setFree(MIB, 'a', 'b', 'c')
      const leaders = watchLeaders(cluster)
      await cluster.settled(cluster.run('a').node.stop())
      resume()
      expect(leaders).toEqual([stalled === 'b' ? 'c' : 'b'])
    },
  )

  it.each(['b', 'c'])('if all voters decline, %s is forced to take over when it alone has space', async (fit) => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c'], { heartbeatIntervalMs: 10 })
    await cluster.setFree(15 * MIB, fit === 'b' ? 'c' : 'b')
    const resume = await stallApply(cluster, ['b', 'c'])
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.stop())
    resume()
    expect(leaders).toEqual([fit])
  })
})

describe('the fallback to a voter that is short of space', () => {
  it('a stop with a short transferMs leaves time for the fallback', async () => {
    const cluster = await SpaceCluster.start(FIVE, { electionTimeoutMs: 1_000 })
    await cluster.setFree(15 * MIB, 'b', 'c', 'd')
    cluster.network.isLost = ({ from, to }) => from === 'e' || to === 'e'
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.stop({ transferMs: 200 }))
    expect(leaders).toHaveLength(1)
  })

  it('a slow voter whose vote is needed gets the whole election timeout, and no rival', async () => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c', 'd'])
    await cluster.stop(cluster.run('d'))
    await cluster.setFree(15 * MIB, 'b')
    const { logStore } = cluster.disk('c').storage
    const write = logStore.write.bind(logStore)
    logStore.write = async (batch) => {
      await new Promise<void>((resolve) => cluster.clock.schedule(cluster.clock.now() + 100, resolve))
      return write(batch)
    }
    const { currentTerm } = cluster.run('a').node.status()
    await cluster.settled(cluster.run('a').node.transferLeadership())
    expect(cluster.run('c').node.status()).toMatchObject({ role: 'leader', currentTerm: currentTerm + 1 })
  })

  it('a healthy voter that is short of space is asked before the time for offers runs out', async () => {
    const cluster = await SpaceCluster.start(FIVE, { electionTimeoutMs: 200 })
    await cluster.setFree(15 * MIB, 'b')
    const resume = await stallApply(cluster, ['c', 'd', 'e'])
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.transferLeadership())
    resume()
    expect(leaders).toEqual(['b'])
  })
})

describe('a leader that loses its vote', () => {
  it.each([
    { short: ['b'], successor: 'c' },
    { short: ['c'], successor: 'b' },
    { short: ['b', 'c'], successor: expect.any(String) },
  ])('with too little space on $short, a demoted leader hands over once', async ({ short, successor }) => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c'])
    await cluster.setFree(15 * MIB, ...short)
    const leaders = watchLeaders(cluster)
    await cluster.settled(cluster.run('a').node.demote('a'))
    // Shorter than an election timeout, so that only a handover can have brought the leader.
    await cluster.clock.run(50)
    expect(leaders).toEqual([successor])
  })
})

describe('a leader that is short of space', () => {
  it.each(['b', 'c'])('a leader that is short of space asks the next voter when %s declines', async (stalled) => {
    const cluster = await SpaceCluster.start(['a', 'b', 'c'])
    const resume = await stallApply(cluster, [stalled])
    const leaders = watchLeaders(cluster)
    await cluster.setFree(15 * MIB, 'a')
    resume()
    expect(leaders).toEqual([stalled === 'b' ? 'c' : 'b'])
  })
})
