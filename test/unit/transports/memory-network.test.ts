import { afterEach, describe, expect, it, vi } from 'vitest'
import type { Message } from '../../../src/core/index.js'
import type { Transport, TransportLocal } from '../../../src/interfaces/transport.js'
import { MemoryNetwork, type MemoryNetworkOptions } from '../../../src/transports/memory/index.js'

class Node implements TransportLocal {
  readonly clusterId = 'c'
  readonly storeId = 's'
  readonly id: string
  readonly transport: Transport
  readonly told: (string | number)[] = []
  accepts = 0
  isRefusing = false

  constructor(id: string, transport: Transport) {
    this.id = id
    this.transport = transport
  }

  get hello(): Uint8Array<ArrayBuffer> {
    return new TextEncoder().encode(this.id)
  }

  accept(hello: Uint8Array): string {
    this.accepts += 1
    if (this.isRefusing) throw new Error('no')
    return new TextDecoder().decode(hello)
  }

  receive(_: string, message: Message): void {
    this.told.push('number' in message ? message.number : -1)
  }

  peerStatus(id: string, status: string): void {
    this.told.push(`${id} ${status}`)
  }

  send(id: string, number: number): void {
    this.transport.send({ id }, { type: 'readIndexRequest', term: 1, boot: 1, number, byLease: false })
  }

  sendBulk(id: string, number: number, sizeBytes = 0): void {
    const commands = [new Uint8Array(sizeBytes)]
    this.transport.send({ id }, { type: 'proposeRequest', term: 1, boot: 1, number, entryType: 'command', commands })
  }

  get numbers(): number[] {
    return this.told.filter((each) => typeof each === 'number')
  }
}

async function start(network: MemoryNetwork, id: string): Promise<Node> {
  const node = new Node(id, network.transport(id))
  await node.transport.start(node)
  return node
}

async function threeNodes(options?: MemoryNetworkOptions): Promise<[MemoryNetwork, Node, Node, Node]> {
  const network = new MemoryNetwork(options)
  return [network, await start(network, 'a'), await start(network, 'b'), await start(network, 'c')]
}

