// A member whose address has changed reports it, and the leader updates the configuration after verifying it.
import { afterEach, describe, expect, it } from 'vitest'
import type { Transport } from 'helios-raft'
import { type Sent, TestCluster, type TestNode } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(() => cluster.stop())

const addressOf = (node: TestNode, id: string): string | undefined =>
  node.status().configuration.members.find((member) => member.id === id)?.address

/**
 * Starts three nodes, with 'b' configured at the new address b:2. `places` lists the addresses at which 'b' responds.
 */
async function start(places: string[]): Promise<{ leader: TestNode; asked: string[] }> {
  const asked: string[] = []
  const answersAt = async (id: string, address: string): Promise<boolean> => {
    asked.push(`${id} ${address}`)
    return places.includes('silence') ? new Promise(() => undefined) : places.includes(address)
  }
  cluster = new TestCluster({ perNode: { b: { addresses: { b: 'b:2' } } }, transport: { answersAt } })
  await cluster.start()
  if (cluster.leader.id === 'b') {
    await cluster.settled(cluster.leader.transferLeadership())
    await cluster.runUntil(() => cluster.leader !== undefined)
  }
  return { leader: cluster.leader, asked }
}

describe('a member whose address has changed', () => {
  it('a member that starts at a new address logs both that address and the one in the configuration', async () => {
    const lines: string[] = []
    const ignore = () => undefined
    const logger = {
      debug: ignore,
      info: (_: object, line: string) => void lines.push(line),
      warn: ignore,
      error: ignore,
    }
    cluster = new TestCluster({ perNode: { b: { addresses: { b: 'b:2' }, logger } } })
    await cluster.start()
    expect(lines).toContain('Node b started on b:2, and the members know it at b:1')
  })

  it("the leader updates a member's address once it responds at the new address and not at the old one", {
    tags: 'slow',
  }, async () => {
    const { leader, asked } = await start(['b:2'])
    await cluster.runUntil(() => [...cluster.nodes.values()].every((node) => addressOf(node, 'b') === 'b:2'))
    expect(asked).toEqual(['b b:2', 'b b:1'])
    expect(leader.status().configuration.members.map(({ address }) => address)).toEqual(['a:1', 'b:2', 'c:1'])
    await cluster.clock.run(60_000)
    expect(asked).toHaveLength(2)
  })

  it.each([
    ['still responds at the old address', ['b:1', 'b:2']],
    ['does not respond at the new address', []],
  ])("the leader does not record a member's new address while the member %s", { tags: 'slow' }, async (_, places) => {
    const { leader, asked } = await start(places)
    await cluster.clock.run(60_000)
    expect(addressOf(leader, 'b')).toBe('b:1')
    // The leader keeps probing, with backoff.
    expect(asked.length).toBeGreaterThan(4)
    expect(asked.length).toBeLessThan(16)
    places.splice(0, places.length, 'b:2')
    await cluster.runUntil(() => addressOf(leader, 'b') === 'b:2', 120_000)
  })

  it('a member that is waiting for its new address to be recorded can still make a membership change', async () => {
    const { leader, asked } = await start(['silence'])
    await cluster.runUntil(() => asked.length > 0)
    await cluster.settled(cluster.node('b').updateMember('c', { address: 'c:2' }))
    expect(addressOf(leader, 'c')).toBe('c:2')
  })

  it("a pending address update does not delay the moved member's stop()", async () => {
    const { asked } = await start(['silence'])
    await cluster.runUntil(() => asked.length > 0)
    await cluster.settled(cluster.node('b').stop({ transferMs: 10_000 }), 100)
  })

  it("a member's automatic update of its own address does not displace a user's membership change that awaits a leader", async () => {
    await start(['silence'])
    const { network, clock } = cluster
    network.isolate('a', 'b', 'c')
    await cluster.runUntil(() => cluster.node('b').status().leader === null)
    const change = cluster.node('b').updateMember('c', { metadata: { zone: 'z' } })
    await clock.run(3_000)
    // Only 'a' or 'c' can win the election.
    network.isLost = ({ from, message }) => from === 'b' && message.type === 'preVote'
    await cluster.settled(change)
  })
})

describe('all members change their addresses', () => {
  it('a cluster recovers after all members change address, even if the transport dials only one address per peer and never replies over inbound connections', async () => {
    const ids = ['a', 'b', 'c']
    const addresses = Object.fromEntries(ids.map((id) => [id, `${id}:2`]))
    const connected = new Set<string>()
    const oneWay = (id: string): Transport => {
      const { network } = cluster
      const inner = network.transport(id)
      const send: Transport['send'] = (to, message) => {
        if (to.address !== addresses[to.id]) return
        inner.send(to, message)
        const isNew = !connected.has(id + to.id)
        connected.add(id + to.id)
        if (isNew) cluster.clock.schedule(0, () => network.local(to.id).peerStatus(id, 'up'))
      }
      return { ...inner, send }
    }
    cluster = new TestCluster({ options: { addresses } })
    for (const id of ids) cluster.make(id, { transport: oneWay(id) })
    for (const node of cluster.nodes.values()) await node.start()
    await cluster.runUntil(() => [...cluster.nodes.values()].every((node) => node.status().ready), 60_000)
  })
})

describe('a moved member that is removed without knowing it', () => {
  it('an address update from a removed member does not add it again', async () => {
    const answersAt = async (_: string, address: string): Promise<boolean> => address === 'b:2'
    cluster = new TestCluster({ perNode: { b: { addresses: { b: 'b:2' } } }, transport: { answersAt } })
    const { network } = cluster
    const isRequest = ({ message }: Sent): boolean => message.type === 'membershipRequest'
    network.isLost = isRequest
    await cluster.start()
    if (cluster.leader.id === 'b') {
      await cluster.settled(cluster.leader.transferLeadership())
      await cluster.runUntil(() => cluster.leader !== undefined)
    }
    await cluster.runUntil(() => network.sent.some(isRequest))
    const isNews = ({ to, message }: Sent): boolean => to === 'b' && message.type === 'appendEntries'
    network.isLost = (sent) => isRequest(sent) || isNews(sent)
    const { leader } = cluster
    await cluster.settled(leader.removeMember('b'))
    network.isLost = isNews
    const sentBefore = network.sent.length
    await cluster.clock.run(2_000)
    expect(network.sent.slice(sentBefore).some(isRequest)).toBe(true)
    expect(leader.status().configuration.members.map(({ id }) => id)).toEqual(['a', 'c'])
  })
})

describe('a new member at the address of an existing one', () => {
  it('addMember at the address of a responsive member is rejected with both ids in the error', async () => {
    cluster = new TestCluster({ transport: { addressProblem: () => null } })
    await cluster.start()
    const { leader, network, clock } = cluster
    const [gone = ''] = cluster.followers.map(({ id }) => id)
    const add = async (): Promise<unknown> => leader.addMember({ id: 'd', address: `${gone}:1` }, { timeoutMs: 500 })
    await expect(add()).rejects.toThrow(new RegExp(`'d' is to be added at ${gone}:1, .* of '${gone}', which answers`))
    network.isolate(gone)
    await clock.run(200)
    // The address may now belong to the new member, which hasn't started yet.
    await expect(cluster.settled(add())).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
  })
})
