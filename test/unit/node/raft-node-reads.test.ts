import { afterEach, describe, expect, test } from 'vitest'
import { bytes, errorOf, TestCluster, type TestClusterOptions } from '../../support/test-cluster.js'

let cluster: TestCluster
const begin = async (options: TestClusterOptions = {}) => {
  cluster = new TestCluster(options)
  return cluster.start()
}
afterEach(() => cluster.stop())

describe('a linearizable read', () => {
  // Parity: H Barrier; O client_api t11
  test('a linearizable read on any node sees every write acknowledged before it began', async () => {
    await begin()
    for (let value = 1; value <= 5; value++) {
      await cluster.settled(cluster.leader.propose(bytes(value)))
      const expected = (value * (value + 1)) / 2
      for (const [id, node] of cluster.nodes) {
        const read = await cluster.settled(node.read(() => cluster.machine(id).total))
        expect(read.value).toBe(expected)
      }
    }
  })

  // Parity: M linearizable: batch of queries executes at once
  test('linearizable reads in the same turn share one heartbeat round or readIndexRequest', async () => {
    await begin()
    await cluster.clock.run(5)
    const { leader } = cluster
    const before = cluster.network.sent.length
    const reads = Promise.all(Array.from({ length: 20 }, () => leader.read(() => 1)))
    await cluster.clock.run(0)
    const rounds = cluster.network.sent.slice(before).filter(({ message }) => message.type === 'heartbeat')
    expect(rounds.length).toBe(2)
    await cluster.settled(reads)
    const [follower] = cluster.followers
    const again = cluster.network.sent.length
    const others = Promise.all(Array.from({ length: 20 }, () => follower!.read(() => 1)))
    await cluster.clock.run(0)
    expect(cluster.network.sent.slice(again).filter(({ message }) => message.type === 'readIndexRequest').length).toBe(
      1,
    )
    await cluster.settled(others)
  })

  test('a leader cut off from its quorum serves no linearizable read (H62)', async () => {
    await begin()
    const old = cluster.leader
    cluster.network.isolate(old.id)
    let ran = false
    const read = old.read(() => void (ran = true), { timeoutMs: 100 })
    expect(await errorOf(cluster.settled(read))).toMatchObject({
      code: 'RAFT_TIMEOUT',
      outcome: 'rejected',
      retryable: true,
    })
    expect(ran).toBe(false)
  })

  // Parity: M linearizable: leader demotes, queries fail
  test('a linearizable read on a deposed leader is retried with the new leader and sees its writes (H65, H121)', async () => {
    await begin()
    const old = cluster.leader
    cluster.network.isolate(old.id)
    const read = old.read(() => cluster.machine(old.id).total, { timeoutMs: 60_000 })
    const others = [...cluster.nodes.values()].filter((node) => node !== old)
    await cluster.runUntil(() => others.some((node) => node.isLeader))
    await cluster.settled(others.find((node) => node.isLeader)!.propose(bytes(7)))
    cluster.network.heal()
    expect((await cluster.settled(read)).value).toBe(7)
  })

  test('a linearizable read that times out without a leader fails with RAFT_NO_LEADER', async () => {
    cluster = new TestCluster()
    await cluster.node('a').start()
    const error = await errorOf(cluster.settled(cluster.node('a').read(() => 1, { timeoutMs: 50 })))
    expect(error).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected', retryable: true })
  })

  test('read() rejects with the error that its query throws, and the node keeps running', async () => {
    await begin()
    const failure = new Error('mine')
    const read = cluster.leader.read(() => {
      throw failure
    })
    expect(await errorOf(cluster.settled(read))).toBe(failure)
    expect(await errorOf(cluster.settled(cluster.leader.read(() => Promise.reject(failure))))).toBe(failure)
    await cluster.settled(cluster.leader.propose(bytes(1)))
  })

  test('an async query blocks the next apply while its promise is pending (H130)', async () => {
    await begin()
    const { leader } = cluster
    const machine = cluster.machine(leader.id)
    let finish = (_total: number): void => undefined
    const seen: number[] = []
    const read = leader.read(async () => {
      seen.push(machine.total)
      await new Promise((resolve) => (finish = resolve))
      seen.push(machine.total)
      return machine.total
    })
    await cluster.runUntil(() => seen.length === 1)
    const proposal = leader.propose(bytes(5))
    await cluster.clock.run(20)
    expect(leader.status().commitIndex).toBeGreaterThan(leader.status().lastApplied)
    finish(0)
    expect((await cluster.settled(read)).value).toBe(0)
    expect(seen).toEqual([0, 0])
    expect((await cluster.settled(proposal)).result).toBe(5)
  })

  test("applying resumes at a read's deadline even if its query never settles", async () => {
    await begin()
    const { leader } = cluster
    const read = leader.read(() => new Promise(() => undefined), { timeoutMs: 50 })
    await cluster.clock.run(5)
    const proposal = leader.propose(bytes(5))
    expect(await errorOf(cluster.settled(read))).toMatchObject({ code: 'RAFT_TIMEOUT' })
    expect((await cluster.settled(proposal)).result).toBe(5)
  })

  test('a query never runs in the middle of an async apply (H130)', async () => {
    await begin()
    const { leader } = cluster
    const machine = cluster.machine(leader.id)
    let finish = (): void => undefined
    machine.onApply = () => new Promise<void>((resolve) => (finish = resolve))
    const proposal = leader.propose(bytes(5))
    await cluster.runUntil(() => machine.calls.length === 1)
    const read = leader.read(() => machine.total, { consistency: 'local' })
    await cluster.clock.run(10)
    finish()
    expect((await cluster.settled(read)).value).toBe(5)
    await cluster.settled(proposal)
  })
})