/** Waits one macrotask, after which all messages without latency have been delivered. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

afterEach(() => {
  vi.useRealTimers()
})

describe('MemoryNetwork', () => {
  it('MemoryNetwork delivers messages asynchronously, control messages before bulk messages, and each of the two kinds in send order', async () => {
    const [, a, b] = await threeNodes()
    a.sendBulk('b', 1)
    a.send('b', 2)
    a.sendBulk('b', 3)
    a.send('b', 4)
    expect(b.told).toEqual([])
    await turn()
    expect(b.told).toEqual(['a up', 2, 4, 1, 3])
    expect(a.told).toEqual(['b up'])
  })

  it('MemoryNetwork.partition connects only nodes in the same group, and isolates unlisted nodes', async () => {
    const [network, a, b, c] = await threeNodes()
    network.partition(['a', 'b'])
    a.send('b', 1)
    a.send('c', 2)
    c.send('a', 3)
    await turn()
    expect([a.numbers, b.numbers, c.numbers]).toEqual([[], [1], []])
    network.partition(['a'], ['b', 'c'])
    a.send('b', 4)
    b.send('c', 5)
    await turn()
    expect([a.numbers, b.numbers, c.numbers]).toEqual([[], [1], [5]])
    network.heal()
    a.send('b', 6)
    await turn()
    expect(b.numbers).toEqual([1, 6])
  })

  it('MemoryNetwork.partition rejects a node that is in two groups', () => {
    expect(() => new MemoryNetwork().partition(['a', 'b'], ['b'])).toThrow(/lists without a node in common/)
  })

  it('MemoryNetwork.cut drops messages in one direction, including those in flight', async () => {
    const [network, a, b] = await threeNodes()
    a.send('b', 1)
    await turn()
    a.send('b', 2)
    network.cut('a', 'b')
    a.send('b', 3)
    b.send('a', 4)
    await turn()
    expect(b.numbers).toEqual([1])
    expect(a.numbers).toEqual([4])
    network.heal()
    a.send('b', 5)
    await turn()
    expect(b.numbers).toEqual([1, 5])
  })

  it('MemoryNetwork drops about lossRatio of the messages, the same ones for the same seed', async () => {
    const run = async (seed: number): Promise<number[]> => {
      const [, a, b] = await threeNodes({ seed, lossRatio: 0.3 })
      for (let number = 0; number < 1000; number += 1) a.send('b', number)
      await turn()
      return b.numbers
    }
    const first = await run(1)
    expect(await run(1)).toEqual(first)
    expect(await run(2)).not.toEqual(first)
    expect(first.length).toBeGreaterThan(620)
    expect(first.length).toBeLessThan(780)
  })

  it('MemoryNetwork delays messages by a random latency within latencyMs, but keeps control messages to one peer in send order', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const [, a, b] = await threeNodes({ latencyMs: [10, 50] })
    for (let number = 0; number < 100; number += 1) a.send('b', number)
    vi.advanceTimersByTime(9)
    expect(b.numbers).toEqual([])
    vi.advanceTimersByTime(42)
    expect(b.numbers).toEqual(Array.from({ length: 100 }, (_, number) => number))
  })

  it('MemoryNetwork may reorder messages on different links', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const [, a, b, c] = await threeNodes({ seed: 3, latencyMs: [1, 100] })
    for (let number = 0; number < 10; number += 1) {
      a.send('c', number)
      b.send('c', 100 + number)
      vi.advanceTimersByTime(200)
    }
    const fromA = c.numbers.map((number) => number < 100)
    expect(c.numbers).toHaveLength(20)
    // The message from 'a' doesn't always arrive first, although 'a' always sends first.
    expect(fromA).not.toEqual(fromA.map((_, place) => place % 2 === 0))
  })

  it('MemoryNetwork drops new messages while 16 MiB are in flight to a node, without affecting other nodes', async () => {
    const [, a, b, c] = await threeNodes()
    const size = 1024 * 1024
    for (let number = 1; number <= 20; number += 1) a.sendBulk('b', number, size)
    a.sendBulk('c', 21, size)
    await turn()
    expect(b.numbers).toEqual(Array.from({ length: 15 }, (_, place) => place + 1))
    expect(c.numbers).toEqual([21])
    a.sendBulk('b', 22, size)
    await turn()
    expect(b.numbers.at(-1)).toBe(22)
  })

  it('after a peer refuses the handshake, MemoryNetwork waits before trying to connect to that peer again', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    const [, a, b] = await threeNodes()
    b.isRefusing = true
    for (let number = 0; number < 5; number += 1) {
      a.send('b', number)
      await turn()
    }
    expect(b.accepts).toBe(1)
    b.isRefusing = false
    vi.advanceTimersByTime(100)
    a.send('b', 9)
    await turn()
    expect(b.told).toEqual(['a up', 9])
  })

  it('MemoryNetwork repeats a refused handshake after four dropped messages, even if no real time passes', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    const [, a, b] = await threeNodes()
    for (let number = 0; number < 7; number += 1) {
      b.isRefusing = number === 0
      a.send('b', number)
      await turn()
    }
    expect(b.told).toEqual(['a up', 5, 6])
  })

  it('MemoryNetwork delivers messages sent before a stop, then reports the connection as reset', async () => {
    const [, a, b] = await threeNodes()
    a.send('b', 1)
    await turn()
    a.send('b', 2)
    await a.transport.stop()
    await turn()
    expect(b.told).toEqual(['a up', 1, 2, 'a reset'])
  })

  it('if a peer stops during a partition, MemoryNetwork reports the old connection as reset only when the restarted peer reconnects', async () => {
    const [network, a, b] = await threeNodes()
    a.send('b', 1)
    await turn()
    network.partition(['a'], ['b'])
    await b.transport.stop()
    await turn()
    expect(a.told).toEqual(['b up'])
    network.heal()
    await start(network, 'b')
    a.send('b', 2)
    await turn()
    expect(a.told).toEqual(['b up', 'b reset', 'b up'])
  })

  it("if a peer restarts during a partition and sends a message after it heals, MemoryNetwork reports the old connection's reset before the new connection", async () => {
    const [network, a, b] = await threeNodes()
    a.send('b', 1)
    await turn()
    network.partition(['a'], ['b'])
    await b.transport.stop()
    network.heal()
    const restarted = await start(network, 'b')
    restarted.send('a', 2)
    await turn()
    await turn()
    expect(a.told).toEqual(['b up', 'b reset', 'b up', 2])
  })

  it("MemoryNetwork rejects a duplicate node id, a reused transport and another node's transport", async () => {
    const [network, a] = await threeNodes()
    await expect(start(network, 'a')).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    await expect(a.transport.start(a)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    const other = new Node('x', network.transport('y'))
    await expect(other.transport.start(other)).rejects.toThrow(/transport of 'y' was given to node 'x'/)
    await a.transport.stop()
    await expect(start(network, 'a')).resolves.toBeDefined()
  })

  it.each([
    ['seed', { seed: 0.5 }],
    ['latencyMs', { latencyMs: -1 }],
    ['latencyMs', { latencyMs: [5, 4] as const }],
    ['lossRatio', { lossRatio: 1.1 }],
    ['lossRatio', { lossRatio: Number.NaN }],
  ])('MemoryNetwork rejects an invalid %s', (name, options) => {
    expect(() => new MemoryNetwork(options)).toThrow(new RegExp(`option ${name} is`))
  })
})

it('whoIsAt on a memory network rejects with the code RAFT_IDENTITY if the other node refuses the handshake', async () => {
  const [, a, b] = await threeNodes()
  b.isRefusing = true
  await expect(a.transport.whoIsAt?.('b')).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
})
