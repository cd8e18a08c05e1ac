// Unknown, misbehaving and dead peers can't harm a node over TCP: no message is delivered before an accepted hello, and
// frames, queues and connections are bounded.
import { encodeMessage } from 'helios-raft'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { bulk, control, entries, frame, hello, KIND, Node, RawSocket, RawServer, until } from './support.js'

const cleanups: (() => unknown)[] = []

async function started(id: string, options?: ConstructorParameters<typeof Node>[1]): Promise<Node> {
  const node = new Node(id, options)
  await node.transport.start(node)
  cleanups.push(() => node.transport.stop())
  return node
}

async function stranger(node: Node, from?: string): Promise<RawSocket> {
  const each = await RawSocket.to(node.address, from)
  cleanups.push(() => each.socket.destroy())
  return each
}

async function accepted(node: Node, id: string, lane?: 'control' | 'bulk'): Promise<RawSocket> {
  const each = await RawSocket.accepted(node, id, lane)
  cleanups.push(() => each.socket.destroy())
  return each
}

async function server(id: string | null): Promise<RawServer> {
  const each = await (id === null ? RawServer.listen() : RawServer.answering(id))
  cleanups.push(() => each.close())
  return each
}

/** Fakes only the sweep interval; real I/O continues. */
function holdSweeps(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
}

/** Runs `count` sweeps, letting the effects of each one settle. */
async function sweep(count: number): Promise<void> {
  for (let done = 0; done < count; done += 1) {
    vi.advanceTimersByTime(500)
    for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve))
  }
}

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
  vi.useRealTimers()
})

