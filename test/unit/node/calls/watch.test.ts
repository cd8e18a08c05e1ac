// `RaftNode.watch`: what it yields, when it runs the query, and how it ends.
import { AsyncLocalStorage } from 'node:async_hooks'
import { getEventListeners } from 'node:events'
import { createStateMachine } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ComparedCluster } from '../../../support/compared-cluster.js'
import { bytes, errorOf, TestCluster, type TestClusterOptions } from '../../../support/test-cluster.js'
import { SnapshotTransferCluster } from '../snapshot-transfer-cluster.js'

const ELECTION_TIMEOUT_MS = 150
const DONE = { done: true, value: undefined }

const iteratorOf = <T>(values: AsyncIterable<T>) => values[Symbol.asyncIterator]()

/** Reads a watch as fast as it yields. */
function follow<T>(watch: AsyncIterable<T>) {
  const seen = { values: [] as T[], isEnded: false, error: undefined as unknown }
  const read = async () => {
    for await (const value of watch) seen.values.push(value)
  }
  void read()
    .catch((error: unknown) => (seen.error = error))
    .then(() => (seen.isEnded = true))
  return seen
}

/** Starts a cluster. `node` is its leader or one of its followers, and `total` is a query of that node's state. */
async function started(role = 'follower', options: TestClusterOptions = {}) {
  const cluster = await new TestCluster(options).start()
  onTestFinished(() => cluster.stop())
  const node = role === 'leader' ? cluster.leader : cluster.followers[0]!
  const machine = cluster.machine(node.id)
  const add = async (value: number) => {
    await cluster.settled(cluster.leader.propose(bytes(value)))
    await cluster.clock.run(100)
  }
  return { cluster, clock: cluster.clock, node, machine, add, total: vi.fn(() => machine.total) }
}

describe('the values of a watch', () => {
  it.each(['leader', 'follower'])('the values are the current one and each different one, on a %s', async (role) => {
    const { clock, node, add, total } = await started(role)
    const seen = follow(node.watch(total))
    await clock.run(100)
    for (const value of [1, 0, 2]) await add(value)
    expect(seen).toEqual({ values: [0, 1, 3], isEnded: false })
  })

  it('begin with one that includes a write which the node had missed', async () => {
    const { cluster, clock, node, total } = await started()
    cluster.network.isolate(node.id)
    await cluster.settled(cluster.leader.propose(bytes(7)))
    const seen = follow(node.watch(total))
    await clock.run(20)
    cluster.network.heal()
    await clock.run(1_000)
    expect(seen.values).toEqual([7])
  })

  it('skip to the latest for a slow reader, whose query does not run meanwhile', async () => {
    const { cluster, node, add, total } = await started()
    const watch = iteratorOf(node.watch(total))
    await cluster.settled(watch.next())
    for (const value of [1, 2, 3]) await add(value)
    expect(total).toHaveBeenCalledTimes(1)
    expect(await cluster.settled(watch.next())).toEqual({ done: false, value: 6 })
  })

  it('take one run of the query for a batch of entries, and none while the node is idle', async () => {
    const { cluster, clock, node, total } = await started('leader')
    const seen = follow(node.watch(total))
    await clock.run(1_000)
    await cluster.settled(node.proposeMany(Array.from({ length: 100 }, () => bytes(1))))
    await clock.run(1_000)
    expect(seen.values).toEqual([0, 100])
    expect(total).toHaveBeenCalledTimes(2)
  })

  it('the values are copies, and changing one affects neither the state nor the comparison', async () => {
    const { cluster, node, machine, add } = await started()
    const state = { list: [0] }
    machine.onApply = (value) => void (value > 0 && state.list.push(value))
    const watch = iteratorOf(node.watch(() => state))
    const first = await cluster.settled(watch.next())
    first.value.list.push(5)
    const second = watch.next()
    await add(0)
    await add(5)
    expect((await cluster.settled(second)).value).toEqual({ list: [0, 5] })
    expect(state).toEqual({ list: [0, 5] })
  })

  it('include a class instance again after each batch, because it may have changed in place', async () => {
    const { clock, node, machine, add } = await started()
    const seen = follow(node.watch(() => ({ machine })))
    await clock.run(100)
    await add(1)
    await clock.run(1_000)
    expect(seen.values).toEqual([{ machine }, { machine }])
  })

  it('go to overlapping calls of next in their order', async () => {
    const { cluster, clock, node, add, total } = await started()
    const watch = iteratorOf(node.watch(total))
    const results = Promise.all([watch.next(), watch.next(), watch.next()])
    await clock.run(100)
    for (const value of [1, 2]) await add(value)
    expect((await cluster.settled(results)).map(({ value }) => value)).toEqual([0, 1, 3])
  })

  it("may come from an async query, which runs in the reader's async context", async () => {
    const { clock, node, add, total } = await started()
    const storage = new AsyncLocalStorage<string>()
    const seen = storage.run('mine', () => follow(node.watch(async () => `${storage.getStore()} ${total()}`)))
    await clock.run(100)
    await add(1)
    expect(seen.values).toEqual(['mine 0', 'mine 1'])
  })

  it('include the state of an installed snapshot, even if its transfer is slow', async () => {
    const cluster = await new SnapshotTransferCluster().start()
    onTestFinished(async () => {
      for (const id of cluster.members.keys()) await cluster.stop(id)
    })
    const id = cluster.followerId
    const { node, machine, installed } = cluster.member(id)
    const seen = follow(node.watch(() => machine.values.length))
    await cluster.until(() => seen.values.length > 0)
    cluster.network.isolate(id)
    const { node: leader } = cluster.leader
    await cluster.settled(leader.proposeMany(Array.from({ length: 200 }, () => bytes(1))))
    await cluster.settled(leader.takeSnapshot())
    await cluster.until(() => leader.status().firstIndex > 10)
    cluster.network.heal()
    cluster.network.latencyMs = 30
    const healedAt = cluster.clock.now()
    await cluster.until(() => installed.length > 0, 60_000)
    expect(cluster.clock.now() - healedAt).toBeGreaterThan(11 * ELECTION_TIMEOUT_MS)
    await cluster.clock.run(10)
    expect(seen).toEqual({ values: [0, 200], isEnded: false })
  })
})

