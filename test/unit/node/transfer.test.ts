// transferLeadership, and the leadership transfer in stop(), on full nodes (H20, H109).
import { afterEach, describe, expect, test } from 'vitest'
import type { RaftError } from 'helios-raft'
import { bytes, errorOf, settle, TestCluster, type TestClusterOptions } from '../../support/test-cluster.js'

let cluster: TestCluster
const begin = (settings: TestClusterOptions = {}): Promise<TestCluster> => {
  cluster = new TestCluster(settings)
  return cluster.start()
}
afterEach(() => cluster.stop())

/** Advances the clock until the promise settles, and returns its error. */
const failure = (promise: Promise<unknown>): Promise<RaftError> =>
  errorOf(cluster.settled(promise)) as Promise<unknown> as Promise<RaftError>
const valuesOf = (id: string) => cluster.machine(id).calls.map(({ value }) => value)
/** Drops every TimeoutNow message, so that no transfer completes. */
const loseTimeoutNow = () => {
  cluster.network.isLost = ({ message }) => message.type === 'timeoutNow'
}

describe('transferLeadership', () => {
  // Parity: H WithWrites
  test('transferLeadership resolves when the target is leader, within a few round trips', async () => {
    const { leader, clock } = await begin()
    await cluster.settled(leader.propose(bytes(1)))
    const [, target] = cluster.followers
    const since = clock.now()
    await cluster.settled(leader.transferLeadership(target!.id))
    expect(leader.leader?.id).toBe(target!.id)
    expect(target!.isLeader).toBe(true)
    expect(clock.now() - since).toBeLessThan(20)
    await cluster.settled(leader.propose(bytes(2)))
    expect(cluster.leader.status().currentTerm).toBe(2)
  })

  // Parity: C transfer AutoSelect
  test('transferLeadership without a target resolves when any other voter is leader', async () => {
    const { leader } = await begin()
    await cluster.settled(leader.transferLeadership())
    expect(leader.isLeader).toBe(false)
    expect(leader.leader?.id).not.toBe(leader.id)
  })

  // Parity: E LeaderTransferToSelf
  test('transferLeadership to the leader itself is a no-op', async () => {
    const { leader } = await begin()
    await cluster.settled(leader.transferLeadership(leader.id))
    expect(leader.isLeader).toBe(true)
  })

  // Parity: E LeaderTransferToUpToDateNodeFromFollower; H ToInvalidID
  test('transferLeadership rejects on a follower, for an unknown target and for invalid options', async () => {
    const { leader } = await begin()
    const [follower] = cluster.followers
    expect(await errorOf(follower!.transferLeadership())).toMatchObject({
      code: 'RAFT_NOT_LEADER',
      name: 'NotLeaderError',
      leader: { id: leader.id },
    })
    for (const to of ['nobody', 'no id!', 7 as never]) {
      expect(await failure(leader.transferLeadership(to))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
    const wrong = { minIndex: 1 } as never
    expect(await errorOf(leader.transferLeadership(undefined, wrong))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    expect(leader.isLeader).toBe(true)
  })

  test('transferLeadership is rejected when the leader is the only voter', async () => {
    const { leader } = await begin({ ids: ['a'] })
    expect(await failure(leader.transferLeadership())).toMatchObject({
      code: 'RAFT_INVALID_OPTION',
      message: expect.stringContaining('only voter') as string,
    })
    const { message } = await failure(leader.transferLeadership('nobody'))
    expect(message).toMatch(/there is no other voter, add one first$/)
  })

  // Parity: H InProgress; C transfer Twice
  test('transferLeadership fails with RAFT_TRANSFERRING while another leadership transfer is in progress, and the earlier transfer completes', async () => {
    const { leader } = await begin()
    const first = leader.transferLeadership('b' === leader.id ? 'c' : 'b')
    const second = leader.transferLeadership()
    expect(await failure(second)).toMatchObject({ code: 'RAFT_TRANSFERRING', outcome: 'rejected', retryable: true })
    await cluster.settled(first)
  })

  // Parity: C transfer Expire
  test("a leadership transfer whose TimeoutNow message is lost fails after an election timeout with outcome 'unknown'", async () => {
    const { leader, clock } = await begin()
    loseTimeoutNow()
    const since = clock.now()
    expect(await failure(leader.transferLeadership())).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' })
    expect(clock.now() - since).toBeLessThanOrEqual(152)
    expect(leader.isLeader).toBe(true)
  })

  // Parity: H LeaderReplicationTimeout
  test("a leadership transfer to a follower that does not catch up times out with outcome 'rejected', and no TimeoutNow is sent", async () => {
    const { leader, network } = await begin()
    const [behind] = cluster.followers
    network.isLost = ({ to, message }) => to === behind!.id && message.type === 'appendEntries'
    const proposal = cluster.settled(leader.propose(bytes(1)))
    await proposal
    expect(await failure(leader.transferLeadership(behind!.id))).toMatchObject({
      code: 'RAFT_TIMEOUT',
      outcome: 'rejected',
      retryable: true,
    })
    expect(network.sent.filter(({ message }) => message.type === 'timeoutNow')).toEqual([])
  })

  // Parity: H StopRightAway
  test('transferLeadership rejects on abort, on timeout and when the node stops immediately', async () => {
    const { leader } = await begin()
    loseTimeoutNow()
    const controller = new AbortController()
    const aborted = leader.transferLeadership(undefined, { signal: controller.signal })
    await cluster.clock.run(1)
    controller.abort()
    expect(await errorOf(aborted)).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown' })
    await cluster.clock.run(200)
    expect(await failure(leader.transferLeadership(undefined, { timeoutMs: 20 }))).toMatchObject({
      code: 'RAFT_TIMEOUT',
    })
    await cluster.clock.run(200)
    const stopped = leader.transferLeadership()
    await Promise.all([leader.stop({ transferMs: 0 }), errorOf(stopped)])
    expect(await errorOf(stopped)).toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('proposals during a transfer', () => {
  // Parity: E LeaderTransferIgnoreProposal; H WithWrites
  test('proposals made on the leader during a leadership transfer are held and forwarded to the new leader in order', async () => {
    const { leader } = await begin()
    const transfer = leader.transferLeadership()
    await settle()
    const proposals = [1, 2, 3].map((value) => leader.propose(bytes(value)))
    const placed = await cluster.settled(Promise.all(proposals))
    await cluster.settled(transfer)
    expect(placed.map(({ term }) => term)).toEqual([2, 2, 2])
    expect(valuesOf(leader.id)).toEqual([1, 2, 3])
  })

  test('proposals made on the leader during a leadership transfer are committed by the same leader if the transfer fails', async () => {
    const { leader } = await begin()
    loseTimeoutNow()
    const transfer = errorOf(leader.transferLeadership())
    await settle()
    const proposals = [1, 2, 3].map((value) => leader.propose(bytes(value)))
    const placed = await cluster.settled(Promise.all(proposals))
    expect(placed.map(({ term }) => term)).toEqual([1, 1, 1])
    expect(valuesOf(leader.id)).toEqual([1, 2, 3])
    expect(await transfer).toMatchObject({ code: 'RAFT_TIMEOUT' })
  })

  // Parity: H LeaderRejectsClientRequests
  test("a proposal that times out during a leadership transfer has outcome 'rejected' and is never applied", async () => {
    const { leader } = await begin()
    loseTimeoutNow()
    const transfer = errorOf(leader.transferLeadership())
    await settle()
    const late = leader.propose(bytes(1), { timeoutMs: 50 })
    expect(await failure(late)).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'rejected', retryable: true })
    await cluster.settled(transfer)
    await cluster.settled(leader.propose(bytes(2)))
    expect(valuesOf(leader.id)).toEqual([2])
  })

  test('proposals made on a follower during a leadership transfer are retried in order after the transfer fails', {
    tags: 'slow',
  }, async () => {
    const { leader } = await begin()
    const [follower] = cluster.followers
    loseTimeoutNow()
    const transfer = errorOf(leader.transferLeadership(follower!.id))
    await cluster.clock.run(1)
    const proposals: Promise<{ term: number }>[] = []
    for (let value = 1; value <= 6; value++) {
      proposals.push(follower!.propose(bytes(value)))
      await cluster.clock.run(1)
    }
    const placed = await cluster.settled(Promise.all(proposals))
    expect(placed.map(({ term }) => term)).toEqual([1, 1, 1, 1, 1, 1])
    expect(valuesOf(follower!.id)).toEqual([1, 2, 3, 4, 5, 6])
    await transfer
  })

  test('a proposal made on a follower during a leadership transfer is committed by the new leader', async () => {
    const { leader, network } = await begin()
    const [third, target] = cluster.followers
    loseTimeoutNow()
    const transfer = leader.transferLeadership(target!.id)
    await cluster.clock.run(1)
    const forwarded = third!.propose(bytes(1))
    await cluster.clock.run(5)
    network.heal()
    expect(await cluster.settled(forwarded)).toMatchObject({ term: 2, result: 1 })
    await cluster.settled(transfer)
  })
})

describe('stopping the leader', () => {
  test('stop() on the leader transfers leadership before it resolves, and pending proposals commit', async () => {
    const { leader } = await begin()
    const proposal = leader.propose(bytes(1))
    await cluster.clock.run(0)
    const stopping = leader.stop()
    expect(await errorOf(leader.propose(bytes(2)))).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'rejected' })
    await cluster.settled(stopping)
    expect(await proposal).toMatchObject({ term: 1, result: 1 })
    expect(cluster.leader.id).not.toBe(leader.id)
    await cluster.clock.run(200)
    expect(cluster.followers.concat(cluster.leader).map((node) => valuesOf(node.id))).toEqual([[1], [1]])
  })

  test('stop() on the leader starts a new leadership transfer if the transfer already in progress fails', async () => {
    const { leader, network } = await begin()
    loseTimeoutNow()
    const transfer = failure(leader.transferLeadership(cluster.followers[0]!.id))
    await cluster.clock.run(5)
    const stopping = leader.stop()
    expect(await transfer).toMatchObject({ code: 'RAFT_TIMEOUT' })
    network.heal()
    await cluster.settled(stopping)
    expect(cluster.leader.status().currentTerm).toBe(2)
    expect(cluster.leader.id).not.toBe(leader.id)
  })

  test('stop() on the leader waits at most transferMs for the leadership transfer, and does not wait if transferMs is 0', async () => {
    const { leader, clock } = await begin()
    loseTimeoutNow()
    const since = clock.now()
    await cluster.settled(leader.stop({ transferMs: 60 }))
    expect(clock.now() - since).toBeLessThanOrEqual(70)
    await cluster.runUntil(() => [...cluster.nodes.values()].some((node) => node.isLeader))
    const next = cluster.leader
    await next.stop({ transferMs: 0 })
    expect(next.status().role).toBe('stopped')
  })

  test('stop() on an isolated leader gives up transferring leadership within two election timeouts', async () => {
    const { leader, clock, network } = await begin()
    network.isolate(leader.id)
    await clock.run(140)
    const since = clock.now()
    await cluster.settled(leader.stop())
    expect(clock.now() - since).toBeLessThanOrEqual(310)
    expect(leader.status().role).toBe('stopped')
  })

  test.each([-1, Number.NaN, Number.POSITIVE_INFINITY, '5' as never])(
    'stop() rejects transferMs %s',
    async (transferMs) => {
      const { leader } = await begin()
      expect(await errorOf(leader.stop({ transferMs }))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
      expect(leader.isLeader).toBe(true)
    },
  )
})

describe('stopping with a hung disk', () => {
  test('stop() on a leader with a hung disk write transfers leadership and resolves, and the log store closes once the write completes (H109)', async () => {
    const { leader, clock } = await begin()
    const store = cluster.store(leader.id)
    store.isHeld = true
    const proposal = leader.propose(bytes(1))
    proposal.catch(() => undefined)
    await clock.run(5)
    const since = clock.now()
    await cluster.settled(leader.stop())
    // At most 2 × 150 ms for the leadership transfer, and the same for the write.
    expect(clock.now() - since).toBeLessThanOrEqual(620)
    expect(cluster.leader.id).not.toBe(leader.id)
    expect(leader.status().role).toBe('stopped')
    expect([store.isOpen, store.closeCount]).toEqual([true, 0])
    store.isHeld = false
    store.release()
    await settle()
    expect([store.isOpen, store.closeCount]).toEqual([false, 1])
  })
})
