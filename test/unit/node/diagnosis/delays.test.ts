// A node that its own process slows down. A blocked event loop exists only in real time, so those tests block for real.
import { setImmediate as turn } from 'node:timers/promises'
import {
  type Clock,
  createStateMachine,
  MemoryNetwork,
  memoryStorage,
  RaftNode,
  type RaftNodeOptions,
} from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { isNewClusterWarning } from '../../../support/new-cluster-warning.js'
import { poll } from '../../../support/poll.mjs'
import { bytes, TestCluster } from '../../../support/test-cluster.js'
import { findingsOf } from './clusters.js'

describe('in virtual time', () => {
  /** How far the node's clock is ahead of the cluster's, which can't advance within a call. */
  let blockedMs = 0
  const block = (ms: number): void => void (blockedMs += ms)

  function startAlone(): Promise<TestCluster> {
    blockedMs = 0
    const clock: Clock = {
      now: () => cluster.clock.now() + blockedMs,
      wallTime: () => cluster.clock.wallTime() + blockedMs,
      schedule: (atMs, fire) => cluster.clock.schedule(atMs - blockedMs, fire),
    }
    const cluster: TestCluster = new TestCluster({ ids: ['a'], options: { clock, electionTimeoutMs: 1_000 } })
    onTestFinished(() => cluster.stop())
    return cluster.start()
  }

  const kindsOf = (cluster: TestCluster) => findingsOf(cluster.node('a')).map(({ kind }) => kind)

  const WORK = {
    'a blocking apply': (cluster: TestCluster, ms: number): Promise<unknown> => {
      cluster.machine('a').onApply = () => block(ms)
      return cluster.leader.propose(bytes(1))
    },
    'an async apply': (cluster: TestCluster, ms: number): Promise<unknown> => {
      cluster.machine('a').onApply = () => wait(cluster, ms)
      return cluster.leader.propose(bytes(1))
    },
    'a blocking query': (cluster: TestCluster, ms: number): Promise<unknown> => cluster.leader.read(() => block(ms)),
    'an async query': (cluster: TestCluster, ms: number): Promise<unknown> =>
      cluster.leader.read(() => wait(cluster, ms)),
  }

  function wait({ clock }: TestCluster, ms: number): Promise<void> {
    return new Promise((resolve) => clock.schedule(clock.now() + ms, resolve))
  }

  it("a snapshot that blocks between two entries isn't a slow apply", async () => {
    const cluster = await startAlone()
    const machine = cluster.machine('a')
    const snapshot = machine.snapshot.bind(machine)
    machine.snapshot = (...args) => {
      block(700)
      return snapshot(...args)
    }
    cluster.leader.reconfigure({ snapshot: { everyEntries: 2 } })
    await cluster.settled(cluster.leader.proposeMany([1, 2, 3, 4, 5, 6].map((each) => bytes(each))))
    expect([blockedMs > 0, cluster.leader.status().delays?.apply.longestMs]).toEqual([true, 0])
  })

  it.each([
    ['a blocking apply', 'slowApply'],
    ['an async apply', 'slowApply'],
    ['a blocking query', 'slowQuery'],
    ['an async query', 'slowQuery'],
  ] as const)('%s is reported as %s from 500 ms, and for a minute', async (work, kind) => {
    const cluster = await startAlone()
    await cluster.settled(WORK[work](cluster, 499))
    expect(kindsOf(cluster)).toEqual([])
    await cluster.settled(WORK[work](cluster, 500))
    expect(findingsOf(cluster.node('a'))).toMatchObject([
      { kind, severity: 'advice', cause: expect.stringContaining('up to 500 ms') },
    ])
    await cluster.clock.run(55_000)
    expect(kindsOf(cluster)).toEqual([kind])
    await cluster.clock.run(5_000)
    expect(kindsOf(cluster)).toEqual([])
  })

  it.each([
    [3, 800, []],
    [3, 900, ['slowApply']],
    [0.5, 6_000, []],
  ])('with an apply of %d ms, %d commands in a row cause the findings %j', async (ms, count, kinds) => {
    const cluster = await startAlone()
    cluster.machine('a').onApply = () => block(ms)
    await cluster.settled(cluster.leader.proposeMany(Array.from({ length: count }, () => bytes(1))))
    expect(kindsOf(cluster)).toEqual(kinds)
  })

  it('a slow query between two entries does not count as the time of apply', async () => {
    const cluster = await startAlone()
    const { leader } = cluster
    const minIndex = leader.status().lastIndex + 1
    const read = leader.read(() => block(600), { consistency: 'local', minIndex })
    await cluster.settled(Promise.all([read, leader.proposeMany([bytes(1), bytes(1)])]))
    expect(kindsOf(cluster)).toEqual(['slowQuery'])
  })

  it('concurrent async queries count once towards the share of the time', async () => {
    const cluster = await startAlone()
    await cluster.settled(Promise.all(Array.from({ length: 100 }, () => WORK['an async query'](cluster, 100))))
    expect(cluster.leader.status().delays?.query).toEqual({ longestMs: 100, busyRatio: 0.02 })
  })

  it('the replay after a restart is not reported as a slow apply', async () => {
    const cluster = await startAlone()
    await cluster.settled(cluster.leader.proposeMany(Array.from({ length: 1_000 }, () => bytes(1))))
    await cluster.settled(cluster.leader.stop())
    await cluster.clock.run(100)
    cluster.make('a')
    cluster.machine('a').onApply = () => block(3)
    await cluster.start()
    expect([cluster.machine('a').total, kindsOf(cluster)]).toEqual([1_000, []])
  })
})