describe('a watch continues', () => {
  it.each(['leader', 'follower'])('through a leadership transfer, on a %s', async (role) => {
    const { cluster, clock, node, add, total } = await started(role)
    const seen = follow(node.watch(total))
    await cluster.settled(cluster.leader.transferLeadership())
    await clock.run(3_000)
    await add(1)
    expect(seen).toEqual({ values: [0, 1], isEnded: false })
  })

  it("through the election after its leader's crash", async () => {
    const { cluster, clock, node, add, total } = await started()
    const seen = follow(node.watch(total))
    await clock.run(100)
    await cluster.settled(cluster.leader.stop({ transferMs: 0 }))
    await clock.run(3_000)
    await add(1)
    expect(seen).toEqual({ values: [0, 1], isEnded: false })
  })

  it('through a long pause of its process', async () => {
    const { clock, node, add, total } = await started()
    const seen = follow(node.watch(total))
    await clock.run(100)
    clock.jump(60_000)
    await clock.run(3_000)
    await add(1)
    expect(seen).toEqual({ values: [0, 1], isEnded: false })
  })

  it('through an apply that outlasts the deadline of a read', async () => {
    const { cluster, clock, node, machine, add, total } = await started()
    const watch = iteratorOf(node.watch(total))
    await cluster.settled(watch.next())
    await add(1)
    const slow = Promise.withResolvers<void>()
    machine.onApply = () => slow.promise
    await add(2)
    const next = watch.next()
    await clock.run(6_000)
    slow.resolve()
    expect(await cluster.settled(next)).toEqual({ done: false, value: 3 })
  })
})