describe('a local read', () => {
  test("a local read needs no quorum and returns the node's current state with its index", async () => {
    await begin()
    const { index } = await cluster.settled(cluster.leader.propose(bytes(3)))
    cluster.network.isolate(...cluster.ids)
    const { leader } = cluster
    const read = await cluster.settled(leader.read(() => cluster.machine(leader.id).total, { consistency: 'local' }))
    expect(read).toEqual({ value: 3, index })
  })

  // Parity: M timeouts: future index waits
  // Hazard: H70
  test('a local read waits for minIndex, which gives read-your-writes on another node', async () => {
    await begin()
    const [follower] = cluster.followers
    cluster.network.isLost = ({ to }) => to === follower!.id
    const { index } = await cluster.settled(cluster.leader.propose(bytes(3)))
    const read = follower!.read(() => cluster.machine(follower!.id).total, { consistency: 'local', minIndex: index })
    await cluster.clock.run(30)
    cluster.network.heal()
    expect(await cluster.settled(read)).toMatchObject({ value: 3 })
  })

  test('a local read fails with RAFT_STALE when the state is older than maxStalenessMs, on follower and leader (H121)', async () => {
    await begin()
    await cluster.clock.run(200)
    const options = { consistency: 'local', maxStalenessMs: 120 } as const
    const { leader } = cluster
    const [follower] = cluster.followers
    for (const node of [leader, follower!]) await cluster.settled(node.read(() => 1, options))
    cluster.network.isolate(...cluster.ids)
    await cluster.clock.run(140)
    for (const node of [leader, follower!]) {
      expect(await errorOf(cluster.settled(node.read(() => 1, options)))).toMatchObject({
        code: 'RAFT_STALE',
        retryable: true,
      })
    }
  })

  test('a local read with maxStalenessMs succeeds on a leader that has writes in progress', async () => {
    await begin()
    await cluster.clock.run(200)
    const { leader } = cluster
    const options = { consistency: 'local', maxStalenessMs: 1_000 } as const
    for (let round = 0; round < 10; round++) {
      const proposal = leader.propose(bytes(1))
      await cluster.clock.run(round % 4)
      await cluster.settled(leader.read(() => 1, options))
      await cluster.settled(proposal)
    }
  })

  test('a local read with maxStalenessMs on a leader is not rejected because more entries commit while it waits', async () => {
    await begin()
    await cluster.clock.run(200)
    const { leader } = cluster
    const machine = cluster.machine(leader.id)
    let release: (() => void)[] = []
    const value = () =>
      new Promise<void>((resolve) => {
        release.push(() => resolve())
      })
    Object.defineProperty(machine, 'apply', { value })
    const { lastApplied: index } = leader.status()
    const first = leader.propose(bytes(1))
    await cluster.clock.run(5)
    const read = leader.read(() => machine.total, { consistency: 'local', maxStalenessMs: 1_000 })
    const second = leader.propose(bytes(2))
    await cluster.clock.run(5)
    expect(release).toHaveLength(1)
    const [one] = release
    release = []
    one!()
    expect(await cluster.settled(read)).toMatchObject({ value: 0, index: index + 1 })
    for (const next of release) next()
    await cluster.settled(Promise.all([first, second]))
  })

  test('read() rejects invalid options with RAFT_INVALID_OPTION', async () => {
    await begin()
    for (const options of [
      { consistency: 'stale' },
      { consistency: 'lease', maxStalenessMs: 5 },
      { minIndex: -1 },
      { minIndex: 1.5 },
      { maxStalenessMs: 5 },
      { timeoutMs: Number.NaN },
      { timeout: 5 },
    ]) {
      expect(await errorOf(cluster.leader.read(() => 1, options as never))).toMatchObject({
        code: 'RAFT_INVALID_OPTION',
      })
    }
  })
})

