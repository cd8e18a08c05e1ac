// Tests an overload of small commands with the default limits, whose queue never fills: timeouts are its only sign.
// @module-tag slow
import type { CallOptions, Message, RaftError, RaftNode } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { Cluster, slowBank } from '../digests/bank-cluster.js'

/** The cluster applies ten commands a second. */
const APPLY_MS = 100

type Client = Pick<RaftNode<number>, 'propose'>

/** Starts a cluster that 'a' leads. The members in `previous` speak the previous release's protocol. */
async function begin(
  { applyMs = APPLY_MS, applyMsOfB = applyMs, previous = [] as string[] } = {} as Record<string, any>,
): Promise<Cluster> {
  const cluster = new Cluster()
  return cluster.startAll((id) => ({
    stateMachine: slowBank(cluster.clock, id === 'b' ? applyMsOfB : applyMs),
    isPreviousRelease: previous.includes(id),
  }))
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: RaftError) => error.code,
  )

/** Calls every `everyMs`, and counts the outcomes that arrive meanwhile. */
async function offer({ clock }: Cluster, call: () => Promise<unknown>, forMs: number, everyMs = APPLY_MS / 2) {
  const counts: Record<string, number> = {}
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += everyMs) {
    void outcomeOf(call()).then((outcome) => (counts[outcome] = (counts[outcome] ?? 0) + 1))
    await clock.run(everyMs)
  }
  return { ...counts }
}

/** Makes `count` calls at twice the cluster's speed, and returns their distinct outcomes. */
async function burst(cluster: Cluster, client: Client, count: number, options?: CallOptions): Promise<Set<string>> {
  const outcomes: Promise<string>[] = []
  for (let call = 0; call < count; call++) {
    outcomes.push(outcomeOf(client.propose(1, options)))
    await cluster.clock.run(APPLY_MS / 2)
  }
  return new Set(await cluster.settled(Promise.all(outcomes)))
}

async function sessionsOn(cluster: Cluster, id: string, count: number): Promise<Client> {
  const open = () => cluster.nodes[id]!.openSession({ forgetAbandonedCalls: true, timeoutMs: 60_000 })
  const sessions = await cluster.settled(Promise.all(Array.from({ length: count }, open)))
  let calls = 0
  return { propose: (command, options) => sessions[calls++ % count]!.propose(command, options) }
}

describe('a cluster that is offered twice what it can apply', () => {
  test.each([
    ['a', 0, undefined],
    ['b', 0, undefined],
    ['a', 0, 2_000],
    ['b', 0, 2_000],
    ['a', 0, 8_000],
    ['b', 0, 8_000],
    ['a', 1, undefined],
    ['b', 1, undefined],
    ['a', 200, undefined],
    ['b', 200, undefined],
  ])(
    'the cluster keeps its full speed for callers on %s, with %d sessions and the timeout %s',
    async (id, sessions, timeoutMs) => {
      const cluster = await begin()
      const client = sessions === 0 ? cluster.nodes[id]! : await sessionsOn(cluster, id, sessions)
      const call = () => client.propose(1, { timeoutMs })
      await offer(cluster, call, 40_000)
      const counts = await offer(cluster, call, 20_000)
      // It applies 200 commands in that time, and the calls of the last seconds are still pending.
      expect(counts['ok']).toBeGreaterThanOrEqual(120)
      expect(counts['RAFT_OVERLOADED']).toBeGreaterThan(0)
    },
  )

  test.each([105, 200])(
    'the cluster keeps acknowledging calls on a follower that takes %d ms for each',
    async (applyMsOfB) => {
      const cluster = await begin({ applyMsOfB })
      const call = () => cluster.nodes['b']!.propose(1)
      await offer(cluster, call, 60_000)
      expect((await offer(cluster, call, 20_000))['ok']).toBeGreaterThanOrEqual(0.6 * (20_000 / applyMsOfB))
    },
  )

  test('a slower follower keeps acknowledging calls that share the load with those on the leader', async () => {
    const cluster = await begin({ applyMsOfB: 150 })
    const { a, b } = cluster.nodes
    const call = () => (void outcomeOf(a!.propose(1)), b!.propose(1))
    await offer(cluster, call, 60_000, 250)
    // Of the 200 commands that it applies in that time, 120 are the leader's.
    expect((await offer(cluster, call, 30_000, 250))['ok']).toBeGreaterThanOrEqual(50)
  })

  test('the cluster keeps acknowledging commands that take a second each', async () => {
    const cluster = await begin({ applyMs: 1_000 })
    const call = () => cluster.nodes['a']!.propose(1)
    await offer(cluster, call, 40_000, 500)
    expect((await offer(cluster, call, 20_000, 500))['ok']).toBeGreaterThanOrEqual(14)
  })

  test.each(['a', 'b'])('still admits a call on %s whose timeout no call has exceeded', async (id) => {
    const cluster = await begin()
    const node = cluster.nodes[id]!
    expect(await offer(cluster, () => node.propose(1), 14_000)).toHaveProperty('RAFT_OVERLOADED')
    expect(await cluster.settled(outcomeOf(node.propose(1, { timeoutMs: 14_000 })))).toBe('ok')
  })

  test('admits a whole burst again once the load has fallen', async () => {
    const cluster = await begin()
    const node = cluster.nodes['b']!
    await offer(cluster, () => node.propose(1), 30_000)
    await cluster.clock.run(8_000)
    expect(await burst(cluster, node, 94)).toEqual(new Set(['ok']))
  })

  test.each([
    ['a', 4_500],
    ['a', 4_900],
    ['a', 6_100],
    ['b', 4_900],
    ['b', 6_100],
  ])('admits whole bursts again that keep coming on %s every %d ms', async (id, everyMs) => {
    const cluster = await begin()
    const node = cluster.nodes[id]!
    await offer(cluster, () => node.propose(1), 12_000)
    const call = () => Promise.all(Array.from({ length: 40 }, () => node.propose(1)))
    await offer(cluster, call, 20_000, everyMs)
    expect(Object.keys(await offer(cluster, call, 60_000, everyMs))).toEqual(['ok'])
  })
})

