// Restarts as the application sees them, with full nodes whose stores persist. An entry that was written but not
// committed survives, and the next leader decides its fate. An entry whose write failed leaves no trace.
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

/** Stops every node and restarts it on its existing store. */
async function restartAll(all: TestCluster): Promise<void> {
  await all.settled(all.stop())
  all.network.heal()
  for (const id of all.ids) all.make(id)
  await all.start()
}

const valuesOf = (all: TestCluster, id: string) =>
  all
    .store(id)
    .entries.filter(({ type }) => type === 'command')
    .map(({ data }) => data[0])

describe('an uncommitted entry across restarts', () => {
  // Parity: M Persistence: uncommitted entries
  test('after all nodes restart, the next leader commits an uncommitted entry that a majority had written', async () => {
    cluster = await new TestCluster().start()
    const { leader, network } = cluster
    const [has, lacks] = cluster.followers.map(({ id }) => id) as [string, string]
    // One follower writes the entry, but its acknowledgement is lost.
    network.isLost = ({ from, to }) => from !== leader.id || to === lacks
    const proposal = errorOf(leader.propose(bytes(5)))
    await cluster.runUntil(() => valuesOf(cluster!, has).length === 1)
    expect(leader.status().commitIndex).toBeLessThan(leader.status().lastIndex)
    network.isLost = () => true
    await restartAll(cluster)
    expect(await proposal).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
    expect(cluster.leader.id).not.toBe(lacks)
    for (const id of cluster.ids) expect(valuesOf(cluster, id)).toEqual([5])
    expect(await cluster.settled(cluster.leader.propose(bytes(1)))).toMatchObject({ result: 6 })
  })

  // Parity: M Persistence: uncommitted entries
  test('an entry that only the old leader had written is overwritten when that node restarts', async () => {
    cluster = await new TestCluster().start()
    const { leader, network, clock } = cluster
    network.isolate(leader.id)
    const proposal = errorOf(leader.propose(bytes(5)))
    await clock.run(10)
    expect(valuesOf(cluster, leader.id)).toEqual([5])
    const old = leader.id
    await cluster.settled(leader.stop({ transferMs: 0 }))
    expect(await proposal).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
    network.heal()
    await cluster.runUntil(() => [...cluster!.nodes.values()].some((node) => node.isLeader))
    await cluster.settled(cluster.leader.propose(bytes(1)))
    // The old leader restarts with an uncommitted entry, and replaces it with the committed ones.
    const again = cluster.make(old)
    await again.start()
    expect(again.status().lastApplied).toBe(0)
    await cluster.runUntil(() => again.status().lastApplied === cluster!.leader.status().lastIndex)
    expect(valuesOf(cluster, old)).toEqual([1])
    expect(cluster.machine(old).total).toBe(1)
  })
})

describe('an entry whose write failed', () => {
  // Parity: H CacheLogWithStoreError
  test('an entry whose write failed is gone after a restart, and its index is reused', async () => {
    cluster = await new TestCluster({ ids: ['a'] }).start()
    const { leader } = cluster
    await cluster.settled(leader.propose(bytes(1)))
    const { lastIndex } = leader.status()
    leader.on('fatal', () => undefined)
    cluster.store('a').failure = new Error('EIO: i/o error')
    const refused = leader.propose(bytes(50))
    expect(await errorOf(cluster.settled(refused))).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
    expect(valuesOf(cluster, 'a')).toEqual([1])
    await restartAll(cluster)
    const { index, result } = await cluster.settled(cluster.leader.propose(bytes(2)))
    // The command follows the no-op of the new term.
    expect({ index, result }).toEqual({ index: lastIndex + 2, result: 3 })
    expect(valuesOf(cluster, 'a')).toEqual([1, 2])
  })
})