describe('ready', () => {
  test('ready() waits until the committed entries are applied locally', async () => {
    await begin()
    const [follower] = cluster.followers
    const other = cluster.followers[1]!
    await cluster.settled(cluster.leader.propose(bytes(5)))
    await follower!.stop()
    await cluster.settled(cluster.leader.proposeMany([bytes(1), bytes(2)]))
    const { commitIndex } = cluster.leader.status()
    const again = cluster.make(follower!.id)
    await again.start()
    expect(again.status()).toMatchObject({ ready: false })
    await cluster.settled(again.ready())
    expect(again.status().lastApplied).toBeGreaterThanOrEqual(commitIndex)
    expect(other.status().ready).toBe(true)
  })

  test('ready() times out with an error that explains what the node is waiting for', async () => {
    cluster = new TestCluster()
    await cluster.node('a').start()
    const error = await errorOf(cluster.settled(cluster.node('a').ready({ timeoutMs: 1_000 })))
    expect(error).toMatchObject({ code: 'RAFT_TIMEOUT' })
    expect(error.message).toContain('1 of 3 voters')
  })

  test('status().ready becomes false when the leader is lost', async () => {
    await begin()
    cluster.network.isolate(...cluster.ids)
    const { leader } = cluster
    expect(leader.status().ready).toBe(true)
    await cluster.clock.run(1_000)
    expect(leader.status().ready).toBe(false)
    expect(leader.status().explanation).toContain('No leader is known')
  })
})

describe('waitFor', () => {
  test("node.waitFor() re-evaluates its predicate as the node's status changes, and resolves with the first status that matches", async () => {
    await begin()
    const [follower] = cluster.followers
    const target = cluster.leader.status().lastApplied + 3
    const waiting = follower!.waitFor((status) => status.lastApplied >= target)
    await cluster.settled(cluster.leader.proposeMany([bytes(1), bytes(1), bytes(1)]))
    expect((await cluster.settled(waiting)).lastApplied).toBe(target)
  })

  test('waitFor rejects with the error that its predicate throws', async () => {
    await begin()
    const failure = new Error('mine')
    const waiting = cluster.leader.waitFor(() => {
      throw failure
    })
    expect(await errorOf(waiting)).toBe(failure)
  })
})
