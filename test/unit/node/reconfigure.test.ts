// `node.reconfigure` is atomic, merges options key by key, and takes effect immediately.
import { MemoryNetwork, MemorySnapshotStore, presets, RaftNode, type RaftNodeOptions } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { bytes, errorOf, TestCluster, TestLogStore } from '../../support/test-cluster.js'
import { createSingleVoter } from './single-voter.js'
import { SingleNodeServer } from './single-node-server.js'

type Changes = Parameters<RaftNode['reconfigure']>[0]

function refusalOf(change: () => void): { code: string; message: string } {
  try {
    change()
  } catch (error) {
    return error as { code: string; message: string }
  }
  throw new Error('it was taken')
}

async function running(options: Partial<RaftNodeOptions<Uint8Array, number>> = {}) {
  const held = createSingleVoter(options)
  await held.node.start()
  await held.clock.run(10)
  return held
}

describe('reconfigure', () => {
  test.each<[object | null, RegExp]>([
    [null, /reconfigure takes an object, not null/],
    [[], /not an array/],
    [{ electionTimeout: 5 }, /unknown option for reconfigure 'electionTimeout': use electionTimeoutMs, heartbeat/],
    [{ id: 'b' }, /unknown option for reconfigure 'id'/],
    [{ electionTimeoutMs: 200 }, /electionTimeoutMs is 200 and heartbeatIntervalMs is 100: use .* at least 300/],
    [{ electionTimeoutMs: '900' }, /electionTimeoutMs is '900'/],
    [{ electionTimeoutMs: null }, /electionTimeoutMs is null/],
    [{ heartbeatIntervalMs: 0 }, /heartbeatIntervalMs is 0/],
    [{ storageStallMs: '5' }, /storageStallMs is '5'/],
    [{ learnerBatchMs: '5' }, /learnerBatchMs is '5'/],
    [{ learnerBatchMs: null }, /learnerBatchMs is null/],
    [{ snapshot: null }, /snapshot is null/],
    [{ snapshot: { everyEntry: 3 } }, /unknown option of snapshot 'everyEntry'/],
    [{ snapshot: { everyEntries: 0 } }, /snapshot.everyEntries is 0/],
    [{ snapshot: { everyMs: 0 } }, /snapshot.everyMs is 0/],
    [{ limits: null }, /limits is null/],
    [{ limits: { commandByte: 3 } }, /unknown limit 'commandByte'/],
    [{ limits: { commandBytes: 1.5 } }, /limits.commandBytes is 1.5/],
    [{ limits: { uncommittedBytes: 1_000 } }, /limits.commandBytes is 1048576 and limits.uncommittedBytes is 1000/],
    [{ limits: { commandBytes: 8 * 1024 * 1024 } }, /limits.commandBytes is 8388608, which with 128 bytes of headers/],
    [{ limits: { snapshotChunkBytes: 8 * 1024 * 1024 } }, /limits.snapshotChunkBytes is 8388608, which with/],
    [{ limits: { appendEntries: 65_537 } }, /limits.appendEntries is 65537/],
  ])('reconfigure rejects %o with a descriptive error', async (changes, message) => {
    const { node } = await running()
    const error = refusalOf(() => node.reconfigure(changes as Changes))
    expect(error.code).toBe('RAFT_INVALID_OPTION')
    expect(error.message).toMatch(message)
    await node.stop()
  })

  // Parity: H ReloadConfigValidates
  test('reconfigure applies no change if any of them is invalid', async () => {
    const { node, clock } = await running({ codec: { encode: (value) => value, decode: (data) => data } })
    const wrong = { limits: { commandBytes: 4 }, snapshot: { everyEntries: 1 }, heartbeatIntervalMs: 10_000 }
    expect(refusalOf(() => node.reconfigure(wrong)).code).toBe('RAFT_INVALID_OPTION')
    const proposed = node.propose(new Uint8Array(5))
    await clock.run(10)
    await expect(proposed).resolves.toMatchObject({ index: expect.any(Number) })
    expect(node.status().snapshotIndex).toBe(0)
    await node.stop()
  })

  test('reconfigure leaves omitted and undefined options unchanged', async () => {
    const { node, clock } = await running({ limits: { commandBytes: 4 } })
    const isTooLarge = async (size: number) => {
      const code = node.propose(new Uint8Array(size)).then(
        () => null,
        (error: { code: string }) => error.code,
      )
      await clock.run(10)
      return (await code) === 'RAFT_TOO_LARGE'
    }
    node.reconfigure({})
    node.reconfigure({ limits: undefined, snapshot: undefined, electionTimeoutMs: undefined })
    node.reconfigure({ limits: { commandBytes: undefined, appendBytes: 100 } })
    expect(await isTooLarge(5)).toBe(true)
    node.reconfigure({ limits: { commandBytes: 6 } })
    expect([await isTooLarge(6), await isTooLarge(7)]).toEqual([false, true])
    // Each change is validated against the current values, not the defaults.
    node.reconfigure({ electionTimeoutMs: 3_000 })
    node.reconfigure({ heartbeatIntervalMs: 1_000 })
    node.reconfigure(presets.wan)
    expect(refusalOf(() => node.reconfigure({ electionTimeoutMs: 500 })).message).toMatch(/heartbeatIntervalMs is 200/)
    await node.stop()
  })

  test('reconfigure before start() takes effect from the start', async () => {
    const { node, clock } = createSingleVoter()
    node.reconfigure({ limits: { commandBytes: 2 } })
    await node.start()
    await clock.run(10)
    expect(await errorOf(node.propose(bytes(1, 2, 3)))).toMatchObject({ code: 'RAFT_TOO_LARGE' })
    await node.stop()
  })

  test('reconfigure throws RAFT_STOPPED on a node that is stopping, stopped or failed', async () => {
    const stopped = await running()
    const stopping = stopped.node.stop()
    expect(refusalOf(() => stopped.node.reconfigure({})).code).toBe('RAFT_STOPPED')
    await stopping
    expect(refusalOf(() => stopped.node.reconfigure({})).code).toBe('RAFT_STOPPED')
    const failed = await running()
    failed.node.on('fatal', () => undefined)
    failed.logStore.failure = new Error('disk')
    const proposed = errorOf(failed.node.propose(bytes(1)))
    await failed.clock.run(10)
    await proposed
    expect(refusalOf(() => failed.node.reconfigure({})).code).toBe('RAFT_STOPPED')
  })

  test('reconfigure logs the changed options', async () => {
    const server = await new SingleNodeServer().start()
    server.node.reconfigure(presets.wan)
    expect(server.logged('Options changed')[0]?.fields).toEqual({ node: 'a', ...presets.wan })
    await server.node.stop()
  })
})

