// A call that ends early is `rejected` only if it can never take effect, and a stopping node finishes its calls.
import { ManualClock } from 'helios-raft/testing'
import * as raft from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Cluster, ELECTION_MS, IDS, PATIENT, track, type Tracked } from './cluster.js'
import { add, counter } from './counter.js'

/** Returns a cluster whose leader has a batch in flight that adds 1, and can't commit it until `heal`. */
async function stalled(): Promise<{ cluster: Cluster; first: Tracked }> {
  const cluster = await Cluster.start()
  cluster.isLost = (message) => message.type === 'appendEntries' && message.entries.length > 0
  const first = track(cluster.calls('a').add!(1))
  await cluster.clock.run(5)
  return { cluster, first }
}

describe('a deadline or an abort', () => {
  it.each([
    ['a', 'rejected'],
    ['b', 'unknown'],
  ])("a call on '%s' that times out in the leader's queue is %s, and never runs", async (id, outcome) => {
    const { cluster, first } = await stalled()
    expect(await cluster.failure(id, 'add', 10, { timeoutMs: 30 })).toMatchObject({ code: 'RAFT_TIMEOUT', outcome })
    await cluster.clock.run(10)
    cluster.heal()
    await cluster.endings(first)
    expect(await cluster.call('a', 'add', 0)).toBe(1)
    expect(cluster.counted).toEqual([`${id} RAFT_TIMEOUT`])
  })

  it("a call that is aborted in its own member's queue is rejected, and never runs", async () => {
    const { cluster } = await stalled()
    const abort = new AbortController()
    const call = track(cluster.calls('a').add!(10, { signal: abort.signal }))
    await cluster.clock.run(5)
    abort.abort()
    cluster.heal()
    expect(await cluster.endings(call)).toEqual(['RAFT_ABORTED rejected'])
    expect(await cluster.call('a', 'add', 0)).toBe(1)
  })

  it.each(['a', 'b'])("a call on '%s' that times out in a proposed batch is unknown", async (id) => {
    const cluster = await Cluster.start()
    cluster.isLost = (message) => message.type === 'appendEntries' && message.entries.length > 0
    const error = await cluster.failure(id, 'add', 1, { timeoutMs: 30 })
    expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown', retryable: false })
    expect(error.message).toContain('idempotencyKey')
    cluster.heal()
    expect(await cluster.call('a', 'add', 0)).toBe(1)
  })

  it.each(['a', 'b'])("a call on '%s' that is aborted before it is sent is rejected, and never runs", async (id) => {
    const cluster = await Cluster.start()
    const abort = new AbortController()
    const calls = [track(cluster.calls(id).add!(1, { signal: abort.signal }))]
    abort.abort()
    calls.push(track(cluster.calls(id).add!(1, { signal: abort.signal })))
    expect(await cluster.endings(...calls)).toEqual(['RAFT_ABORTED rejected', 'RAFT_ABORTED rejected'])
    expect(await cluster.call(id, 'add', 0)).toBe(0)
  })

  it('a call that its own transaction aborts is unknown', async () => {
    const abort = new AbortController()
    const cluster = await Cluster.start(() => counter({ add: (state) => (abort.abort(), add(state, 1)) }))
    expect(await cluster.failure('a', 'add', 1, { signal: abort.signal })).toMatchObject({ outcome: 'unknown' })
    await cluster.clock.run(20)
    await cluster.expectEverywhere({ count: 1 })
  })

  it('a call on a member that knows no leader is rejected, and never runs', async () => {
    const cluster = await Cluster.start()
    cluster.isolate('b')
    await cluster.clock.run(3 * ELECTION_MS)
    const error = await cluster.failure('b', 'add', 1, { timeoutMs: 100 })
    expect(error).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected', retryable: true })
    cluster.heal()
    expect(await cluster.call('b', 'add', 0)).toBe(0)
  })

  it('a call without a deadline waits through an outage', async () => {
    const cluster = await Cluster.start()
    cluster.isolate('b')
    const call = track(cluster.calls('b').add!(1, { timeoutMs: Infinity }))
    await cluster.clock.run(6_000)
    cluster.heal()
    expect(await cluster.endings(call)).toEqual([1])
  })
})

describe('an installed snapshot', () => {
  // Hazard: H135
  it('a sent call that the snapshot may cover is unknown, and is not sent to the next leader', async () => {
    const cluster = await Cluster.start()
    cluster.isLost = (_, __, to) => to === 'b'
    const call = track(cluster.calls('b').add!(1, PATIENT))
    await cluster.until(() => cluster.machine('a').state.count === 1)
    for (const id of ['a', 'c']) await cluster.compact(id)
    cluster.heal()
    await cluster.until(() => cluster.machine('b').state.count === 1)
    await cluster.lead('c')
    expect(await cluster.endings(call)).toEqual(['RAFT_TIMEOUT unknown'])
    await cluster.expectEverywhere({ count: 1 })
  })

  it('a call that has not been sent runs after the snapshot', async () => {
    const cluster = await Cluster.start()
    await cluster.crash('b')
    await cluster.call('a', 'add', 1)
    for (const id of ['a', 'c']) await cluster.compact(id)
    await cluster.boot('b')
    expect(await cluster.call('b', 'add', 10)).toBe(11)
  })
})

