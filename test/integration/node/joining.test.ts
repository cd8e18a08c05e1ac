// Nodes that join a running cluster knowing only an address.
import { memoryStorage, MemoryNetwork, type Message, RaftNode, type RaftNodeOptions, type Transport } from 'helios-raft'
import { TcpTransport, type TcpTransportOptions } from 'helios-raft/tcp'
import { afterEach, describe, expect, it } from 'vitest'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'

type Node = RaftNode<number, number>
type Options = Partial<RaftNodeOptions<number, number>>

const clock = new PacedClock()
const open: Node[] = []
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.stop()))
})

async function start(id: string, options: Options & Pick<RaftNodeOptions, 'transport'>): Promise<Node> {
  const timings = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 }
  const node = new RaftNode<number, number>({
    id,
    clock,
    stateMachine: new Counter(),
    ...memoryStorage(),
    ...timings,
    ...options,
  })
  open.push(node)
  await node.start()
  return node
}

/** On a free port of this machine. */
async function startTcp(id: string, options: Options = {}, tcp: Partial<TcpTransportOptions> = {}): Promise<Node> {
  const transport = new TcpTransport({ listen: '127.0.0.1:0', onWarning: () => undefined, ...tcp })
  await transport.listen()
  return start(id, { transport, ...options })
}

async function bootstrapNode(
  id: string,
  tcp: Partial<TcpTransportOptions> = {},
): Promise<{ node: Node; address: string }> {
  const transport = new TcpTransport({ listen: '127.0.0.1:0', onWarning: () => undefined, ...tcp })
  const address = await transport.listen()
  const node = await start(id, { transport, bootstrap: [{ id, address }] })
  await node.ready()
  return { node, address }
}

const waitUntilVoter = (node: Node): Promise<unknown> => node.waitFor(({ suffrage }) => suffrage === 'voter')
const waitForExplanation = (node: Node, text: string): Promise<unknown> =>
  node.waitFor(({ explanation }) => explanation?.includes(text) === true, { timeoutMs: 10_000 })