describe('changing limits', () => {
  test('a new limits.uncommittedBytes applies from the next call', async () => {
    const { node, clock, logStore } = await running()
    logStore.isHeld = true
    const first = node.propose(new Uint8Array(60))
    await clock.run(5)
    node.reconfigure({ limits: { commandBytes: 60, uncommittedBytes: 100 } })
    expect(await errorOf(node.propose(new Uint8Array(41)))).toMatchObject({ code: 'RAFT_OVERLOADED', retryable: true })
    const second = node.propose(new Uint8Array(40))
    let isWritable = false
    void node.writable().then(() => void (isWritable = true))
    await clock.run(5)
    expect(isWritable).toBe(false)
    // Raising the limit is enough to resolve a pending writable().
    node.reconfigure({ limits: { uncommittedBytes: 1_000 } })
    await clock.run(5)
    expect(isWritable).toBe(true)
    logStore.isHeld = false
    logStore.release()
    await clock.run(20)
    await Promise.all([first, second])
    await node.stop()
  })

  test('lowering limits below current usage rejects new proposals and loses no pending ones', async () => {
    const { node, clock, logStore } = await running()
    logStore.isHeld = true
    const first = node.propose(new Uint8Array(500))
    await clock.run(5)
    node.reconfigure({ limits: { commandBytes: 10, uncommittedBytes: 10 } })
    expect(await errorOf(node.propose(bytes(1)))).toMatchObject({ code: 'RAFT_OVERLOADED' })
    logStore.isHeld = false
    logStore.release()
    await clock.run(20)
    await first
    const next = node.propose(bytes(1))
    await clock.run(20)
    await next
    await node.stop()
  })

  test('a new limits.appendEntries caps the next AppendEntries message', async () => {
    const cluster = await new TestCluster().start()
    const { leader } = cluster
    leader.reconfigure({ limits: { appendEntries: 2 } })
    await cluster.clock.run(5)
    cluster.network.sent.length = 0
    await cluster.settled(leader.proposeMany(Array.from({ length: 7 }, (_, at) => bytes(at))))
    const sizes = cluster.network.sent.flatMap(({ message }) =>
      message.type === 'appendEntries' ? [message.entries.length] : [],
    )
    expect(Math.max(...sizes)).toBe(2)
    await Promise.all(cluster.ids.map((id) => cluster.node(id).stop({ transferMs: 0 })))
  })
})