describe('stop', () => {
  it.each(['a', 'b'])("member '%s' finishes its calls, and refuses new ones", async (id) => {
    const cluster = await Cluster.start()
    const large = 'x'.repeat(200_000)
    const calls = [1, 2, 3, 4].map((key) => track(cluster.calls(id).put!([key, large])))
    calls.push(track(cluster.calls(id).add!(1)))
    const stopped = cluster.node(id).stop()
    calls.push(track(cluster.calls(id).add!(10)))
    expect((await cluster.endings(...calls)).slice(3)).toEqual([undefined, 1, 'RAFT_STOPPED rejected'])
    await cluster.settled(stopped)
    await cluster.expectEverywhere({ count: 1 })
  })

  it('a leader hands over although its followers keep calling, and none of their calls fails', async () => {
    const cluster = await Cluster.start()
    const calls: Tracked[] = []
    let isStopped = false
    const stopAt = cluster.clock.now() + 10
    cluster.clock.schedule(
      stopAt,
      () =>
        void cluster
          .node('a')
          .stop()
          .then(() => (isStopped = true)),
    )
    while (!isStopped) {
      calls.push(track(cluster.calls('b').add!(1)), track(cluster.calls('c').add!(1)))
      await cluster.clock.run(1)
    }
    const results = (await cluster.endings(...calls)) as number[]
    expect(cluster.clock.now() - stopAt).toBeLessThan(ELECTION_MS / 2)
    expect(results.toSorted((one, other) => one - other)).toEqual(calls.map((_, at) => at + 1))
  })

  it('an immediate stop leaves proposed and sent calls unknown, and rejects those that no leader has run', async () => {
    const { cluster, first } = await stalled()
    const calls = [first, track(cluster.calls('a').add!(1)), track(cluster.calls('b').add!(1))]
    await cluster.clock.run(5)
    await cluster.crash('b')
    await cluster.crash('a')
    const endings = ['RAFT_STOPPED unknown', 'RAFT_STOPPED rejected', 'RAFT_STOPPED unknown']
    expect(await cluster.endings(...calls)).toEqual(endings)
  })

  it('a transaction that stops its node leaves the cluster working', async () => {
    const cluster: Cluster = await Cluster.start((id) =>
      counter({ quit: () => void (id === 'a' && cluster.node(id).stop({ transferMs: 0 })) }),
    )
    const calls = [track(cluster.calls('b').quit!(undefined, PATIENT)), track(cluster.calls('b').add!(1, PATIENT))]
    expect(await cluster.endings(...calls)).toEqual([undefined, 1])
    await cluster.expectEverywhere({ count: 1 })
  })

  it('stopped nodes leave no timer', async () => {
    const { cluster } = await stalled()
    track(cluster.calls('b').add!(1))
    await cluster.clock.run(5)
    await cluster.crashAll()
    await cluster.clock.run(1)
    expect(cluster.clock.timerCount).toBe(0)
  })

  it('before, during and after its run, a node refuses a call as it refuses a proposal', async () => {
    const cluster = new Cluster(() => counter({}, { apply: add, since: 1 }), { ids: ['a'] })
    const node = cluster.create('a')
    const both = () => [track(cluster.calls('a').add!(0)), track(node.propose(0).then(({ result }) => result))]
    const pairs = [both()]
    const started = node.start()
    pairs.push(both())
    await cluster.settled(started)
    await cluster.endings(...pairs.flat())
    await cluster.crash('a')
    pairs.push(both())
    for (const pair of pairs) {
      const [call, proposal] = await cluster.endings(...pair)
      expect(call).toBe(proposal)
    }
  })
})

describe('forwardProposals: false', () => {
  const settings = { node: { forwardProposals: false } }

  it('a follower rejects a call, and names the leader', async () => {
    const cluster = await Cluster.start(undefined, settings)
    const error = await cluster.failure('b', 'add', 1)
    expect(error).toMatchObject({ code: 'RAFT_NOT_LEADER', outcome: 'rejected', leader: { id: 'a' } })
    expect(await cluster.call('a', 'add', 1)).toBe(1)
    expect(cluster.counted).toEqual(['b RAFT_NOT_LEADER'])
  })

  it('a deposed leader rejects its lost call instead of forwarding it', async () => {
    const cluster = await Cluster.start(undefined, settings)
    cluster.isolate('a')
    const call = track(cluster.calls('a').add!(1, PATIENT))
    await cluster.until(() => IDS.slice(1).some((id) => cluster.node(id).isLeader))
    cluster.heal()
    expect(await cluster.endings(call)).toEqual(['RAFT_NOT_LEADER rejected'])
    await cluster.expectEverywhere({ count: 0 })
  })
})

it('a call ends on a ManualClock', async () => {
  const clock = new ManualClock()
  const machine = counter()
  const network = new raft.MemoryNetwork()
  const options = { clock, logger: raft.consoleLogger('silent'), stateMachine: machine, ...raft.memoryStorage() }
  const bootstrap = [{ id: 'a', address: 'a' }]
  const node = new raft.RaftNode({ id: 'a', bootstrap, transport: network.transport('a'), ...options })
  await clock.settle(node.start())
  expect(await clock.settle(machine.through(node).add(2))).toBe(2)
  await clock.settle(node.stop())
})