describe('TcpTransport and unknown clients', () => {
  // Parity: C recv.badProtocol
  it.each([
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'), /it begins with 0x4745, which is not ours/],
    ['the beginning of TLS', Buffer.from([0x16, 3, 1, ...Buffer.alloc(20)]), /this node has neither tls nor a secret/],
    ['zeros', Buffer.alloc(100), /it begins with 0x0000/],
    ['a message before the hello', frame(KIND.message, encodeMessage(control(1))), /a message came before the hello/],
    ['a ping before the hello', frame(KIND.ping), /a ping came before the hello/],
    ['a refusal before the hello', frame(KIND.refused), /a refusal came before the hello/],
    ['a broken CRC', Buffer.concat([hello('n').subarray(0, -1), Buffer.from('!')]), /its CRC is/],
  ])('TcpTransport closes a connection that sends %s', async (_, bytes, reason) => {
    const a = await started('a')
    const attacker = await stranger(a)
    attacker.socket.write(bytes)
    await until(() => attacker.isClosed, 'the stranger is cut off')
    expect(attacker.received).toHaveLength(0)
    expect(a.transport.counters.rejectedFrames).toBe(1)
    expect(a.warnings).toEqual([expect.stringMatching(reason)])
    expect([a.received, a.statuses]).toEqual([[], []])
  })

  it('TcpTransport closes a connection that announces a frame of more than 512 bytes before completing the handshake (H91)', async () => {
    const a = await started('a')
    const attacker = await stranger(a)
    attacker.socket.write(frame(KIND.controlHello, Buffer.alloc(513)).subarray(0, 12))
    await until(() => attacker.isClosed, 'the stranger is cut off')
    expect(a.warnings).toEqual([expect.stringMatching(/it claims 513 bytes, 512 are allowed here/)])
  })

  // Parity: C recv.badSize
  it("TcpTransport closes a peer's connection as soon as a frame header announces a size above maxFrameBytes (H91)", async () => {
    const a = await started('a', { maxFrameBytes: 4096 })
    const peer = await accepted(a, 'b')
    const tooLong = frame(KIND.message, Buffer.alloc(4096 - 12 + 1)).subarray(0, 12)
    peer.socket.write(tooLong)
    await until(() => peer.isClosed, 'the peer is cut off')
    expect(a.warnings).toEqual([expect.stringMatching(/it claims 4085 bytes, 4084 are allowed here/)])
    await until(() => a.statuses.length === 2, 'the node is told')
    expect(a.statuses).toEqual(['b up', 'b closed'])
  })

  // Parity: C recv.badType
  it("an undecodable message closes only its sender's connection (H103)", async () => {
    const a = await started('a')
    const broken = await accepted(a, 'constructor')
    const healthy = await accepted(a, '__proto__')
    broken.socket.write(frame(KIND.message, Buffer.from([1, 99, 0, 0, 0, 0, 0, 0])))
    await until(() => broken.isClosed, 'the broken peer is cut off')
    healthy.socket.write(frame(KIND.message, encodeMessage(control(5))))
    await until(() => a.received.length === 1, 'the other peer is heard')
    expect(a.received).toEqual(['__proto__ readIndexRequest 5'])
    expect(a.statuses).toEqual(['constructor up', '__proto__ up', 'constructor closed'])
    expect(a.warnings).toEqual([expect.stringMatching(/'constructor' at 127\.0\.0\.1:\d+ .*its type 99 is unknown/)])
  })

  it("when TcpTransport refuses a peer's handshake, it sends back only an error code and delivers none of the peer's messages", async () => {
    const a = await started('a')
    a.refused.add('b')
    const attacker = await stranger(a)
    attacker.socket.write(Buffer.concat([hello('b'), frame(KIND.message, encodeMessage(control(1)))]))
    await until(() => attacker.isClosed, 'the stranger is cut off')
    expect(attacker.received).toEqual(frame(KIND.refused, Buffer.from('RAFT_IDENTITY')))
    expect([a.received, a.statuses]).toEqual([[], []])
    expect(a.transport.counters.rejectedHellos).toBe(1)
  })

  it("TcpTransport refuses a peer that claims this node's id", async () => {
    const a = await started('a')
    const attacker = await stranger(a)
    attacker.socket.write(hello('a'))
    await until(() => attacker.isClosed, 'the stranger is cut off')
    expect(a.warnings).toEqual([expect.stringMatching(/has the id 'a', as this node does/)])
  })

  it('TcpTransport does not report a peer as up if the peer sends a valid hello message but never completes the handshake', async () => {
    const a = await started('a')
    const attacker = await stranger(a)
    attacker.socket.write(hello('b'))
    await until(() => attacker.received.length > 0, 'the node has said hello')
    attacker.socket.destroy()
    const peer = await accepted(a, 'c')
    await until(() => a.statuses.length > 0, 'the next peer is up')
    expect(a.statuses).toEqual(['c up'])
    peer.socket.destroy()
  })

  it('a connected peer is not reported as lost when another connection starts a handshake with its id and drops', async () => {
    const a = await started('a')
    await accepted(a, 'b')
    await until(() => a.statuses.length === 1, 'b is up')
    const attacker = await stranger(a)
    attacker.socket.write(hello('b'))
    await until(() => attacker.received.length > 0, 'the node has said hello')
    attacker.socket.destroy()
    await until(() => attacker.isClosed, 'the stranger is gone')
    await accepted(a, 'c')
    await until(() => a.statuses.length === 2, 'something later was told')
    expect(a.statuses).toEqual(['b up', 'c up'])
  })

  // Parity: C tcp_listen.peerAbort
  it('TcpTransport still accepts a peer after many clients have disconnected mid-handshake, as their handshake slots are freed', async () => {
    const a = await started('a')
    const whole = hello('b')
    // Twice the number of handshake slots per address.
    for (let cut = 0; cut < 16; cut++) {
      const stranger = await RawSocket.to(a.address)
      stranger.socket.write(whole.subarray(0, cut))
      if (cut % 2 === 0) stranger.socket.resetAndDestroy()
      else stranger.socket.end()
      await until(() => stranger.isClosed, 'it is gone')
    }
    await RawSocket.accepted(a, 'b')
    await until(() => a.statuses.length === 1, 'b is up')
    expect(a.statuses).toEqual(['b up'])
  })

  it('a client that does not complete its hello within five seconds is disconnected (slow loris)', async () => {
    holdSweeps()
    const a = await started('a')
    const attacker = await stranger(a)
    const bytes = hello('b')
    for (let second = 0; second < 9; second += 1) {
      attacker.socket.write(bytes.subarray(second, second + 1))
      await sweep(1)
    }
    expect(attacker.isClosed).toBe(false)
    await sweep(1)
    await until(() => attacker.isClosed, 'the stranger is cut off')
    expect(a.transport.counters.lateHellos).toBe(1)
  })

  it('TcpTransport allows eight unfinished handshakes per IP address, refuses a ninth, and accepts connections again once the eight time out', async () => {
    holdSweeps()
    const a = await started('a')
    const silent = await Promise.all(Array.from({ length: 8 }, () => stranger(a)))
    const ninth = await stranger(a)
    await until(() => ninth.isClosed, 'the ninth is refused')
    expect(a.transport.counters.rejectedConnections).toBe(1)
    expect(silent.some(({ isClosed }) => isClosed)).toBe(false)
    await sweep(10)
    await until(() => silent.every(({ isClosed }) => isClosed), 'the eight are cut off')
    await accepted(a, 'b')
  })

  // Other systems have only one loopback address.
  it.runIf(has('linux'))('a known member can reconnect while unknown clients hold all handshake slots', async () => {
    holdSweeps()
    const a = await started('a')
    const before = await accepted(a, 'b')
    await until(() => a.statuses.length > 0, 'b is up')
    before.socket.destroy()
    const silent = await Promise.all(Array.from({ length: 64 }, (_, at) => stranger(a, `127.0.1.${1 + (at % 8)}`)))
    const late = await stranger(a, '127.0.1.9')
    await until(() => late.isClosed, 'there is no place for another stranger')
    await accepted(a, 'b')
    expect(silent.some(({ isClosed }) => isClosed)).toBe(false)
  })
})