describe('raising size limits', () => {
  /** Starts two voters, of which the second accepts messages only up to `maxMessageBytes`. */
  async function pair(maxMessageBytes: number) {
    const network = new MemoryNetwork()
    const bootstrap = ['a', 'b'].map((id) => ({ id, address: id }))
    const nodes = ['a', 'b'].map((id) => {
      const transport = network.transport(id)
      const small = { limits: { commandBytes: 1_000, appendBytes: 1_000, snapshotChunkBytes: 1_000 } }
      return new RaftNode<Uint8Array>({
        id,
        bootstrap,
        ...presets.lan,
        ...small,
        stateMachine: { apply: () => null, async *snapshot() {}, async restore() {} },
        logStore: new TestLogStore(),
        snapshotStore: new MemorySnapshotStore(),
        transport: id === 'a' ? transport : withMaximum(transport, maxMessageBytes),
      })
    })
    for (const node of nodes) await node.start()
    await Promise.all(nodes.map((node) => node.ready()))
    return nodes
  }

  function withMaximum(transport: RaftNodeOptions['transport'], maxMessageBytes: number): RaftNodeOptions['transport'] {
    return {
      maxMessageBytes,
      start: (local) => transport.start(local),
      send: (to, message) => transport.send(to, message),
      stop: () => transport.stop(),
    }
  }

  test('reconfigure rejects a size limit that a connected member cannot receive, with both sizes in the error', {
    tags: 'slow',
  }, async () => {
    const nodes = await pair(2_128)
    const [node] = nodes
    if (node === undefined) throw new Error('there is one')
    node.reconfigure({ limits: { commandBytes: 2_000, snapshotChunkBytes: 2_000 } })
    for (const name of ['commandBytes', 'snapshotChunkBytes'] as const) {
      const error = refusalOf(() => node.reconfigure({ limits: { [name]: 2_001 } }))
      expect(error.code).toBe('RAFT_INVALID_OPTION')
      expect(error.message).toMatch(
        new RegExp(`limits.${name} of 2001 needs messages of 2129 bytes, and 'b', .* at most 2128`),
      )
    }
    await nodes[1]?.stop()
    await node.waitFor((status) => status.peers.every(({ lastContactMs }) => (lastContactMs ?? 999) > 100))
    node.reconfigure({ limits: { commandBytes: 2_001 } })
    await node.stop({ transferMs: 0 })
  })
})

describe('changing the snapshot policy', () => {
  test('a new snapshot policy triggers a snapshot immediately if one is now due', async () => {
    const server = await new SingleNodeServer().start()
    await server.propose(1, 2, 3)
    expect(server.logged('Snapshot created')).toHaveLength(0)
    server.node.reconfigure({ snapshot: { everyEntries: 3 } })
    await server.clock.run(10)
    expect(server.logged('Snapshot created')).toHaveLength(1)
    expect(server.node.status().firstIndex).toBe(1)
    // everyEntries is kept and triggers the next snapshot, which leaves no trailing entries.
    server.node.reconfigure({ snapshot: { trailingEntries: 0 } })
    await server.propose(4, 5, 6)
    await server.clock.run(1_000)
    expect(server.logged('Snapshot created')).toHaveLength(2)
    expect(server.node.status().firstIndex).toBe(server.node.status().snapshotIndex + 1)
    await server.node.stop()
  })

  test('changing snapshot.everyMs cancels the old interval and starts a new one', async () => {
    const server = await new SingleNodeServer({ snapshot: { everyMs: 100_000 } }).start()
    await server.propose(1)
    server.node.reconfigure({ snapshot: { everyMs: 1_000 } })
    await server.clock.run(1_300)
    expect(server.logged('Snapshot created')).toHaveLength(1)
    server.node.reconfigure({ snapshot: { everyMs: Number.POSITIVE_INFINITY } })
    await server.propose(2)
    await server.clock.run(10_000)
    expect(server.logged('Snapshot created')).toHaveLength(1)
    await server.node.stop()
  })

  test('setting snapshot.everyMs to the same value does not restart the interval', async () => {
    const server = await new SingleNodeServer({ snapshot: { everyMs: 1_000 } }).start()
    await server.propose(1)
    for (let round = 0; round < 13; round++) {
      await server.clock.run(100)
      server.node.reconfigure({ snapshot: { everyEntries: 1_000, everyMs: 1_000 } })
    }
    expect(server.logged('Snapshot created')).toHaveLength(1)
    await server.node.stop()
  })
})