describe('a waiting watch throws', () => {
  it.each(['leader', 'follower'])('RAFT_STALE 10 to 13 election timeouts after a %s is cut off', async (role) => {
    const { cluster, clock, node, total } = await started(role)
    const seen = follow(node.watch(total))
    await clock.run(100)
    cluster.network.isolate(node.id)
    await clock.run(9.5 * ELECTION_TIMEOUT_MS)
    expect(seen.isEnded).toBe(false)
    await clock.run(3.5 * ELECTION_TIMEOUT_MS)
    expect(seen.error).toMatchObject({
      code: 'RAFT_STALE',
      retryable: true,
      message: expect.stringMatching(/1500 ms.*another node/),
    })
  })

  it('RAFT_STALE on a follower that hears its leader, but gets no entries', async () => {
    const { cluster, clock, node, add, total } = await started()
    const seen = follow(node.watch(total))
    await clock.run(100)
    cluster.network.isLost = ({ from, to, message }) =>
      from === node.id || (to === node.id && message.type === 'appendEntries')
    await add(1)
    await clock.run(13 * ELECTION_TIMEOUT_MS)
    expect(node.leader).not.toBeNull()
    expect(seen).toMatchObject({ values: [0], error: { code: 'RAFT_STALE' } })
  })

  it('RAFT_STOPPED when its node stops, and neither delays the stop nor leaves a timer', async () => {
    const { cluster, clock, node, total } = await started('leader', { ids: ['a'] })
    const seen = follow(node.watch(total))
    await clock.run(100)
    const before = clock.now()
    await cluster.settled(node.stop())
    expect(clock.now() - before).toBeLessThan(10)
    expect(seen.error).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(clock.timerCount).toBe(0)
  })

  it('RAFT_STOPPED with the cause when its node fails', async () => {
    const { cluster, clock, node, add, total } = await started()
    node.on('fatal', () => {})
    const seen = follow(node.watch(total))
    await clock.run(100)
    cluster.store(node.id).failure = new Error('disk')
    await add(1)
    expect(seen.error).toMatchObject({ code: 'RAFT_STOPPED', cause: { code: 'RAFT_STORAGE' } })
  })

  it('RAFT_NOT_MEMBER when its node is removed', async () => {
    const { cluster, clock, node, total } = await started()
    const seen = follow(node.watch(total))
    await cluster.settled(cluster.leader.removeMember(node.id))
    await clock.run(ELECTION_TIMEOUT_MS)
    expect(seen.error).toMatchObject({ code: 'RAFT_NOT_MEMBER' })
  })

  it('RAFT_DIVERGED when the state of its node is contradicted', async () => {
    const cluster = await new ComparedCluster('alone').start((id) => ({
      main: createStateMachine({ initialState: { by: '' }, apply: (state) => void (state.by = id) }),
    }))
    const seen = follow(cluster.node('b').watch(() => 'constant'))
    await cluster.propose('differ')
    await cluster.compare()
    expect(cluster.node('b').status().comparison).toBe('contradicted')
    expect(seen).toMatchObject({ values: ['constant'], error: { code: 'RAFT_DIVERGED' } })
  })

  it('what its query throws, once', async () => {
    const { cluster, node, add, total } = await started()
    const failure = new Error('mine')
    const watch = iteratorOf(node.watch(() => (total() === 0 ? 0 : Promise.reject(failure))))
    await cluster.settled(watch.next())
    await add(1)
    expect(await errorOf(cluster.settled(watch.next()))).toBe(failure)
    expect(await watch.next()).toEqual(DONE)
  })

  it('RAFT_TIMEOUT if its query hangs, after which commands are applied again', async () => {
    const { clock, node, machine, add, total } = await started()
    const seen = follow(node.watch(() => (total() === 0 ? 0 : new Promise(() => {}))))
    await clock.run(100)
    for (const value of [1, 2]) await add(value)
    await clock.run(5_000)
    expect(seen.error).toMatchObject({ code: 'RAFT_TIMEOUT' })
    expect(machine.total).toBe(3)
  })
})

describe('the resources of watches', () => {
  it.each(['return', 'abort'])(
    'the resources are released by %s, which ends a waiting watch without an error',
    async (way) => {
      const { cluster, clock, node, add, total } = await started('leader', { ids: ['a'] })
      const controller = new AbortController()
      const watch = iteratorOf(node.watch(total, { signal: controller.signal }))
      await cluster.settled(watch.next())
      const next = watch.next()
      await clock.run(0)
      const { timerCount } = clock
      if (way === 'return') void watch.return!()
      else controller.abort()
      expect(clock.timerCount).toBe(timerCount - 1)
      expect(getEventListeners(controller.signal, 'abort')).toEqual([])
      expect(await next).toEqual(DONE)
      await add(1)
      expect(await watch.next()).toEqual(DONE)
      expect(total).toHaveBeenCalledTimes(1)
    },
  )

  it('include no hold on commands once a watch with a running query has ended', async () => {
    const { clock, node, machine, add } = await started()
    const watch = iteratorOf(node.watch(() => new Promise(() => {})))
    const next = watch.next()
    await add(0)
    await add(1)
    await watch.return!()
    expect(await next).toEqual(DONE)
    await clock.run(0)
    expect(machine.total).toBe(1)
  })

  it('the resources are one timer for 16,384 waiting readers, and one more reader is refused', {
    tags: 'slow',
  }, async () => {
    const { clock, node, machine, add } = await started('leader', { ids: ['a'] })
    const watch = node.watch(() => machine.total)
    const all = [follow(watch)]
    await clock.run(100)
    const { timerCount } = clock
    while (all.length < 16_384) all.push(follow(watch))
    await clock.run(100)
    expect(clock.timerCount).toBe(timerCount)
    await expect(iteratorOf(watch).next()).rejects.toMatchObject({ code: 'RAFT_OVERLOADED' })
    await add(1)
    expect(new Set(all.map(({ values }) => values.join()))).toEqual(new Set(['0,1']))
  })
})

describe('the arguments of watch', () => {
  it('end it before the query runs, if the signal is already aborted', async () => {
    const { node, total } = await started()
    expect(await iteratorOf(node.watch(total, { signal: AbortSignal.abort() })).next()).toEqual(DONE)
    expect(total).not.toHaveBeenCalled()
  })

  it.each([
    ['a query that is no function', 1, {}],
    ['a signal that is none', () => 1, { signal: 1 }],
    ['an unknown option', () => 1, { timeoutMs: 1 }],
  ])('the arguments are refused for %s', async (_, query, options) => {
    const { node } = await started()
    const watch = iteratorOf(node.watch(query as never, options as never))
    await expect(watch.next()).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  })
})
