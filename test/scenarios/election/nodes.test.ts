// Elections as the application sees them, with full nodes on a test clock: events on leader changes, how soon a leader
// without followers steps down, delayed votes, and a single-node cluster.
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, type Sent, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

const ELECTION_TIMEOUT_MS = 150
const HEARTBEAT_INTERVAL_MS = 50

describe('a leader that lost its only follower', () => {
  // Parity: H LeaderLeaseExpire
  test('a leader that loses its only follower steps down after an election timeout, and both nodes report no leader', async () => {
    cluster = await new TestCluster({ ids: ['a', 'b'] }).start()
    const { leader, network, clock } = cluster
    const [follower] = cluster.followers
    const told: (string | null)[] = []
    leader.on('leader', (now) => void told.push(now?.id ?? null))
    network.isolate(follower?.id ?? '')
    const since = clock.now()
    await cluster.runUntil(() => !leader.isLeader)
    // The quorum is checked once per heartbeat interval, and messages in flight take one more millisecond.
    expect(clock.now() - since).toBeLessThanOrEqual(ELECTION_TIMEOUT_MS + HEARTBEAT_INTERVAL_MS + 1)
    expect(told).toEqual([null])
    await clock.run(1_000)
    for (const node of [leader, follower]) {
      expect(node?.isLeader).toBe(false)
      expect(node?.status()).toMatchObject({ leader: null, quorumOk: false, ready: false })
    }
    // Without a quorum, no node sends heartbeats.
    const late = network.sent.filter(({ from, message }) => from === leader.id && message.type === 'heartbeat')
    network.sent.length = 0
    await clock.run(1_000)
    expect(late.length).toBeGreaterThan(0)
    expect(network.sent.filter(({ message }) => message.type === 'heartbeat')).toEqual([])
  })
})

describe('leadership change events', () => {
  // Parity: H NotifyCh
  test('every node emits leader events in term order, and the latest event matches status()', {
    tags: 'slow',
  }, async () => {
    cluster = new TestCluster()
    const { nodes, network, clock, ids } = cluster
    const leaders = new Map<number, string>()
    const told = new Map(ids.map((id) => [id, [] as { id: string | null; term: number }[]]))
    const roles = new Map(ids.map((id) => [id, [] as string[]]))
    for (const [id, node] of nodes) {
      node.on('leader', (leader, term) => void told.get(id)?.push({ id: leader?.id ?? null, term }))
      node.on('role', ({ role, previous, term }) => {
        expect(previous, id).toBe(roles.get(id)?.at(-1) ?? 'follower')
        roles.get(id)?.push(role)
        if (role === 'leader') leaders.set(term, id)
      })
    }
    await cluster.start()
    for (let change = 0; change < 6; change++) {
      network.isolate(cluster.leader.id)
      await clock.run(1_000)
      network.heal()
      await clock.run(500)
    }
    expect(leaders.size).toBeGreaterThan(6)
    for (const [id, node] of nodes) {
      const heard = told.get(id) ?? []
      expect(heard.map(({ term }) => term)).toEqual(heard.map(({ term }) => term).toSorted((a, b) => a - b))
      for (const { id: leader, term } of heard) if (leader !== null) expect(leader).toBe(leaders.get(term))
      expect(heard.at(-1)).toEqual({ id: node.status().leader?.id, term: node.status().currentTerm })
      // No duplicates: each event differs from the previous one.
      heard.forEach((event, at) => expect(event).not.toEqual(heard[at - 1]))
      expect(roles.get(id)?.at(-1)).toBe(node.status().role)
    }
    for (const [term, id] of leaders) expect(told.get(id)).toContainEqual({ id, term })
  })
})

describe('delayed vote messages', () => {
  const isVote = ({ message: { type } }: Sent): boolean => type === 'requestVote' || type === 'preVote'
  const isAnswer = ({ message: { type } }: Sent): boolean => type.endsWith('VoteResponse')
  const rows: readonly { readonly what: string; readonly isSlow: (sent: Sent) => boolean }[] = [
    { what: 'requests to two of five nodes', isSlow: (sent) => isVote(sent) && ['a', 'b'].includes(sent.to) },
    { what: 'requests from two of five nodes', isSlow: (sent) => isVote(sent) && ['a', 'b'].includes(sent.from) },
    {
      what: 'responses from three of five nodes',
      isSlow: (sent) => isAnswer(sent) && ['b', 'd', 'e'].includes(sent.from),
    },
  ]

  // Parity: H SlowSendVote; H SlowRecvVote
  test.each(rows)(
    'the cluster elects leaders and loses no write across repeated failovers, despite delayed vote $what',
    { tags: 'slow' },
    async ({ isSlow }) => {
      cluster = new TestCluster({ ids: ['a', 'b', 'c', 'd', 'e'] })
      const { network, clock, ids } = cluster
      let lost: string | null = null
      network.isLost = (sent) => {
        if (sent.from === lost || sent.to === lost) return true
        if (!isSlow(sent)) return false
        // Delay by about two timeouts at most, so the message can arrive after the node's next request, or in a later
        // term.
        const delayMs = ELECTION_TIMEOUT_MS / 3 + ((network.sent.length * 37) % (2 * ELECTION_TIMEOUT_MS))
        clock.schedule(clock.now() + delayMs, () => {
          if (sent.from !== lost && sent.to !== lost) network.inject(sent.from, sent.to, sent.message)
        })
        return true
      }
      for (const node of cluster.nodes.values()) await node.start()
      let total = 0
      for (let round = 0; round < 4; round++) {
        await cluster.runUntil(
          () => [...(cluster?.nodes.values() ?? [])].some((node) => node.isLeader && node.id !== lost),
          20_000,
        )
        const writer = [...cluster.nodes.values()].find((node) => node.isLeader && node.id !== lost)
        for (let at = 1; at <= 25; at++) {
          const write = writer?.propose(bytes(1)) as Promise<unknown>
          await cluster.settled(write)
          total += 1
        }
        lost = round < 3 ? (writer?.id ?? null) : null
        await clock.run(500)
      }
      await cluster.runUntil(() => ids.every((id) => cluster?.machine(id).total === total), 20_000)
      const orders = ids.map((id) =>
        cluster
          ?.machine(id)
          .calls.map(({ index, term }) => `${index}/${term}`)
          .join(' '),
      )
      expect(new Set(orders).size).toBe(1)
    },
  )
})

describe('a single-node cluster', () => {
  // Parity: M Singleton multiple log entries are committed; M Singleton linearizable query
  // Parity: M Singleton leader lease query; M Singleton eventually consistent query
  test('a single node applies concurrent and sequential proposals in order, and serves reads at every consistency level', async () => {
    cluster = await new TestCluster({ ids: ['a'] }).start()
    const { leader, clock } = cluster
    const together = Array.from({ length: 50 }, () => leader.propose(bytes(1)))
    const results = await cluster.settled(Promise.all(together))
    expect(results.map(({ result }) => result)).toEqual(Array.from({ length: 50 }, (_, at) => at + 1))
    for (let at = 51; at <= 60; at++) {
      expect((await cluster.settled(leader.propose(bytes(1)))).result).toBe(at)
    }
    const machine = cluster.machine('a')
    for (const consistency of ['linearizable', 'lease', 'local'] as const) {
      const read = leader.read(() => machine.total, { consistency })
      expect(await cluster.settled(read)).toMatchObject({ value: 60 })
    }
    await clock.run(5_000)
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm: 1 })
  })
})