describe.each(['a', 'b'])('calls on %s that finish within their timeouts', (id) => {
  test.each([
    [96, undefined],
    [390, 20_000],
    [390, Number.POSITIVE_INFINITY],
  ])('the calls are all admitted, in a burst of %d with the timeout %s', async (count, timeoutMs) => {
    const cluster = await begin()
    expect(await burst(cluster, cluster.nodes[id]!, count, { timeoutMs })).toEqual(new Set(['ok']))
  })

  test('the calls are all admitted while calls with a shorter timeout fail beside them', async () => {
    const cluster = await begin()
    const node = cluster.nodes[id]!
    const outcomes: Promise<string>[] = []
    const call = () => {
      outcomes.push(outcomeOf(node.propose(1, { timeoutMs: 20_000 })))
      return node.propose(1, { timeoutMs: 1_000 })
    }
    expect(await offer(cluster, call, 18_000, APPLY_MS)).toHaveProperty('RAFT_TIMEOUT')
    expect(new Set(await cluster.settled(Promise.all(outcomes)))).toEqual(new Set(['ok']))
  })

  test.each([6_500, 7_000, 7_500])(
    'the calls are all admitted after a pause of %d ms, in which others timed out',
    async (pauseMs) => {
      const cluster = await begin()
      const node = cluster.nodes[id]!
      cluster.rewrite = (message) => (message.type === 'appendEntries' ? null : message)
      expect(await offer(cluster, () => node.propose(1), pauseMs, 500)).toHaveProperty('RAFT_TIMEOUT')
      cluster.rewrite = (message) => message
      expect(await burst(cluster, node, 50)).toEqual(new Set(['ok']))
    },
  )
})

describe("a follower whose calls time out, although its callers don't outrun it", () => {
  test('no call is refused while the follower catches up', async () => {
    const cluster = await begin()
    const { a, b } = cluster.nodes
    cluster.rewrite = (message, to) => (to === 'b' && message.type === 'appendEntries' ? null : message)
    await cluster.settled(a!.proposeMany(Array(150).fill(1), { timeoutMs: 60_000 }))
    cluster.rewrite = (message) => message
    const counts = await offer(cluster, () => b!.propose(1), 30_000, 500)
    expect(Object.keys(counts).sort()).toEqual(['RAFT_TIMEOUT', 'ok'])
  })

  test.each([1, 5])('no call is refused while forwards are lost, at %d ms for each command', async (applyMs) => {
    const cluster = await begin({ applyMs })
    const node = cluster.nodes['b']!
    let forwards = 0
    cluster.rewrite = (message) => (message.type === 'proposeRequest' && forwards++ % 4 === 0 ? null : message)
    const outcomes: Promise<string>[] = []
    for (let step = 0; step < 300; step++) {
      const count = step % 21 === 0 ? 150 : 1
      for (let call = 0; call < count; call++) outcomes.push(outcomeOf(node.propose(1)))
      await cluster.clock.run(100)
    }
    expect(new Set(await cluster.settled(Promise.all(outcomes)))).toEqual(new Set(['RAFT_TIMEOUT', 'ok']))
  })
})

describe('a forwarded call', () => {
  async function forwardOf(previous: string[], call: (node: RaftNode<number>) => Promise<unknown>) {
    const cluster = await begin({ previous })
    const forwards: Message[] = []
    cluster.rewrite = (message) => {
      if (message.type === 'proposeRequest') forwards.push(message)
      return message
    }
    await cluster.settled(call(cluster.nodes['b']!))
    return forwards.at(-1)
  }

  test('carries the longest timeout of its batch', async () => {
    const call = (node: Client) => Promise.all([1_000, 9_000, 2_000].map((timeoutMs) => node.propose(1, { timeoutMs })))
    expect(await forwardOf([], call)).toMatchObject({ timeoutMs: 9_000 })
  })

  test.each([{}, { sequence: 7 }])("carries the timeout of a session's caller, with %o", async (options) => {
    const call = async (node: RaftNode<number>) =>
      (await node.openSession({ id: 'client' })).propose(1, { timeoutMs: 9_000, ...options })
    expect(await forwardOf([], call)).toMatchObject({ timeoutMs: 9_000 })
  })

  test('carries no timeout to a leader of the previous release', async () => {
    const forward = await forwardOf(['a'], (node) => node.propose(1))
    expect(forward).toMatchObject({ type: 'proposeRequest' })
    expect(forward).not.toHaveProperty('timeoutMs')
  })

  test("of the previous release isn't refused by a leader that isn't full", async () => {
    const cluster = await begin()
    cluster.rewrite = (message) => {
      if (message.type !== 'proposeRequest') return message
      const { timeoutMs: _, ...request } = message
      return request
    }
    expect(await offer(cluster, () => cluster.nodes['a']!.propose(1), 14_000)).toHaveProperty('RAFT_OVERLOADED')
    expect(await burst(cluster, cluster.nodes['b']!, 5, { timeoutMs: 30_000 })).toEqual(new Set(['ok']))
  })
})
