// Calls in flight when stop() is called: on every kind of node each one completes, or fails with the reason if it can't
// complete in time. A node without such calls stops without delay.
import { afterEach, describe, expect, test } from 'vitest'
import { collect } from './backup-helpers.js'
import { bytes, errorOf, TestCluster, type TestNode } from '../../support/test-cluster.js'

const WRITES = 200

let cluster: TestCluster
afterEach(() => cluster.stop())

async function begin(ids?: readonly string[]): Promise<TestCluster> {
  cluster = new TestCluster(ids === undefined ? {} : { ids })
  return cluster.start()
}

/** Each kind of node that can be stopped, in a running cluster. */
const KINDS: Readonly<Record<string, () => Promise<TestNode>>> = {
  'a leader': async () => (await begin()).leader,
  'a follower': async () => (await begin()).followers[0]!,
  'a learner': async () => {
    const { leader, followers } = await begin()
    const [learner] = followers
    await cluster.settled(leader.demote(learner!.id))
    await cluster.runUntil(() => learner!.status().ready)
    return learner!
  },
  'a single voter': async () => (await begin(['a'])).leader,
}

const anyNode = (): TestNode => [...cluster.nodes.values()].find((node) => node.status().role !== 'stopped')!

/** Counts the promises by outcome. */
async function endsOf(calls: readonly Promise<unknown>[]): Promise<Readonly<Record<string, number>>> {
  const ends: Record<string, number> = {}
  for (const settled of await cluster.settled(Promise.allSettled(calls))) {
    const { code, outcome } = settled.status === 'rejected' ? settled.reason : { code: 'answered', outcome: '' }
    const end = `${code} ${outcome}`.trim()
    ends[end] = (ends[end] ?? 0) + 1
  }
  return ends
}

describe.each(Object.keys(KINDS))('stopping %s', (kind) => {
  test(`stop() completes ${WRITES} in-flight writes, including those proposed just before it`, async () => {
    const node = await KINDS[kind]!()
    const early = Array.from({ length: WRITES / 2 }, () => node.propose(bytes(1)))
    await cluster.clock.run(1)
    const late = Array.from({ length: WRITES / 2 }, () => node.propose(bytes(1)))
    const stopped = node.stop()
    expect(await endsOf([...early, ...late])).toEqual({ answered: WRITES })
    await cluster.settled(stopped)
    expect(cluster.machine(node.id).total).toBe(WRITES)
  })

  test('stop() completes in-flight reads, session commands and membership changes', async () => {
    const node = await KINDS[kind]!()
    const session = await cluster.settled(node.openSession())
    // More commands than fit in one session proposal.
    const commands = Array.from({ length: 600 }, () => session.propose(bytes(1)))
    const read = node.read(() => cluster.machine(node.id).total)
    const changed = node.updateMember(node.id, { metadata: { zone: 'z' } })
    const stopped = node.stop()
    expect(await endsOf([...commands, read, changed])).toEqual({ answered: 602 })
    await cluster.settled(stopped)
  })

  test('stop() completes a backup and a snapshot that were already requested', async () => {
    const node = await KINDS[kind]!()
    await cluster.settled(node.propose(bytes(1)))
    const backup = collect(node.backup())
    const snapshot = node.takeSnapshot()
    const stopped = node.stop()
    expect(await endsOf([backup, snapshot])).toEqual({ answered: 2 })
    await cluster.settled(stopped)
  })

  test('stop() rejects later calls, so a loop of sequential proposals terminates', async () => {
    const node = await KINDS[kind]!()
    const session = await cluster.settled(node.openSession())
    let answered = 0
    let stopped: Promise<void> | undefined
    const produce = async (propose: () => Promise<unknown>): Promise<never> => {
      for (;;) {
        await propose()
        answered += 1
        if (answered === 10) stopped = node.stop()
      }
    }
    const producers = [() => node.propose(bytes(1)), () => session.propose(bytes(1))].map((propose) =>
      errorOf(produce(propose)),
    )
    const errors = await cluster.settled(Promise.all(producers))
    expect(errors).toMatchObject([1, 2].map(() => ({ code: 'RAFT_STOPPED', outcome: 'rejected' })))
    expect(errors[0]!.message).toContain('is stopping')
    // The other producer had one call in flight.
    expect(answered).toBe(11)
    await cluster.settled(stopped!)
  })

  test('stop() with transferMs 0 rejects pending calls immediately', async () => {
    const node = await KINDS[kind]!()
    const calls = Array.from({ length: WRITES }, () => errorOf(node.propose(bytes(1))))
    const since = cluster.clock.now()
    await node.stop({ transferMs: 0 })
    expect(cluster.clock.now()).toBe(since)
    const errors = await Promise.all(calls)
    expect(errors.every(({ code, outcome }) => code === 'RAFT_STOPPED' && outcome === 'rejected')).toBe(true)
  })

  test('calling stop() again with a zero timeout does not abort the proposal that the first, graceful stop() is waiting for', async () => {
    const node = await KINDS[kind]!()
    const call = node.propose(bytes(1))
    const stops = [node.stop(), node.stop({ transferMs: 0 })]
    expect(await cluster.settled(call)).toMatchObject({ result: 1 })
    await cluster.settled(Promise.all(stops))
  })
})

