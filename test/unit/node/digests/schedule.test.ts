// When members are compared: early in a term, and despite a backlog of entries to apply.
import * as raft from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Cluster, slowBank, TIMEOUT_MS } from './bank-cluster.js'

const INTERVAL_MS = 20 * TIMEOUT_MS

/** Returns the list to which the index of each of a's comparisons is added. */
function recordComparisons(cluster: Cluster) {
  const indexes: number[] = []
  cluster.rewrite = (message, to) => {
    if (message.type === 'digestRequest' && to === 'c') indexes.push(message.index)
    return message
  }
  return indexes
}

/** Makes `b` the leader, writes one entry at a time, and returns after how many of them it has compared. */
async function earlyComparisons(cluster: Cluster, entryCount: number) {
  await cluster.settled(cluster.nodes['a']!.transferLeadership('b'))
  await cluster.clock.run(100)
  const { lastIndex } = cluster.nodes['b']!.status()
  const indexes = recordComparisons(cluster)
  for (let left = entryCount; left > 0; left--) {
    await cluster.clock.settled(cluster.nodes['b']!.propose(1), { stepMs: 1, withinMs: TIMEOUT_MS })
    await cluster.clock.run(1)
  }
  return indexes.map((index) => index - lastIndex)
}

describe('a new leader', () => {
  it('a new leader compares after 1, 2, 4 and up to 256 entries', async () => {
    const cluster = await new Cluster().startAll()

    expect(await earlyComparisons(cluster, 520)).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256])
  })

  it('a new leader leaves those comparisons out if they are slow', async () => {
    const cluster = new Cluster()
    const digest = () => (cluster.clock.jump(6), 'same')
    await cluster.startAll(() => ({ stateMachine: raft.createStateMachine({ initialState: {}, apply() {}, digest }) }))

    expect(await earlyComparisons(cluster, 10)).toEqual([])
  })
})

describe('with a backlog', () => {
  /** Keeps callers busy on the leader until the test ends. */
  function load(cluster: Cluster, callerCount: number) {
    const call = (): unknown => cluster.nodes['a']!.propose(1, { timeoutMs: 10 * INTERVAL_MS }).then(call, () => {})
    for (let left = callerCount; left > 0; left--) call()
  }
  const hasStopped = (cluster: Cluster, id: string) => cluster.nodes[id]!.status().failure?.code === 'RAFT_DIVERGED'

  it.each([2_000, 15_000])('of %i ms on every member, one that differs is outvoted', async (backlogMs) => {
    const cluster = new Cluster()
    await cluster.startAll((id) => ({ stateMachine: slowBank(cluster.clock, id === 'c' ? 101 : 100) }))
    load(cluster, backlogMs / 100)
    await cluster.clock.run(2 * INTERVAL_MS)

    cluster.states['b']!.cents += 1

    await cluster.clock.runUntil(() => hasStopped(cluster, 'b'), { stepMs: 500, withinMs: INTERVAL_MS + 2 * backlogMs })
    await cluster.clock.run(INTERVAL_MS)
    expect(['a', 'c'].map((id) => cluster.nodes[id]!.status().ready)).toEqual([true, true])
    expect(cluster.lines.filter((line) => line.includes('Refusing calls'))).toEqual([])
  })

  /** `c` applies entries half as fast as the others, and is soon more than an interval behind. */
  async function withLaggingVoter() {
    const cluster = new Cluster()
    await cluster.startAll((id) => ({ stateMachine: slowBank(cluster.clock, id === 'c' ? 500 : 250) }))
    load(cluster, 1)
    await cluster.clock.run(3 * INTERVAL_MS)
    return cluster
  }

  it('of several intervals on one member, its late answer counts', async () => {
    const cluster = await withLaggingVoter()

    cluster.states['c']!.cents += 1

    await cluster.clock.runUntil(() => hasStopped(cluster, 'c'), { stepMs: 500, withinMs: 6 * INTERVAL_MS })
    await cluster.compare()
    expect(cluster.nodes['a']!.status().divergence?.groups).toEqual([['a', 'b'], ['c']])
  })

  it('on one member, its late answer does not contradict a majority that has agreed since', async () => {
    const cluster = new Cluster()
    await cluster.startAll((id) => (id === 'c' ? { stateMachine: slowBank(cluster.clock, 100) } : {}))
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, 105) })
    await cluster.settled(cluster.nodes['a']!.addMember({ id: 'd', address: 'd', suffrage: 'learner' }))
    await cluster.crash('b')
    const write = () => cluster.settled(cluster.nodes['a']!.proposeMany(Array.from({ length: 300 }, () => 1)))
    await write()
    cluster.states['c']!.cents += 1
    await cluster.compare()
    await write()
    await cluster.settled((await cluster.start('b')).ready())

    await cluster.clock.runUntil(() => hasStopped(cluster, 'c'), { stepMs: 500, withinMs: 8 * INTERVAL_MS })

    expect(cluster.lines.filter((line) => line.includes('Refusing calls'))).toEqual([])
  })

  it('on one member, the others are still compared in each interval', async () => {
    const cluster = await withLaggingVoter()
    const indexes = recordComparisons(cluster)

    await cluster.clock.run(3 * INTERVAL_MS)

    expect(indexes.length).toBeGreaterThanOrEqual(3)
    expect(cluster.nodes['a']!.status().divergence).toBeNull()
  })
})

describe('a voter that is not compared', () => {
  const findingsOf = (cluster: Cluster) =>
    raft.diagnose([cluster.nodes['a']!.status()]).filter(({ kind }) => kind === 'uncomparedVoter')

  it('a voter that is not compared is a finding after three intervals, until it is compared', async () => {
    const cluster = await new Cluster().startAll()
    cluster.rewrite = (message, to) => (message.type === 'digestRequest' && to === 'c' ? null : message)

    await cluster.clock.run(2 * INTERVAL_MS)
    expect(findingsOf(cluster)).toEqual([])
    await cluster.clock.run(2 * INTERVAL_MS)
    expect(findingsOf(cluster)).toMatchObject([{ severity: 'warning', members: ['c'] }])

    cluster.rewrite = (message) => message
    await cluster.compare()
    expect(findingsOf(cluster)).toEqual([])
  })

  it('a voter that is not compared is no such finding for the time that it was down', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.crash('c')
    await cluster.clock.run(4 * INTERVAL_MS)
    cluster.rewrite = (message) => (message.type === 'digestResponse' ? null : message)

    await cluster.start('c')
    await cluster.clock.run(4 * TIMEOUT_MS)

    expect(findingsOf(cluster)).toEqual([])
  })
})