describe('joining a cluster', () => {
  it('a node joins through the leader, or through a follower that redirects it to the leader', {
    tags: 'slow',
  }, async () => {
    const { node: a, address } = await bootstrapNode('a')
    await a.propose(5)
    const b = await startTcp('b', { join: address })
    await waitUntilVoter(b)
    const [, second] = a.status().configuration.members
    const c = await startTcp('c', { join: second?.address ?? '' })
    await waitUntilVoter(c)
    expect(c.status().configuration.members.map(({ id }) => id)).toEqual(['a', 'b', 'c'])
    expect((await c.propose(1)).result).toBe(6)
  })

  it('a node that has joined can request membership changes like any other member', async () => {
    const { address } = await bootstrapNode('a')
    const b = await startTcp('b', { join: ['127.0.0.1:1', address] })
    await waitUntilVoter(b)
    const { members } = await b.updateMember('b', { metadata: { zone: 'z' } })
    expect(members.find(({ id }) => id === 'b')?.metadata).toEqual({ zone: 'z' })
  })

  it('a node joins as a learner with the metadata given in joinAs, and is a learner again when it calls rejoin() after removing itself', async () => {
    const { node: a, address } = await bootstrapNode('a')
    const b = await startTcp('b', { join: address, joinAs: { suffrage: 'learner', metadata: { rack: '7' } } })
    await b.ready()
    expect(a.status().configuration.members[1]).toMatchObject({ suffrage: 'learner', metadata: { rack: '7' } })
    await a.propose(1)
    await b.waitFor(({ configuration }) => configuration.members[1]?.storeId !== undefined)
    await b.removeMember('b')
    b.rejoin()
    await b.waitFor(({ suffrage, ready }) => suffrage === 'learner' && ready)
    expect((await b.propose(1)).result).toBe(2)
  })

  it('an automatically managed node asks to join again if it is removed before any of the log has reached it', async () => {
    const transport = new TcpTransport({ listen: '127.0.0.1:0', onWarning: () => undefined })
    const address = await transport.listen()
    const send = transport.send.bind(transport)
    let isCutOff = true
    const added = new Promise<void>((resolve) => {
      transport.send = (to, message) => {
        if (!isCutOff || message.type === 'membershipResponse') send(to, message)
        if (message.type === 'membershipResponse' && message.outcome === 'done') resolve()
      }
    })
    const a = await start('a', { transport, bootstrap: [{ id: 'a', address }] })
    await a.propose(5)
    const joinAs = { suffrage: 'learner', metadata: { 'helios.votes': 'may' } } as const
    const b = await startTcp('b', { join: address, joinAs })
    await added
    await a.removeMember('b')
    await a.waitFor(({ configuration }) => configuration.members.length === 2, { timeoutMs: 10_000 })
    isCutOff = false
    await b.ready()
    expect((await b.propose(1)).result).toBe(6)
  })

  it('a learner keeps asking to join while the successful response lists its id with another store', async () => {
    const transport = new TcpTransport({ listen: '127.0.0.1:0', onWarning: () => undefined })
    const address = await transport.listen()
    const send = transport.send.bind(transport)
    let listsOtherStore = true
    transport.send = (to, message) => {
      if (!listsOtherStore) return send(to, message)
      if (message.type !== 'membershipResponse') return
      const listed = message.configuration?.members ?? []
      const members = listed.map((member) => (member.id === 'b' ? { ...member, storeId: 'ab'.repeat(16) } : member))
      send(to, { ...message, configuration: { members, votersOutgoing: [] } })
    }
    const a = await start('a', { transport, bootstrap: [{ id: 'a', address }] })
    await a.propose(5)
    const b = await startTcp('b', { join: address, joinAs: { suffrage: 'learner' } })
    await waitForExplanation(b, 'still lists this id with another store')
    await a.removeMember('b')
    await a.waitFor(({ configuration }) => configuration.members.length === 2, { timeoutMs: 10_000 })
    listsOtherStore = false
    await b.ready()
    expect((await b.propose(1)).result).toBe(6)
  })

  it("a joining node can reuse a stopped member's address, and changeMembership still works afterwards", async () => {
    const { node: a, address } = await bootstrapNode('a')
    const joining = { join: address, joinAs: { suffrage: 'learner' } } as const
    const gone = await startTcp('gone', joining)
    await gone.ready()
    const listen = gone.status().configuration.members[1]?.address ?? ''
    await gone.stop()
    await (await startTcp('new', joining, { listen })).ready()
    await a.waitFor(
      ({ configuration, commitIndex, lastIndex }) =>
        commitIndex === lastIndex && configuration.members[2]?.storeId !== undefined,
    )
    const wanted = a
      .status()
      .configuration.members.map((one) => (one.id === 'new' ? { ...one, suffrage: 'voter' as const } : one))
    const { members } = await a.changeMembership(wanted)
    expect(members.map(({ suffrage }) => suffrage)).toEqual(['voter', 'learner', 'voter'])
  })

  it('a node joins by member id on a MemoryNetwork', async () => {
    const network = new MemoryNetwork()
    const a = await start('a', { transport: network.transport('a'), bootstrap: [{ id: 'a', address: 'a' }] })
    await a.ready()
    await waitUntilVoter(await start('b', { transport: network.transport('b'), join: 'a' }))
  })

  it('an interrupted join resumes after a restart, but a node that an operator demoted does not ask for promotion', async () => {
    const network = new MemoryNetwork()
    const a = await start('a', { transport: network.transport('a'), bootstrap: [{ id: 'a', address: 'a' }] })
    await a.ready()
    const storage = memoryStorage()
    // This is the state of a new voter that is still catching up.
    const halfway = await start('b', { transport: network.transport('b'), ...storage })
    await a.addMember({ id: 'b', address: 'b', suffrage: 'learner' })
    await halfway.waitFor(({ suffrage }) => suffrage === 'learner')
    await halfway.stop()
    const b = await start('b', { transport: network.transport('b'), ...storage, join: 'a' })
    await waitUntilVoter(b)
    // Only one change may be in progress: the promotion is complete once a later entry is committed.
    await a.propose(1)
    await a.changeMembership([
      { id: 'a', address: 'a' },
      { id: 'b', address: 'b', suffrage: 'learner' },
    ])
    await b.waitFor(({ suffrage }) => suffrage === 'learner')
    await b.stop()
    const sent: Message['type'][] = []
    const transport = network.transport('b')
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      sent.push(message.type)
      send(to, message)
    }
    const demoted = await start('b', { transport, ...storage, join: 'a' })
    await demoted.propose(1)
    expect(sent).toContain('proposeRequest')
    expect(sent).not.toContain('membershipRequest')
  })

  it('a node that asks to join as a learner, but is listed as a voter in the bootstrap configuration, completes its join as a voter', async () => {
    const network = new MemoryNetwork()
    const bootstrap = ['a', 'b'].map((id) => ({ id, address: id }))
    const sent = new Set<Message['type']>()
    // Entries are dropped until b asks to join, so b restarts after hearing from the initial member but with an empty
    // log.
    const transportOf = (id: string): Transport => {
      const transport = network.transport(id)
      const send = transport.send.bind(transport)
      transport.send = (to, message) => {
        sent.add(message.type)
        if (message.type !== 'appendEntries' || sent.has('membershipRequest')) send(to, message)
      }
      return transport
    }
    const lines: string[] = []
    const note = (_: object, line: string): void => void lines.push(line)
    const logger = { debug() {}, info: note, warn: note, error: note }
    const listed = { bootstrap, join: 'a', joinAs: { suffrage: 'learner' }, logger, ...memoryStorage() } as const
    await start('a', { transport: transportOf('a'), bootstrap })
    const before = await start('b', { ...listed, transport: transportOf('b') })
    await expect.poll(() => sent.has('heartbeatResponse'), { timeout: 60_000 }).toBe(true)
    await before.stop()
    await waitUntilVoter(await start('b', { ...listed, transport: transportOf('b') }))
    await expect.poll(() => lines, { timeout: 60_000 }).toContain('Joined the cluster')
  })

  it('a node cannot join without the cluster secret, and can with it', { tags: 'slow' }, async () => {
    const secret = 'what the members of this cluster know'
    const { node: a, address } = await bootstrapNode('a', { secret })
    const stranger = await startTcp('b', { join: address })
    await waitForExplanation(stranger, address)
    await waitForExplanation(stranger, 'and keeps retrying:')
    await waitForExplanation(stranger, 'if it requires tls or a secret')
    const mistaken = await startTcp('d', { join: address }, { secret: `not ${secret}` })
    await waitForExplanation(mistaken, "Give this node the cluster's tls or secret")
    expect(a.status().configuration.members).toHaveLength(1)
    await waitUntilVoter(await startTcp('c', { join: address }, { secret }))
  })

  it('a node is not added if the leader cannot reach its advertised address', async () => {
    const { node: a, address } = await bootstrapNode('a')
    const b = await startTcp('b', { join: address, addresses: { b: '127.0.0.1:1' } })
    await waitForExplanation(b, "'a' is the leader, but can't reach this node at 127.0.0.1:1: check that address")
    expect(a.status().configuration.members).toHaveLength(1)
  })

  it('a member that tries to rejoin after losing its disk is not added, and its status says to remove it first', async () => {
    const { node: a, address } = await bootstrapNode('a')
    const b = await startTcp('b', { join: address })
    await waitUntilVoter(b)
    await b.stop()
    const anew = await startTcp('b', { join: address })
    await waitForExplanation(anew, "If 'b' is a member already, its disk was lost: remove 'b' from the cluster first")
    expect(a.status().configuration.members).toHaveLength(2)
  })
})
