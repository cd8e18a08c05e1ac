import { memoryStorage, type RaftError } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'
import { createSingleVoter } from './single-voter.js'

let cluster: TestCluster | undefined
const begin = async (options = {}) => {
  cluster = new TestCluster(options)
  return cluster.start()
}
afterEach(async () => {
  await cluster?.stop()
  cluster = undefined
})

const SILENT = { debug: () => undefined, info: () => undefined, warn: () => undefined, error: () => undefined }

describe('start', () => {
  // Parity: M Singleton leader is elected
  test('a single voter becomes leader as soon as its vote is durable, without an election timeout (H7)', async () => {
    const { node, clock, logStore } = createSingleVoter()
    await node.start()
    logStore.isHeld = true
    await clock.run(0)
    expect(node.isLeader).toBe(false)
    logStore.isHeld = false
    logStore.release()
    await clock.run(0)
    expect(node.isLeader).toBe(true)
    const proposal = node.propose(bytes(4))
    await clock.run(0)
    expect((await proposal).result).toBe(4)
    await node.stop()
  })

  // Parity: M Singleton log entry is committed, with and without a store
  test('a single voter does not acknowledge a write before it is durable (H7)', async () => {
    const { node, clock, logStore } = createSingleVoter()
    await node.start()
    await clock.run(0)
    logStore.isHeld = true
    let isDone = false
    const proposal = node.propose(bytes(4)).then(() => void (isDone = true))
    await clock.run(100)
    expect(isDone).toBe(false)
    logStore.release()
    await clock.run(0)
    await proposal
    await node.stop()
  })

  test('start() persists the incremented boot count before it starts the transport', async () => {
    const { node, logStore, transport } = createSingleVoter()
    const order: string[] = []
    const { write } = logStore
    logStore.write = async (batch) => {
      await write.call(logStore, batch)
      order.push(`boot ${batch.identity?.bootCount}`)
    }
    transport.start = async () => void order.push('transport')
    await node.start()
    expect(order).toEqual(['boot 1', 'transport'])
    await node.stop()
  })

  // Parity: M Singleton restarted; E RawNode Restart; E Node Restart; M Persistence: committed entries
  // Parity: O t607 single restart; O t881 transient state machine
  test('a restarted node replays its committed entries and accepts new proposals', async () => {
    const { logStore } = await (async () => {
      const parts = createSingleVoter()
      await parts.node.start()
      await parts.clock.run(0)
      const proposals = parts.node.proposeMany([bytes(1), bytes(2)])
      await parts.clock.run(0)
      await proposals
      await parts.node.stop()
      return parts
    })()
    const { node, clock, stateMachine } = createSingleVoter({ logStore })
    await node.start()
    await clock.run(0)
    await node.ready()
    expect(stateMachine.total).toBe(3)
    expect(logStore.identity?.bootCount).toBe(2)
    const proposal = node.propose(bytes(4))
    await clock.run(0)
    expect(await proposal).toMatchObject({ result: 7, term: 2 })
    await node.stop()
  })

  test('start() emits the configuration event once, with index 0, before it resolves', async () => {
    const { node } = createSingleVoter()
    const heard: unknown[] = []
    node.on('configuration', (configuration, index) => heard.push([configuration.members.map(({ id }) => id), index]))
    await node.start()
    expect(heard).toEqual([[['a'], 0]])
    await node.stop()
  })

  test.each([
    ['a new node without a bootstrap list logs that it is waiting to be added', undefined, true],
    [
      'a new node with a bootstrap list logs which members it is waiting for',
      [
        { id: 'a', address: 'a:1' },
        { id: 'b', address: 'b:1' },
      ],
      false,
    ],
  ])('on start(), %s', async (_what, bootstrap, warns) => {
    const lines: string[] = []
    const line = (_fields: object, message: string) => void lines.push(message)
    const { node } = createSingleVoter({ bootstrap, logger: { ...SILENT, info: line, warn: line } })
    await node.start()
    expect(lines.includes('No configuration: waiting to be added to a cluster')).toBe(warns)
    expect(lines.includes('Waiting for b to create the cluster (1 of 2 members present)')).toBe(!warns)
    await node.stop()
  })

  test('an empty node without a bootstrap list stays an idle follower in term 0', async () => {
    const { node, clock } = createSingleVoter({ bootstrap: undefined })
    await node.start()
    await clock.run(5_000)
    expect(node.status()).toMatchObject({ role: 'follower', suffrage: 'none', currentTerm: 0, ready: false })
    expect(node.status().explanation).toContain('waits to be added')
    await node.stop()
  })

  test.each([
    [
      'the log store',
      (parts: ReturnType<typeof createSingleVoter>) =>
        (parts.logStore.open = async () => Promise.reject(new Error('EACCES'))),
      0,
    ],
    [
      'the boot counter',
      (parts: ReturnType<typeof createSingleVoter>) => (parts.logStore.failure = new Error('EIO')),
      1,
    ],
    [
      'the transport',
      (parts: ReturnType<typeof createSingleVoter>) =>
        (parts.transport.start = async () => Promise.reject(new Error('EADDRINUSE'))),
      1,
    ],
  ] as const)(
    'when start() fails at %s, it closes what it opened and stop() still works',
    async (_what, spoil, closeCount) => {
      const parts = createSingleVoter()
      spoil(parts)
      const error = await errorOf(parts.node.start())
      expect(error.name).toBe('RaftError')
      expect(parts.logStore.closeCount).toBe(closeCount)
      expect(parts.node.status()).toMatchObject({
        role: 'failed',
        explanation: expect.stringContaining(error.message) as string,
      })
      await parts.node.stop()
      expect(parts.logStore.closeCount).toBe(closeCount)
      expect(await errorOf(parts.node.propose(bytes(1)))).toMatchObject({ code: 'RAFT_STOPPED', cause: error })
    },
  )

  test('start() fails with RAFT_IDENTITY if the store belongs to another cluster (H47)', async () => {
    const { node, logStore } = createSingleVoter({ clusterId: 'blue' })
    await node.start()
    await node.stop()
    const other = createSingleVoter({ logStore, clusterId: 'green' })
    expect(await errorOf(other.node.start())).toMatchObject({ code: 'RAFT_IDENTITY' })
    expect(logStore.isOpen).toBe(false)
    const same = createSingleVoter({ logStore })
    await same.node.start()
    expect(same.node.status().clusterId).toBe('blue')
    await same.node.stop()
  })

  test('clusters with the same member ids get different bootstrapIds, which survive a restart', async () => {
    const one = createSingleVoter()
    const other = createSingleVoter()
    const ids = []
    for (const { node, clock } of [one, other]) {
      await node.start()
      await clock.run(0)
      ids.push(node.status())
      await node.stop()
    }
    expect(ids[0]?.clusterId).toBe(ids[1]?.clusterId)
    expect(ids[0]?.bootstrapId).toMatch(/./)
    expect(ids[0]?.bootstrapId).not.toBe(ids[1]?.bootstrapId)
    const again = createSingleVoter({ logStore: one.logStore })
    await again.node.start()
    expect(again.node.status().bootstrapId).toBe(ids[0]?.bootstrapId)
    await again.node.stop()
  })

  test.each([
    ['names other members', ['a', 'b'], 'The bootstrap list (a, b) is ignored: the members of this cluster are a'],
    ['has other addresses', ['a'], null],
    ['is omitted', null, null],
  ] as const)(
    'a node with existing state keeps its configuration when the bootstrap list %s',
    async (_what, ids, warning) => {
      const storage = memoryStorage()
      const first = createSingleVoter({ ...storage, bootstrap: [{ id: 'a', address: 'a:1' }] })
      await first.node.start()
      await first.clock.run(0)
      expect(first.node.isLeader).toBe(true)
      await first.node.stop()
      const warned: string[] = []
      const logger = { ...SILENT, warn: (_fields: object, message: string) => void warned.push(message) }
      const bootstrap = ids?.map((id) => ({ id, address: `elsewhere-${id}:1` }))
      const again = createSingleVoter({ ...storage, bootstrap, logger })
      await again.node.start()
      expect(again.node.status().configuration.members).toMatchObject([{ id: 'a', address: 'a:1' }])
      expect(warned.filter((text) => text.includes('bootstrap'))).toEqual(
        warning === null ? [] : [expect.stringContaining(warning) as string],
      )
      await again.clock.run(0)
      expect(again.node.isLeader).toBe(true)
      await again.node.stop()
    },
  )

  test('start() returns the same promise when called twice, and fails with RAFT_STOPPED after stop()', async () => {
    const { node } = createSingleVoter()
    expect(node.start()).toBe(node.start())
    await node.start()
    await node.stop()
    expect(await errorOf(node.start())).toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('failures', () => {
  // Parity: W partial_failures; O t1795 storage error stops replication; H CacheLogWithStoreError
  // Hazard: H86
  test('a failed log write is fatal: nothing is sent, written or acknowledged afterwards (H78)', async () => {
    const { leader, network } = await begin()
    const store = cluster!.store(leader.id)
    const failures: RaftError[] = []
    leader.on('fatal', (error) => failures.push(error))
    store.failure = new Error('EIO: i/o error')
    const proposal = leader.propose(bytes(1))
    expect(await errorOf(cluster!.settled(proposal))).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
    expect(failures).toMatchObject([{ code: 'RAFT_STORAGE', cause: { message: 'EIO: i/o error' } }])
    expect(leader.status()).toMatchObject({ role: 'failed' })
    expect(leader.status().explanation).toContain('EIO')
    const sent = network.sent.filter(({ from }) => from === leader.id).length
    const writes = store.writes.length
    await cluster!.clock.run(2_000)
    expect(network.sent.filter(({ from }) => from === leader.id).length).toBe(sent)
    expect(store.writes.length).toBe(writes)
    expect(store.isOpen).toBe(false)
    await leader.stop({ transferMs: 0 })
    expect(leader.status().role).toBe('failed')
  })

  test('an exception in apply is fatal, and the entry is never skipped (H75)', async () => {
    const { leader } = await begin()
    const machine = cluster!.machine(leader.id)
    machine.onApply = (value) => {
      if (value === 13) throw new Error('unlucky')
    }
    const failures: RaftError[] = []
    leader.on('fatal', (error) => failures.push(error))
    const proposals = [12, 13, 14].map((value) => leader.propose(bytes(value)))
    const results = await cluster!.settled(Promise.allSettled(proposals))
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected'])
    expect(failures).toMatchObject([{ code: 'RAFT_STATE_MACHINE' }])
    expect(machine.calls.map(({ value }) => value)).toEqual([12, 13])
  })

  test('a rejected async apply is fatal', async () => {
    const { leader } = await begin()
    leader.on('fatal', () => undefined)
    cluster!.machine(leader.id).onApply = () => Promise.reject(new Error('later'))
    const proposal = leader.propose(bytes(1))
    expect(await errorOf(cluster!.settled(proposal))).toMatchObject({
      code: 'RAFT_STOPPED',
      cause: { code: 'RAFT_STATE_MACHINE' },
    })
  })

  test('a leader fails with RAFT_INVARIANT when it hears from another leader of the same term', async () => {
    const { leader, network } = await begin()
    const failures: RaftError[] = []
    leader.on('fatal', (error) => failures.push(error))
    const [other] = cluster!.followers
    network.inject(other!.id, leader.id, {
      type: 'heartbeat',
      term: 1,
      addedAt: 0,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
      round: 0,
      sentMs: 0,
      echoMs: -1,
      echoBoot: 0,
      quorumAgeMs: 0,
      leaseMs: 0,
    })
    await cluster!.clock.run(0)
    expect(failures).toMatchObject([{ code: 'RAFT_INVARIANT' }])
    expect(leader.status().role).toBe('failed')
  })

  test('a throwing listener or logger affects neither the node nor other listeners (H99, H100, H110)', async () => {
    const shout = () => {
      throw new Error('logger')
    }
    const { leader } = await begin({ options: { logger: { debug: shout, info: shout, warn: shout, error: shout } } })
    const heard: number[] = []
    leader.on('applied', () => {
      throw new Error('listener')
    })
    leader.on('applied', (() => Promise.reject(new Error('asynchronous listener'))) as () => void)
    leader.on('applied', (index) => heard.push(index))
    await cluster!.settled(leader.propose(bytes(1)))
    await cluster!.clock.run(1)
    expect(heard).toEqual([2])
  })

  test('a listener may call any method of the node, including stop() (H99)', async () => {
    const { leader } = await begin()
    let calls: Promise<PromiseSettledResult<unknown>[]> | undefined
    leader.once('applied', () => {
      leader.status()
      const begun = [leader.propose(bytes(2)), leader.read(() => 1), leader.ready(), leader.waitFor(() => true)]
      calls = Promise.allSettled([...begun, leader.stop({ transferMs: 0 })])
    })
    leader.propose(bytes(1)).catch(() => undefined)
    await cluster!.runUntil(() => calls !== undefined)
    const results = await cluster!.settled(calls!)
    const outcomes = results.map(({ status }) => status)
    expect(outcomes).toEqual(['rejected', 'rejected', 'fulfilled', 'fulfilled', 'fulfilled'])
    expect(leader.status().role).toBe('stopped')
  })

  test('a message with an implausibly high term is dropped, and the node keeps running', async () => {
    const { leader, network, clock } = await begin()
    const [follower] = cluster!.followers
    const message = {
      type: 'requestVote',
      term: 2 ** 33,
      lastLogIndex: 99,
      lastLogTerm: 99,
      leadershipTransfer: false,
    } as const
    await clock.run(200)
    network.inject(leader.id, follower!.id, message)
    await clock.run(10)
    expect(follower!.status().currentTerm).toBe(1)
  })
})
