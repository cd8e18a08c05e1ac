import { describe, expect, it } from 'vitest'
import type { Message } from '../../../../src/core/messages.js'
import type { TransportLocal } from '../../../../src/interfaces/transport.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'
import { HEALTHY_LINKS, type LinkFaults } from '../../../../src/testing/world/link-faults.js'
import { VirtualNetwork, type VirtualTransport } from '../../../../src/testing/world/virtual-network.js'

const vote = (term: number): Message => ({
  type: 'requestVote',
  term,
  lastLogIndex: 0,
  lastLogTerm: 0,
  leadershipTransfer: false,
})

class RecordingNetwork {
  readonly timeline = new Timeline()
  readonly refused: string[] = []
  readonly faults: string[] = []
  readonly network = new VirtualNetwork({
    timeline: this.timeline,
    random: new SimulationRandom(5n),
    watch: {
      onHello: (by, other, error) => {
        if (error !== null) this.refused.push(`${by.id} refused ${other.id}`)
      },
      onFault: (name) => this.faults.push(name),
    },
  })
  readonly seen: string[] = []

  constructor(links: Partial<LinkFaults> = {}) {
    this.network.setLinks({ ...HEALTHY_LINKS, ...links })
  }

  join(
    id: string,
    accept: (hello: Uint8Array) => string = (hello) => new TextDecoder().decode(hello),
  ): VirtualTransport {
    const transport = this.network.transport(id, new ProcessGate(this.timeline))
    const local: TransportLocal = {
      id,
      clusterId: 'lab',
      storeId: id,
      hello: new TextEncoder().encode(id),
      accept,
      receive: (from, message) => this.seen.push(`${from}>${id} ${message.term}`),
      peerStatus: (peer, status) => this.seen.push(`${id}: ${peer} ${status}`),
    }
    void transport.start(local)
    return transport
  }

  send(from: VirtualTransport, to: string, message: Message): void {
    from.send({ id: to, address: VirtualNetwork.addressOf(to) }, message)
  }

  run(): string[] {
    while (this.timeline.step(Number.POSITIVE_INFINITY));
    return this.seen.splice(0)
  }
}

const messagesOf = (seen: readonly string[]): string[] => seen.filter((line) => line.includes('>'))