describe('changing timings', () => {
  test('a new heartbeatIntervalMs applies from the next heartbeat and causes no election', {
    tags: 'slow',
  }, async () => {
    const cluster = await new TestCluster({ options: presets.wan }).start()
    const { leader } = cluster
    const { currentTerm } = leader.status()
    const heartbeats = async (ms: number) => {
      cluster.network.sent.length = 0
      await cluster.clock.run(ms)
      return cluster.network.sent.filter(({ message }) => message.type === 'heartbeat').length / 2
    }
    for (const id of cluster.ids) cluster.node(id).reconfigure({ heartbeatIntervalMs: 50 })
    await cluster.clock.run(50)
    expect(await heartbeats(1_000)).toBe(20)
    for (const id of cluster.ids) cluster.node(id).reconfigure(presets.lan)
    await cluster.clock.run(2_000)
    for (const id of cluster.ids) cluster.node(id).reconfigure({ electionTimeoutMs: 1_000 })
    for (const id of cluster.ids) cluster.node(id).reconfigure(presets.wan)
    await cluster.clock.run(200)
    expect(await heartbeats(1_000)).toBe(5)
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm })
    expect(leader.status().quorumOk).toBe(true)
    await Promise.all(cluster.ids.map((id) => cluster.node(id).stop({ transferMs: 0 })))
  })

  test('a new electionTimeoutMs determines how soon a failed leader is replaced', async () => {
    const cluster = await new TestCluster({ options: { electionTimeoutMs: 2_000, heartbeatIntervalMs: 50 } }).start()
    const { leader, followers } = cluster
    for (const id of cluster.ids) cluster.node(id).reconfigure(presets.lan)
    await cluster.clock.run(100)
    cluster.network.isolate(leader.id)
    await cluster.runUntil(() => followers.some((node) => node.isLeader), 1_000)
    await cluster.runUntil(() => !leader.isLeader, 1_000)
    await Promise.all(cluster.ids.map((id) => cluster.node(id).stop({ transferMs: 0 })))
  })

  test('stop() uses the reconfigured timeouts', async () => {
    const held = await running({ electionTimeoutMs: 30_000 })
    held.node.reconfigure(presets.lan)
    held.logStore.isHeld = true
    const proposed = errorOf(held.node.propose(bytes(1)))
    await held.clock.run(5)
    let isStopped = false
    void held.node.stop().then(() => void (isStopped = true))
    await held.clock.run(2_000)
    expect(isStopped).toBe(true)
    held.logStore.isHeld = false
    held.logStore.release()
    await held.clock.run(10)
    await proposed
  })
})

describe('changing learnerBatchMs', () => {
  test('a reconfigured learnerBatchMs takes effect at the next write, and survives other reconfigurations', async () => {
    const cluster = await new TestCluster({ options: { learnerBatchMs: 0 } }).start()
    const { leader, clock } = cluster
    const learner = cluster.followers[0]!
    await cluster.settled(leader.demote(learner.id))
    /** Makes two writes 5 ms apart, waits another 5 ms, and returns how many of them the learner lacks. */
    const lag = async (): Promise<number> => {
      await clock.run(100)
      for (const value of [1, 2]) await Promise.all([leader.propose(bytes(value)), clock.run(5)])
      return leader.status().lastIndex - learner.status().lastIndex
    }
    expect(await lag()).toBe(0)
    leader.reconfigure({ learnerBatchMs: 20 })
    expect(await lag()).toBe(1)
    leader.reconfigure({ limits: { appendEntries: 100 }, learnerBatchMs: undefined })
    expect(await lag()).toBe(1)
    leader.reconfigure({ learnerBatchMs: 0 })
    expect(await lag()).toBe(0)
    await cluster.stop()
  })
})
