// The lifecycle of TcpTransport on real sockets: listening, dialling, disconnecting, reconnecting and stopping.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { encodeMessage, type Message } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { afterEach, describe, expect, it, vi } from 'vitest'
import {
  bulk,
  control,
  entries,
  frame,
  hello,
  KIND,
  Node,
  onFakeTimersOnly,
  RawSocket,
  RawServer,
  until,
} from './support.js'
import { recordWarnings } from '../../support/process-warnings.js'

const cleanups: (() => unknown)[] = []

async function started(id: string, options?: ConstructorParameters<typeof Node>[1]): Promise<Node> {
  const node = new Node(id, options)
  await node.transport.start(node)
  cleanups.push(() => node.transport.stop())
  return node
}

afterEach(async () => {
  vi.useRealTimers()
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

describe('TcpTransport, listening', () => {
  it('transport.address throws before listen(), and returns the bound address afterwards', async () => {
    const transport = new TcpTransport({ listen: '127.0.0.1:0' })
    cleanups.push(() => transport.stop())
    expect(() => transport.address).toThrow(/await listen\(\) or start\(\) first/)
    const address = await transport.listen()
    expect(address).toMatch(/^127\.0\.0\.1:[1-9]\d*$/)
    expect(await transport.listen()).toBe(address)
    expect(transport.address).toBe(address)
  })

  it('start() fails with a one-line error when the port is in use, and can be retried', async () => {
    const other = createServer()
    await new Promise<void>((resolve) => {
      other.listen(0, '127.0.0.1', resolve)
    })
    const bound = other.address()
    const port = typeof bound === 'object' && bound !== null ? bound.port : 0
    const node = new Node('a', { listen: `127.0.0.1:${port}` })
    cleanups.push(() => node.transport.stop())
    const expected = {
      code: 'RAFT_INVALID_OPTION',
      message: `Can't listen on 127.0.0.1:${port} (EADDRINUSE): the port is taken: stop the other program or choose another port.`,
      cause: expect.objectContaining({ code: 'EADDRINUSE' }),
    }
    await expect(node.transport.start(node)).rejects.toMatchObject(expected)
    await new Promise<void>((resolve) => {
      other.close(() => resolve())
    })
    await node.transport.start(node)
    expect(node.address).toBe(`127.0.0.1:${port}`)
  })

  it('TcpTransport closes connections that arrive after listen() but before start()', async () => {
    const a = new Node('a')
    cleanups.push(() => a.transport.stop())
    const early = await RawSocket.to(await a.transport.listen())
    await until(() => early.isClosed, 'it is turned away')
  })

  it('an insecure transport warns when it listens on all interfaces', async () => {
    const warnings: string[] = []
    const onWarning = (warning: string): void => void warnings.push(warning)
    const transport = new TcpTransport({ listen: '0.0.0.0:0', insecure: true, onWarning })
    cleanups.push(() => transport.stop())
    expect(transport.isInsecure).toBe(true)
    await transport.listen()
    expect(warnings).toEqual([expect.stringMatching(/^0\.0\.0\.0:\d+ accepts messages from any machine/)])
  })

  it('warnings go to process.emitWarning when there is no onWarning', async () => {
    const warnings = recordWarnings()
    const transport = new TcpTransport({ listen: '0.0.0.0:0', insecure: true })
    cleanups.push(() => transport.stop())
    await transport.listen()
    expect(warnings).toEqual([expect.stringMatching(/accepts messages/)])
  })

  it('calling TcpTransport.start() a second time rejects with an error', async () => {
    const a = await started('a')
    await expect(a.transport.start(a)).rejects.toThrow(/started twice/)
  })

  // Parity: C tcp_connect.closeDuringDial
  it('calling TcpTransport.stop() during start() makes the pending start(), and any later start() or listen(), reject with RAFT_STOPPED', async () => {
    const a = new Node('a')
    const starting = a.transport.start(a)
    await Promise.all([a.transport.stop(), expect(starting).rejects.toMatchObject({ code: 'RAFT_STOPPED' })])
    await expect(a.transport.start(a)).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
    await expect(a.transport.listen()).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
  })

  // Parity: H CloseStreams; C tcp_listen.closeBeforeHandshake
  it('stop() frees the port and closes every socket, including those still in the handshake', async () => {
    const a = await started('a')
    const { address } = a
    const halfOpen = await RawSocket.to(address)
    const peer = await RawSocket.accepted(a, 'b')
    await until(() => a.statuses.length === 1, 'b is up')
    await a.transport.stop()
    await until(() => halfOpen.isClosed && peer.isClosed, 'both are closed')
    const next = await started('a', { listen: address })
    expect(next.address).toBe(address)
  })

  // Parity: C tcp_connect.closeDuringHandshake
  it('TcpTransport.stop() closes an outgoing connection whose peer never answered the handshake', async () => {
    const server = await RawServer.listen()
    const a = await started('a')
    cleanups.push(() => server.close())
    a.transport.send({ id: 'b', address: server.address }, control(1))
    await until(() => server.accepted[0]?.kinds[0] === KIND.controlHello, 'a has said hello')
    await a.transport.stop()
    await until(() => server.accepted[0]?.isClosed === true, 'it is closed')
    expect(a.statuses).toEqual([])
    expect(server.accepted[0]?.kinds).toEqual([KIND.controlHello])
  })
})

describe('TcpTransport, connections', () => {
  // Parity: C send.reconnectAfterWriteError
  it('TcpTransport dials again after a connection is reset during writes', async () => {
    const server = await RawServer.answering('b')
    const a = await started('a')
    cleanups.push(() => server.close())
    const b = { id: 'b', address: server.address }
    a.transport.send(b, control(1))
    await until(() => server.accepted[0]?.kinds.length === 3, 'the first message has come')
    // This is what a killed process causes: the next writes fail.
    server.accepted[0]?.socket.resetAndDestroy()
    let number = 1
    const isDialledAgain = (): boolean => {
      a.transport.send(b, control((number += 1)))
      return server.accepted[1]?.kinds.includes(KIND.message) === true
    }
    await until(isDialledAgain, 'a message has come on another connection')
    expect(a.statuses.slice(0, 3)).toEqual(['b up', 'b reset', 'b up'])
  })

  // Parity: H PooledConn
  it('TcpTransport connects to a peer on demand, opening one connection for control messages and one for bulk messages', async () => {
    const server = await RawServer.answering('b')
    const a = await started('a')
    cleanups.push(() => server.close())
    for (let number = 0; number < 10; number += 1) {
      a.transport.send({ id: 'b', address: server.address }, control(number))
    }
    await until(() => server.accepted[0]?.kinds.length === 12, 'hello, confirmation and ten messages have come')
    expect(server.accepted).toHaveLength(1)
    a.transport.send({ id: 'b', address: server.address }, bulk(1, 10))
    await until(() => server.accepted[1]?.kinds.length === 2, 'bulk has a connection of its own')
    a.transport.send({ id: 'b', address: server.address }, bulk(2, 10))
    await until(() => server.accepted[1]?.kinds.length === 3, 'the next bulk message has come on it')
    expect(server.accepted.map(({ kinds }) => kinds[0])).toEqual([KIND.controlHello, KIND.bulkHello])
    const messages = server.accepted.map(({ kinds }) => kinds.filter((kind) => kind === KIND.message).length)
    expect(messages).toEqual([11, 1])
    expect(a.statuses).toEqual(['b up'])
  })

  it('TcpTransport sends the exact bytes that the frame format specifies', async () => {
    const server = await RawServer.answering('b')
    const a = await started('a')
    cleanups.push(() => server.close())
    a.transport.send({ id: 'b', address: server.address }, control(5))
    await until(() => server.accepted[0]?.kinds.length === 3, 'the message has come')
    const golden = frame(KIND.message, encodeMessage(control(5)))
    expect(server.accepted[0]?.received.subarray(-golden.length)).toEqual(golden)
  })

  it('TcpTransport reuses a connection that the peer opened instead of dialling', async () => {
    const a = await started('a')
    const b = await started('b')
    a.send(b, control(1))
    await until(() => b.received.length === 1, 'b is reached')
    const dead = { id: 'a', address: '127.0.0.1:1' }
    b.transport.send(dead, control(2))
    await until(() => a.received.length === 1, 'a is answered')
    expect(b.transport.counters.failedDials).toBe(0)
  })

  it("a restarted peer's new connection replaces its old one", async () => {
    const a = await started('a')
    const first = await RawSocket.accepted(a, 'b')
    await until(() => a.statuses.length === 1, 'b is up')
    const second = await RawSocket.accepted(a, 'b')
    await until(() => first.isClosed, 'the old connection is closed')
    a.transport.send({ id: 'b' }, control(1))
    a.transport.send({ id: 'b', address: '127.0.0.1:1' }, control(2))
    await until(() => second.kinds.filter((kind) => kind === KIND.message).length === 2, 'the new one is used')
    expect(a.statuses).toEqual(['b up'])
    second.socket.destroy()
    await until(() => a.statuses.length === 2, 'the node is told')
    expect(a.statuses).toEqual(['b up', 'b reset'])
  })

  it.each(['destroy', 'resetAndDestroy'] as const)(
    "TcpTransport reports a peer's status as 'reset' only once when both connections to the peer are cut by socket.%s()",
    async (how) => {
      const a = await started('a')
      const both = [await RawSocket.accepted(a, 'b', 'control'), await RawSocket.accepted(a, 'b', 'bulk')]
      await until(() => a.statuses.length === 1, 'b is up')
      for (const { socket } of both) socket[how]()
      const c = await RawSocket.accepted(a, 'c')
      await until(() => a.statuses.includes('c up'), 'something later was told')
      expect(a.statuses.filter((status) => status.startsWith('b'))).toEqual(['b up', 'b reset'])
      c.socket.destroy()
    },
  )

  it("after one of a peer's two connections drops, TcpTransport reports the peer as 'up' again when a message arrives on the remaining connection", async () => {
    const a = await started('a')
    const lost = await RawSocket.accepted(a, 'b', 'control')
    const living = await RawSocket.accepted(a, 'b', 'bulk')
    lost.socket.destroy()
    await until(() => a.statuses.length === 2, 'the node is told of the loss')
    const message = frame(KIND.message, encodeMessage(bulk(1, 10)))
    living.socket.write(Buffer.concat([message, message]))
    await until(() => a.received.length === 2, 'both have come')
    expect(a.statuses).toEqual(['b up', 'b reset', 'b up'])
  })

  it('TcpTransport reconnects to a member at its new address', async () => {
    const a = await started('a')
    const old = await started('b')
    a.send(old, control(1))
    await until(() => old.received.length === 1, 'the old place is reached')
    const moved = await started('b')
    await until(() => {
      a.send(moved, control(2))
      return moved.received.length > 0
    }, 'the new place is reached')
    expect(old.received).toEqual(['a readIndexRequest 1'])
    expect(a.statuses.slice(0, 2)).toEqual(['b up', 'b closed'])
  })

  it('a failed dial drops the queued messages and is retried only after a backoff', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const a = await started('a', onFakeTimersOnly())
    const gone = new Node('b')
    const address = await gone.transport.listen()
    await gone.transport.stop()
    for (let number = 0; number < 1000; number += 1) a.transport.send({ id: 'b', address }, control(number))
    await until(() => a.transport.counters.failedDials === 1, 'the dial has failed')
    expect(a.transport.counters.droppedMessages).toBe(1000)
    expect(a.warnings).toEqual([expect.stringMatching(/'b' at 127\.0\.0\.1:\d+ was closed: ECONNREFUSED/)])
    a.transport.send({ id: 'b', address }, control(1))
    a.transport.send({ id: 'b', address }, control(2))
    for (let turn = 0; turn < 200; turn += 1) await new Promise((resolve) => setImmediate(resolve))
    expect(a.transport.counters.failedDials).toBe(1)
    vi.advanceTimersByTime(50)
    await until(() => a.transport.counters.failedDials === 2, 'it was tried again by itself')
    expect(a.transport.counters.droppedMessages).toBe(1002)
  })

  it("a peer's probe of this node's address keeps the messages that wait for a backoff to end", async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const a = await started('a', onFakeTimersOnly())
    const first = await started('b')
    const to = { id: 'b', address: first.address }
    a.transport.send(to, control(1))
    await until(() => first.received.length === 1, 'they are connected')
    await first.transport.stop()
    await until(() => a.statuses.includes('b reset'), 'the connection is lost')
    const second = await started('b', { listen: to.address })
    a.transport.send(to, control(2))
    const probe = await RawSocket.to(a.address)
    probe.socket.write(hello('b'))
    await until(() => probe.received.equals(hello('a')), 'the probe is answered')
    probe.socket.end()
    await until(() => probe.isClosed, 'the probe has ended')
    expect(a.transport.counters.droppedMessages).toBe(0)
    vi.advanceTimersByTime(50)
    await until(() => second.received.length === 1, 'the message has come')
  })

  // Parity: C send.evictOldPending
  it('while TcpTransport is still connecting, it drops new entries once maxQueuedBytes is reached, but still queues control messages', async () => {
    const a = await started('a', { maxFrameBytes: 1024 * 1024, maxQueuedBytes: 1024 * 1024 })
    const b = await started('b')
    for (let number = 1; number <= 20; number += 1) {
      a.send(b, number <= 10 ? bulk(number, 100 * 1024) : entries(100 * 1024))
    }
    expect(a.transport.counters.droppedMessages).toBe(10)
    a.send(b, control(99))
    await until(() => b.received.length === 11, 'what was within the budget has come')
    const bulkSeen = b.received.filter((each) => each.includes('proposeRequest'))
    expect(bulkSeen).toEqual(Array.from({ length: 10 }, (_, place) => `a proposeRequest ${place + 1}`))
    expect(b.received).toContain('a readIndexRequest 99')
    expect(a.transport.counters.droppedMessages).toBe(10)
  })

  // Parity: C send.closeDuringWrite
  it('messages sent just before stop() are still delivered', async () => {
    const a = await started('a')
    const b = await started('b')
    a.send(b, control(1))
    await until(() => b.received.length === 1, 'they are connected')
    for (let number = 2; number <= 100; number += 1) a.send(b, control(number))
    await a.transport.stop()
    await until(() => b.statuses.includes('a reset'), 'b is told')
    expect(b.received).toHaveLength(100)
  })

  it('messages sent in one event loop turn are coalesced into a few writes', async () => {
    const a = await started('a')
    const peer = await RawSocket.accepted(a, 'b')
    await until(() => a.statuses.length === 1, 'b is up')
    peer.chunks = 0
    for (let number = 0; number < 200; number += 1) a.transport.send({ id: 'b' }, control(number))
    await until(() => peer.kinds.length === 200, 'all have come')
    expect(peer.chunks).toBeLessThan(10)
    peer.socket.destroy()
  })

  it('each follower receives the exact appendEntries messages sent to it, even when consecutive ones barely differ', async () => {
    const leader = await started('a')
    const followers = [await started('b'), await started('c')]
    const heard = followers.map((follower) => {
      const messages: Message[] = []
      vi.spyOn(follower, 'receive').mockImplementation((_, message) => void messages.push(message))
      return messages
    })
    const entry = { index: 1, term: 1, type: 'command', timestamp: 5, data: Uint8Array.of(1) } as const
    const first = {
      type: 'appendEntries',
      term: 1,
      addedAt: 0,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
    } as const
    const messages: readonly Message[] = [
      { ...first, entries: [entry] },
      { ...first, entries: [entry] },
      { ...first, entries: [entry], leaderCommit: 1 },
      { ...first, entries: [entry], addedAt: 1 },
      { ...first, entries: [entry], term: 2 },
      { ...first, entries: [{ ...entry, data: Uint8Array.of(2) }] },
      { ...first, entries: [] },
      { ...first, entries: [], prevLogTerm: 1 },
      { ...first, entries: [], prevLogIndex: 1 },
    ]
    for (const message of messages) for (const follower of followers) leader.send(follower, message)
    await until(() => heard.every(({ length }) => length === messages.length), 'both have heard all')
    expect(heard).toEqual([messages, messages])
  })

  it("TcpTransport's counters record messages that are oversized, unencodable or sent to an invalid address, and later messages are still delivered", async () => {
    const a = await started('a', { maxFrameBytes: 4096 })
    const b = await started('b')
    a.send(b, bulk(1, 4096))
    a.send(b, { type: 'readIndexRequest', term: -1, boot: 1, number: 2, byLease: false })
    a.transport.send({ id: 'nobody' }, control(3))
    a.transport.send({ id: 'b', address: 'no address' }, control(4))
    a.transport.send({ id: 'b', address: '127.0.0.1:0' }, control(5))
    expect(a.transport.counters).toMatchObject({ unsendableMessages: 2, droppedMessages: 3, failedDials: 2 })
    a.send(b, control(6))
    await until(() => b.received.length > 0, 'the next one arrives')
    expect(b.received).toEqual(['a readIndexRequest 6'])
  })
})