describe('stop()', () => {
  test.each(['a follower', 'a learner', 'a single voter'])(
    'stop() returns immediately on %s that has no pending calls',
    async (kind) => {
      const node = await KINDS[kind]!()
      // A waitFor that may never resolve must not delay the stop.
      const waiting = errorOf(node.waitFor(() => false))
      const since = cluster.clock.now()
      await node.stop()
      expect(cluster.clock.now()).toBe(since)
      expect(await waiting).toMatchObject({ code: 'RAFT_STOPPED' })
    },
  )

  test('a stopping node completes calls that wait for a leader as soon as one is elected', async () => {
    const { leader, followers, network } = await begin()
    const [node] = followers
    await leader.stop({ transferMs: 0 })
    await cluster.runUntil(() => node!.leader === null)
    const calls = Array.from({ length: WRITES }, () => node!.propose(bytes(1)))
    network.heal()
    const stopped = node!.stop({ transferMs: 2_000 })
    expect(await endsOf(calls)).toEqual({ answered: WRITES })
    await cluster.settled(stopped)
    expect(anyNode().isLeader).toBe(true)
  })

  test("a proposal still waiting for a leader when stop()'s grace period (transferMs) ends fails as 'rejected', and the error says that no leader is known", async () => {
    const { leader, followers } = await begin()
    const [node, other] = followers
    await Promise.all([leader, other!].map((each) => each.stop({ transferMs: 0 })))
    await cluster.runUntil(() => node!.leader === null)
    const since = cluster.clock.now()
    const failed = errorOf(node!.propose(bytes(1)))
    await cluster.settled(node!.stop({ transferMs: 120 }))
    expect(cluster.clock.now() - since).toBeLessThanOrEqual(130)
    const error = await failed
    expect(error).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'rejected' })
    expect(error.message).toContain('No leader is known: ')
  })

  test('a stopping leader that is deposed learns the outcome of its pending calls from the next leader', async () => {
    const { leader, network } = await begin()
    network.isolate(leader.id)
    const calls = Array.from({ length: WRITES }, () => leader.propose(bytes(1)))
    const stopped = leader.stop({ transferMs: 5_000 })
    await cluster.runUntil(() => [...cluster.nodes.values()].some((node) => node.isLeader))
    network.heal()
    const ends = await endsOf(calls)
    // The entries were overwritten, which is also a definite outcome.
    expect(ends).toEqual({ 'RAFT_LEADERSHIP_LOST rejected': WRITES })
    await cluster.settled(stopped)
  })

  test('stopping all nodes concurrently completes the pending calls of every node', async () => {
    const { nodes } = await begin()
    const calls = [...nodes.values()].flatMap((node) => Array.from({ length: WRITES }, () => node.propose(bytes(1))))
    await cluster.clock.run(0)
    const stopped = Promise.all([...nodes.values()].map((node) => node.stop()))
    expect(await endsOf(calls)).toEqual({ answered: 3 * WRITES })
    await cluster.settled(stopped)
  })

  test('a stopping node starts no leadership task when leadership is transferred to it', async () => {
    const { leader, followers, network } = await begin()
    const [node] = followers
    const terms: number[] = []
    node!.onLeadership(({ term }) => void terms.push(term))
    let goOn = (): void => undefined
    cluster.machine(node!.id).onApply = () => new Promise<void>((resolve) => (goOn = resolve))
    const call = node!.propose(bytes(1))
    await cluster.clock.run(10)
    const stopped = node!.stop({ transferMs: 3_000 })
    await cluster.settled(leader.transferLeadership(node!.id))
    await cluster.clock.run(10)
    expect(network.sent.some(({ from, message }) => from === node!.id && message.type === 'appendEntries')).toBe(true)
    goOn()
    expect(await cluster.settled(call)).toMatchObject({ result: 1 })
    await cluster.settled(stopped)
    expect(terms).toEqual([])
    expect(cluster.leader.id).not.toBe(node!.id)
  })
})