describe('VirtualNetwork', () => {
  it('VirtualNetwork performs one handshake per connection, before the first message', () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    fixture.join('b')
    fixture.send(a as VirtualTransport, 'b', vote(1))
    expect(fixture.run()).toEqual(['b: a up', 'a>b 1', 'a: b up'])
    fixture.send(a as VirtualTransport, 'b', vote(2))
    expect(fixture.run()).toEqual(['a>b 2'])
  })

  it("in the simulated network, making a node's address unreachable blocks new connections but leaves existing connections open", () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    const c = fixture.join('c')
    fixture.join('b')
    fixture.send(a, 'b', vote(1))
    fixture.run()
    fixture.network.setAddressFault('b', 'silent', 1000)
    fixture.send(a, 'b', vote(2))
    fixture.send(c, 'b', vote(3))
    expect(messagesOf(fixture.run())).toEqual(['a>b 2'])
    expect(fixture.faults).toEqual(['badAddress'])
    fixture.network.heal()
    fixture.send(c, 'b', vote(4))
    expect(messagesOf(fixture.run())).toEqual(['c>b 4'])
  })

  it('VirtualNetwork delivers nothing if one end refuses the handshake', () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    fixture.join('b', () => {
      throw new Error('another cluster')
    })
    fixture.send(a, 'b', vote(1))
    expect(fixture.run()).toEqual([])
    expect(fixture.refused).toEqual(['b refused a'])
  })

  it('VirtualNetwork copies messages when they are sent', () => {
    const timeline = new Timeline()
    const network = new VirtualNetwork({ timeline, random: new SimulationRandom(1n) })
    const received: Message[] = []
    const create = (id: string): VirtualTransport => {
      const transport = network.transport(id, new ProcessGate(timeline))
      const hello = new TextEncoder().encode(id)
      const accept = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
      const receive = (_from: string, message: Message): void => void received.push(message)
      void transport.start({ id, clusterId: 'lab', storeId: id, hello, accept, receive, peerStatus: () => {} })
      return transport
    }
    const a = create('a')
    create('b')
    const data = Uint8Array.of(1, 2, 3)
    a?.send(
      { id: 'b', address: VirtualNetwork.addressOf('b') },
      { type: 'proposeRequest', term: 1, boot: 1, number: 1, entryType: 'command', commands: [data] },
    )
    data.fill(9)
    while (timeline.step(Number.POSITIVE_INFINITY));
    expect(received).toMatchObject([{ commands: [Uint8Array.of(1, 2, 3)] }])
  })

  it('the simulated network sends to a peer with no known address over an existing connection, and drops the message if there is no connection', () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    const b = fixture.join('b')
    b.send({ id: 'a' }, vote(1))
    expect(fixture.run()).toEqual([])
    fixture.send(a, 'b', vote(2))
    fixture.run()
    b.send({ id: 'a' }, vote(3))
    expect(fixture.run()).toEqual(['b>a 3'])
  })

  it('VirtualNetwork preserves message order with keepsOrder, and reorders messages otherwise', () => {
    const numbers = Array.from({ length: 30 }, (_, at) => at + 1)
    const orderOf = (keepsOrder: boolean): number[] => {
      const fixture = new RecordingNetwork({ keepsOrder, latencyMs: [1, 50] })
      const a = fixture.join('a')
      fixture.join('b')
      for (const number of numbers) fixture.send(a as VirtualTransport, 'b', vote(number))
      return messagesOf(fixture.run()).map((line) => Number(line.split(' ')[1]))
    }
    expect(orderOf(true)).toEqual(numbers)
    expect(orderOf(false)).not.toEqual(numbers)
    expect(orderOf(false).sort((one, other) => one - other)).toEqual(numbers)
  })

  it('VirtualNetwork drops and duplicates messages at about the configured ratios', () => {
    const fixture = new RecordingNetwork({ lossRatio: 0.3, duplicateRatio: 0.2 })
    const a = fixture.join('a')
    fixture.join('b')
    for (let number = 1; number <= 1_000; number++) fixture.send(a as VirtualTransport, 'b', vote(number))
    const arrived = messagesOf(fixture.run())
    expect(arrived.length).toBeGreaterThan(750)
    expect(arrived.length).toBeLessThan(930)
    expect(new Set(arrived).size).toBeLessThan(arrived.length)
  })

  it("the simulated network's bulkLossRatio drops AppendEntries messages that carry entries, but not empty ones", () => {
    const fixture = new RecordingNetwork({ bulkLossRatio: 1 })
    const a = fixture.join('a')
    fixture.join('b')
    const entry = { index: 1, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array(0) } as const
    const append = {
      type: 'appendEntries',
      term: 7,
      addedAt: 0,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
    } as const
    fixture.send(a as VirtualTransport, 'b', { ...append, entries: [entry] })
    fixture.send(a as VirtualTransport, 'b', { ...append, entries: [] })
    expect(messagesOf(fixture.run())).toEqual(['a>b 7'])
    expect(fixture.faults).toEqual(['bulkLoss'])
  })

  it('VirtualNetwork.cut blocks one direction only, and messages already in flight still arrive', () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    const b = fixture.join('b')
    fixture.send(a, 'b', vote(1))
    fixture.network.cut('a', 'b')
    fixture.send(a, 'b', vote(2))
    fixture.send(b, 'a', vote(3))
    expect(messagesOf(fixture.run()).sort()).toEqual(['a>b 1', 'b>a 3'])
    fixture.network.heal()
    fixture.send(a, 'b', vote(4))
    expect(messagesOf(fixture.run())).toEqual(['a>b 4'])
  })

  it('a partition of the simulated network lets nodes reach only their own group, and isolates a node that is in no group', () => {
    const fixture = new RecordingNetwork()
    const nodes = ['a', 'b', 'c', 'd'].map((id) => fixture.join(id))
    fixture.network.partition([['a', 'b'], ['c']])
    for (const node of nodes) for (const to of ['a', 'b', 'c', 'd']) if (to !== node.id) fixture.send(node, to, vote(1))
    expect(messagesOf(fixture.run()).sort()).toEqual(['a>b 1', 'b>a 1'])
  })

  it('resetting a connection in the simulated network notifies both nodes, and the next message opens a new connection', () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    fixture.join('b')
    fixture.send(a as VirtualTransport, 'b', vote(1))
    fixture.run()
    fixture.network.reset('a', 'b')
    expect(fixture.run().sort()).toEqual(['a: b reset', 'b: a reset'])
    fixture.send(a as VirtualTransport, 'b', vote(2))
    expect(fixture.run()).toEqual(['b: a up', 'a>b 2', 'a: b up'])
  })

  it("a crashed process's in-flight packets may arrive over an existing connection, but never open a new connection", () => {
    const fixture = new RecordingNetwork({ latencyMs: [5, 5] })
    const a = fixture.join('a')
    fixture.join('b')
    fixture.join('c')
    fixture.send(a as VirtualTransport, 'b', vote(1))
    fixture.run()
    for (let number = 2; number < 40; number++) {
      fixture.send(a as VirtualTransport, 'b', vote(number))
      fixture.send(a as VirtualTransport, 'c', vote(number))
    }
    a?.gate.kill()
    fixture.network.crash(a as VirtualTransport)
    const arrived = messagesOf(fixture.run())
    expect(arrived.every((line) => line.startsWith('a>b'))).toBe(true)
    expect(arrived.length).toBeGreaterThan(5)
    // Some of the last packets on the connection are lost.
    expect(arrived.length).toBeLessThan(33)
  })

  it('a stopped VirtualTransport sends and receives nothing', async () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    const b = fixture.join('b')
    fixture.send(a, 'b', vote(1))
    fixture.run()
    await b.stop()
    expect(fixture.run()).toEqual(['a: b reset'])
    fixture.send(a, 'b', vote(2))
    fixture.send(b, 'a', vote(3))
    expect(fixture.run()).toEqual([])
  })

  it("the simulated transport's whoIsAt() returns the id of the node at an address, and rejects if the handshake is refused or nothing answers", async () => {
    const fixture = new RecordingNetwork()
    const a = fixture.join('a')
    fixture.join('b')
    fixture.join('c', () => {
      throw new Error('of another cluster')
    })
    expect(await a.whoIsAt(VirtualNetwork.addressOf('b'))).toBe('b')
    fixture.network.cut('b', 'a')
    await expect(a.whoIsAt(VirtualNetwork.addressOf('c'))).rejects.toThrow('RAFT_IDENTITY')
    for (const id of ['b', 'nobody']) {
      await expect(a.whoIsAt(VirtualNetwork.addressOf(id))).rejects.toThrow('nobody answers there')
    }
    expect(fixture.run()).toEqual([])
  })
})