describe('TcpTransport, announcing', () => {
  it('TcpTransport.announceTo() connects to a peer without sending a message, so the peer can send to this node without knowing its address', async () => {
    const a = await started('a')
    const b = await started('b')
    a.transport.announceTo({ id: 'b', address: b.address })
    await until(() => b.statuses.length > 0, 'b hears of a')
    b.transport.send({ id: 'a' }, control(1))
    await until(() => a.received.length > 0, 'a has the message')
    expect([b.statuses, b.received]).toEqual([['a up'], []])
  })

  it('TcpTransport does not fall back to plaintext after a TLS connection attempt made by announceTo() is cut off', {
    tags: 'slow',
  }, async () => {
    const a = await started('a', { secret: 'a secret of more than sixteen characters', insecure: true })
    const isTls: boolean[] = []
    const server = createServer((socket) => {
      socket.on('error', () => {})
      socket.once('data', (chunk: Buffer) => {
        isTls.push(chunk[0] === 0x16)
        socket.destroy()
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    cleanups.push(() => server.close())
    const to = { id: 'b', address: `127.0.0.1:${(server.address() as AddressInfo).port}` }
    a.transport.announceTo(to)
    await until(() => a.transport.counters.failedDials === 1, 'the attempt fails')
    a.transport.send(to, control(1))
    await until(() => isTls.length > 1, 'it dials again')
    expect(isTls.slice(0, 2)).toEqual([true, true])
  })

  it('TcpTransport warns about an unreachable peer when sending a message, but not when only opening a connection with announceTo()', async () => {
    const a = await started('a')
    const b = await started('b')
    const to = { id: 'b', address: b.address }
    await b.transport.stop()
    a.transport.announceTo(to)
    await until(() => a.transport.counters.failedDials === 1, 'the attempt fails')
    expect(a.warnings).toEqual([])
    a.transport.send(to, control(1))
    await until(() => a.transport.counters.failedDials === 2, 'the next attempt fails')
    expect(a.warnings).toEqual([expect.stringMatching(/^the connection with 'b' .* ECONNREFUSED/)])
  })
})