describe('in real time', { tags: 'slow' }, () => {
  const block = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

  /** Starts a node. Each command is how long its apply blocks, and each write of its log waits for `disk.wait`. */
  async function start(options: Partial<RaftNodeOptions<any, any, any>> = {}) {
    const storage = memoryStorage()
    const write = storage.logStore.write.bind(storage.logStore)
    const disk = { wait: async (): Promise<unknown> => undefined }
    storage.logStore.write = (batch) => disk.wait().then(() => write(batch))
    const warnings: string[] = []
    const warn = (_: object, text: string): void => {
      if (!isNewClusterWarning(text)) warnings.push(text)
    }
    const node = new RaftNode<any, any>({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a' }],
      stateMachine: createStateMachine({ initialState: {}, apply: (_, ms: number) => block(ms) }),
      transport: new MemoryNetwork().transport('a'),
      logger: { debug() {}, info() {}, warn, error: warn },
      ...storage,
      ...options,
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    await node.ready()
    return { node, disk, warnings, kinds: () => findingsOf(node).map(({ kind }) => kind) }
  }

  it('a block of the event loop during a write is reported as that, and neither as a slow nor as a stalled disk', async () => {
    const { node, disk, warnings, kinds } = await start({ electionTimeoutMs: 300, storageStallMs: 600 })
    disk.wait = async () => {
      await turn()
      block(900)
      // Like a real write, this one needs several turns of the event loop, in which timers fire.
      await poll(() => node.status().delays!.eventLoop.longestMs > 0)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
    await node.propose(0)
    disk.wait = turn
    expect([kinds(), warnings]).toEqual([['blockedEventLoop'], []])
  })

  it('a hung disk is still noticed while the event loop is blocked again and again', async () => {
    const { node, disk, warnings } = await start({ electionTimeoutMs: 300, storageStallMs: 600 })
    const { promise, resolve } = Promise.withResolvers<void>()
    disk.wait = () => promise
    const proposal = node.propose(0).catch(() => undefined)
    await poll(() => (block(100), warnings.length > 0), { intervalMs: 0 })
    resolve()
    await proposal
    expect(warnings[0]).toContain('Slow fsync, still in progress')
  })

  it('an apply that blocks the event loop is reported only as a slow apply', async () => {
    const { node, kinds } = await start()
    await node.propose(900)
    // The timer that measures the event loop fires before this one.
    await new Promise((resolve) => setTimeout(resolve))
    expect(kinds()).toEqual(['slowApply'])
  })

  it('the replay of a slow apply after a restart is no block of the event loop', async () => {
    const storage = memoryStorage()
    const first = await start(storage)
    await first.node.propose(600)
    await first.node.stop()
    const { kinds } = await start(storage)
    // The timer that measures the event loop fires before this one.
    await new Promise((resolve) => setTimeout(resolve))
    expect(kinds()).toEqual([])
  })

  it('an async query that waits for a blocked event loop is not reported as slow', async () => {
    const { node, kinds } = await start()
    await node.read(() => turn().then(() => block(900)))
    await poll(() => kinds().length > 0)
    expect(kinds()).toEqual(['blockedEventLoop'])
  })
})
