// `replicas`: how many voters have an entry. It can be called on any node.
import { afterEach, describe, expect, it } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(async () => cluster?.stop())

describe('replicas', () => {
  it('node.replicas() resolves once the requested number of voters have persisted the given entry, whether called on the leader or a follower', async () => {
    cluster = await new TestCluster().start()
    for (const node of [cluster.leader, cluster.followers[0]!]) {
      const { index } = await cluster.settled(node.propose(bytes(1)))
      expect(await cluster.settled(node.replicas(index, 3))).toBe(3)
    }
  })

  it('node.replicas() with a count of 0 resolves with the current number of copies, without waiting for its timeout', async () => {
    cluster = await new TestCluster().start()
    const [down, other] = cluster.followers
    cluster.network.isolate(down!.id)
    for (const node of [cluster.leader, other!]) {
      const { index } = await cluster.settled(node.propose(bytes(1)))
      const began = cluster.clock.now()
      expect(await cluster.settled(node.replicas(index, 0, { timeoutMs: 300 }))).toBe(2)
      expect(cluster.clock.now() - began).toBeLessThan(300)
    }
  })

  it('replicas() resolves with the number of voters that have the entry so far when it times out, instead of rejecting', async () => {
    cluster = await new TestCluster().start()
    const [down, other] = cluster.followers
    cluster.network.isolate(down!.id)
    for (const node of [cluster.leader, other!]) {
      const { index } = await cluster.settled(node.propose(bytes(1)))
      const began = cluster.clock.now()
      expect(await cluster.settled(node.replicas(index, 3, { timeoutMs: 300 }))).toBe(2)
      expect(cluster.clock.now() - began).toBeGreaterThanOrEqual(300)
    }
  })

  it('node.replicas(), which counts the voters that have an entry, waits for a voter with a slow disk instead of counting its unpersisted copy', async () => {
    cluster = await new TestCluster().start()
    const [slow] = cluster.followers
    const store = cluster.store(slow!.id)
    store.isHeld = true
    const { index } = await cluster.settled(cluster.leader.propose(bytes(1)))
    let count = 0
    const counted = cluster.leader.replicas(index, 3, { timeoutMs: 60_000 }).then((value) => (count = value))
    await cluster.clock.run(300)
    expect(count).toBe(0)
    store.isHeld = false
    store.release()
    expect(await cluster.settled(counted)).toBe(3)
  })

  it('node.replicas(), which counts the voters that have an entry, retries when its request to the leader or the response is lost', async () => {
    cluster = await new TestCluster().start()
    const [follower] = cluster.followers
    const { index } = await cluster.settled(follower!.propose(bytes(1)))
    const lost = { replicasRequest: 0, replicasResponse: 0 }
    cluster.network.isLost = ({ message: { type } }) => {
      return (type === 'replicasRequest' || type === 'replicasResponse') && lost[type]++ === 0
    }
    expect(await cluster.settled(follower!.replicas(index, 3))).toBe(3)
    expect(lost.replicasResponse).toBeGreaterThan(1)
  })

  it('node.replicas(), which counts the voters that have an entry, returns 0 without a leader, and rejects on abort, stop or invalid arguments', async () => {
    cluster = await new TestCluster().start()
    const [follower] = cluster.followers
    cluster.network.isolate(follower!.id)
    await cluster.runUntil(() => follower!.leader === null)
    expect(await cluster.settled(follower!.replicas(1, 1, { timeoutMs: 100 }))).toBe(0)
    const abort = new AbortController()
    const aborted = errorOf(follower!.replicas(1, 1, { signal: abort.signal }))
    const stopped = errorOf(follower!.replicas(1, 1))
    abort.abort()
    expect(await aborted).toMatchObject({ code: 'RAFT_ABORTED' })
    await follower!.stop({ transferMs: 0 })
    expect(await stopped).toMatchObject({ code: 'RAFT_STOPPED' })
    for (const [index, count] of [
      [-1, 1],
      [1, 1.5],
      ['1', 1],
    ] as never as readonly [number, number][]) {
      expect(await errorOf(cluster.leader.replicas(index, count))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
  })
})