describe('TcpTransport and misconfigured or unresponsive peers', () => {
  it('no message is sent to a node whose id differs from the one dialled, as with swapped addresses (H47)', async () => {
    const a = await started('a')
    const b = await started('b')
    const c = await started('c')
    a.transport.send({ id: 'b', address: c.address }, control(1))
    await until(() => a.transport.counters.rejectedHellos === 1, 'a has refused c')
    await until(() => c.transport.counters.refusedByPeers === 1, 'c was told')
    expect(a.warnings).toEqual([
      expect.stringMatching(/the node at 127\.0\.0\.1:\d+ is 'c', not 'b': check the addresses/),
    ])
    expect([b.received, c.received, a.statuses, c.statuses]).toEqual([[], [], [], []])
  })

  it('a refused node logs the error code that the peer sent', async () => {
    const a = await started('a')
    const b = await started('b')
    b.refused.add('a')
    a.send(b, control(1))
    await until(() => a.transport.counters.refusedByPeers === 1, 'a was refused')
    expect(a.warnings).toEqual([
      expect.stringMatching(/'b' at .* refused our hello with RAFT_IDENTITY; its log says why/),
    ])
    expect([a.statuses, b.statuses, b.received]).toEqual([[], [], []])
  })

  it('the send queue for a peer that never reads is bounded (H93)', { tags: 'slow' }, async () => {
    const a = await started('a', { maxFrameBytes: 1024 * 1024, maxQueuedBytes: 4 * 1024 * 1024 })
    const deaf = await server('b')
    const healthy = await started('c')
    a.transport.send({ id: 'b', address: deaf.address }, bulk(0, 1))
    await until(() => a.statuses.includes('b up'), 'b is up')
    for (const { socket } of deaf.accepted) socket.pause()
    const message = entries(256 * 1024)
    const before = process.memoryUsage().arrayBuffers
    let grownBytes = 0
    for (let round = 0; round < 40; round += 1) {
      for (let count = 0; count < 40; count += 1) {
        a.transport.send({ id: 'b', address: deaf.address }, message)
        a.transport.send({ id: 'b', address: deaf.address }, control(count))
      }
      a.send(healthy, control(round))
      await new Promise((resolve) => setImmediate(resolve))
      grownBytes = Math.max(grownBytes, process.memoryUsage().arrayBuffers - before)
    }
    // 400 MiB were offered. What the queue holds is bounded; the rest is garbage of messages that were dropped.
    expect(a.transport.counters.droppedMessages).toBeGreaterThan(1400)
    expect(grownBytes).toBeLessThan(200 * 1024 * 1024)
    await until(() => healthy.received.length === 40, 'the other peer has got everything')
    expect(a.statuses).not.toContain('b closed')
  })

  it('a connection that goes silent is closed and dialled again (H95)', async () => {
    holdSweeps()
    const a = await started('a')
    const dead = await server('b')
    a.transport.send({ id: 'b', address: dead.address }, control(1))
    await until(() => a.statuses.length === 1, 'b is up')
    for (const { socket } of dead.accepted) socket.removeAllListeners('data').pause()
    await sweep(12)
    expect(a.statuses).toEqual(['b up'])
    await sweep(1)
    await until(() => a.statuses.length === 2, 'the node is told')
    expect(a.statuses).toEqual(['b up', 'b closed'])
    expect(a.transport.counters.silentPeers).toBe(1)
    await until(() => {
      a.transport.send({ id: 'b', address: dead.address }, control(2))
      return a.statuses.length === 3
    }, 'b is up again')
    expect(dead.accepted).toHaveLength(2)
  })

  it('an idle peer is pinged, and stays connected as long as it responds', async () => {
    holdSweeps()
    const a = await started('a')
    const b = await started('b')
    a.send(b, control(1))
    a.send(b, bulk(2, 10))
    await until(() => b.received.length === 2, 'b has got both')
    await sweep(60)
    a.send(b, control(3))
    a.send(b, bulk(4, 10))
    await until(() => b.received.length === 4, 'b has got the others')
    expect([a.statuses, b.statuses]).toEqual([['b up'], ['a up']])
    expect(a.transport.counters.silentPeers + b.transport.counters.silentPeers).toBe(0)
  })
})
