// A connected peer is always reachable: while one lane has no connection, the other lane's connection carries both.
import { encodeMessage } from 'helios-raft'
import { afterEach, describe, expect, it, vi } from 'vitest'
import {
  bulk,
  control,
  frame,
  helloWithBootCount,
  KIND,
  Node,
  onFakeTimersOnly,
  RawSocket,
  RawServer,
  until,
} from './support.js'

const cleanups: (() => unknown)[] = []

async function started(id: string, options?: ConstructorParameters<typeof Node>[1]): Promise<Node> {
  const node = new Node(id, options)
  await node.transport.start(node)
  cleanups.push(() => node.transport.stop())
  return node
}

async function accepted(node: Node, id: string, lane?: 'control' | 'bulk'): Promise<RawSocket> {
  const each = await RawSocket.accepted(node, id, lane)
  cleanups.push(() => each.socket.destroy())
  await until(() => node.statuses.includes(`${id} up`), `${id} is up`)
  return each
}

/** Starts a server that accepts and never responds, so a dial neither succeeds nor fails. */
async function silentServer(): Promise<RawServer> {
  const server = await RawServer.listen()
  cleanups.push(() => server.close())
  return server
}

const messagesOf = ({ kinds }: RawSocket): number => kinds.filter((kind) => kind === KIND.message).length

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn += 1) await new Promise((resolve) => setImmediate(resolve))
}

afterEach(async () => {
  vi.useRealTimers()
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

describe('TcpTransport, with one connection for both lanes', () => {
  it.each([
    ['control', 'bulk'],
    ['bulk', 'control'],
  ] as const)(
    "TcpTransport falls back to a peer's %s connection while the attempt to open the %s connection hangs",
    async (living, missing) => {
      const a = await started('a')
      const silent = await silentServer()
      const b = await accepted(a, 'b', living)
      const to = { id: 'b', address: silent.address }
      for (let number = 0; number < 3; number += 1) {
        a.transport.send(to, missing === 'bulk' ? bulk(number, 10) : control(number))
      }
      await until(() => messagesOf(b) === 3, 'all three have come')
      await until(() => silent.accepted.length === 1, 'the missing connection is dialled')
      expect(a.transport.counters.droppedMessages).toBe(0)
    },
  )

  it('when TcpTransport has only one connection to a peer, a control message overtakes the queued bulk messages (H94)', async () => {
    const a = await started('a')
    const silent = await silentServer()
    const b = await accepted(a, 'b', 'control')
    const to = { id: 'b', address: silent.address }
    for (let number = 0; number < 100; number += 1) a.transport.send(to, bulk(number, 10_000))
    a.transport.send(to, control(100))
    await until(() => messagesOf(b) === 7, 'what may be under way has come, and control behind it')
    const last = frame(KIND.message, encodeMessage(control(100)))
    expect(b.received.subarray(-last.length)).toEqual(last)
    b.socket.write(frame(KIND.pong))
    b.answerPings()
    await until(() => messagesOf(b) === 101, 'the rest has come too')
    expect(a.transport.counters.droppedMessages).toBe(0)
  })

  it('a control message queued behind one large message is not dropped (H94)', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] })
    const a = await started('a')
    const silent = await silentServer()
    const b = await accepted(a, 'b', 'control')
    const to = { id: 'b', address: silent.address }
    a.transport.send(to, bulk(1, 1024 * 1024))
    vi.advanceTimersByTime(1000)
    a.transport.send(to, control(2))
    expect(a.transport.counters.droppedMessages).toBe(0)
    await until(() => messagesOf(b) === 2, 'both have come')
  })

  it('TcpTransport keeps bulk messages in order when it switches them from the control connection to a newly opened bulk connection (H115)', async () => {
    const a = await started('a')
    const silent = await silentServer()
    const first = await accepted(a, 'b', 'control')
    const to = { id: 'b', address: silent.address }
    a.transport.send(to, bulk(1, 10))
    await until(() => messagesOf(first) === 1, 'it has come by the detour')
    const second = await accepted(a, 'b', 'bulk')
    await until(() => silent.accepted[0]?.isClosed === true, 'a needs no dial any more')
    a.transport.send(to, bulk(2, 10))
    await turns(50)
    expect([messagesOf(first), messagesOf(second)]).toEqual([1, 0])
    first.socket.write(frame(KIND.pong))
    await until(() => messagesOf(second) === 1, 'the peer has confirmed the first, and gets the second')
  })

  it('TcpTransport switches to a new bulk connection immediately if the control connection that carried the earlier bulk messages has closed', async () => {
    const a = await started('a')
    const silent = await silentServer()
    const first = await accepted(a, 'b', 'control')
    const to = { id: 'b', address: silent.address }
    a.transport.send(to, bulk(1, 10))
    await until(() => messagesOf(first) === 1, 'it has come by the detour')
    const second = await accepted(a, 'b', 'bulk')
    first.socket.destroy()
    await until(() => a.statuses.includes('b reset') && silent.accepted[0]?.isClosed === true, 'a has noticed both')
    a.transport.send(to, bulk(2, 10))
    await until(() => messagesOf(second) === 1, 'the next has come')
  })
})

describe('TcpTransport and half-open connections', () => {
  /** Connects as a peer whose hello includes its boot count, as a real node's does. */
  async function starts(node: Node, bootCount: number): Promise<RawSocket> {
    const stranger = await RawSocket.to(node.address)
    cleanups.push(() => stranger.socket.destroy())
    stranger.socket.write(helloWithBootCount('b', bootCount))
    await until(() => stranger.kinds.length === 1, 'the node has said hello')
    stranger.socket.write(frame(KIND.pong))
    return stranger
  }

  it("connections to a peer's previous incarnation are closed when the peer restarts (H95)", async () => {
    const a = await started('a')
    a.accept = () => 'b'
    const old = await RawServer.listen((stranger) => {
      stranger.socket.once('data', () => stranger.socket.write(helloWithBootCount('b', 1)))
    })
    cleanups.push(() => old.close())
    const to = { id: 'b', address: old.address }
    a.transport.send(to, control(1))
    await until(() => a.statuses.length === 1, 'the first start is up')
    const second = await starts(a, 2)
    await until(() => a.statuses.length === 3, 'the second start is up')
    expect(a.statuses).toEqual(['b up', 'b reset', 'b up'])
    a.transport.send(to, control(2))
    await until(() => messagesOf(second) === 1, 'it is spoken to')
  })

  it('a connection that a peer opens long after this node dialled it replaces the older, presumably half-open one (H95)', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    const a = await started('a')
    const server = await RawServer.answering('b')
    cleanups.push(() => server.close())
    const to = { id: 'b', address: server.address }
    a.transport.send(to, control(1))
    await until(() => a.statuses.length === 1, 'b is up')
    vi.advanceTimersByTime(6001)
    const newer = await accepted(a, 'b')
    await until(() => server.accepted[0]?.isClosed === true, 'ours is ended')
    a.transport.send(to, control(2))
    await until(() => messagesOf(newer) === 1, 'the newer one is used')
  })
})

describe('TcpTransport and peer addresses', () => {
  it("TcpTransport tries a peer's next address while the dial to the first one hangs", { tags: 'slow' }, async () => {
    const a = await started('a')
    const b = await started('b')
    const silent = await silentServer()
    a.transport.send({ id: 'b', address: silent.address, otherAddresses: [b.address] }, control(1))
    await until(() => b.received.length === 1, 'b is reached')
    await until(() => silent.accepted[0]?.isClosed === true, 'the other attempt is given up')
    expect(a.transport.counters).toMatchObject({ droppedMessages: 0, failedDials: 0 })
  })

  it("TcpTransport tries a peer's next address immediately when the first one refuses", async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const a = await started('a', onFakeTimersOnly())
    const b = await started('b')
    const gone = new Node('b')
    const address = await gone.transport.listen()
    await gone.transport.stop()
    a.transport.send({ id: 'b', address, otherAddresses: [b.address] }, control(1))
    await until(() => b.received.length === 1, 'b is reached')
    a.transport.send({ id: 'b', address, otherAddresses: [b.address] }, bulk(2, 100_000))
    await until(() => b.received.length === 2, 'b is reached on the other lane')
    expect(a.transport.counters).toMatchObject({ droppedMessages: 0, failedDials: 1 })
  })

  it('TcpTransport delivers messages to two members even if each is listening at the address recorded for the other', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const a = await started('a', onFakeTimersOnly())
    const b = await started('b')
    const c = await started('c')
    const reach = (): boolean => {
      a.transport.send({ id: 'b', address: c.address }, control(1))
      a.transport.send({ id: 'c', address: b.address }, control(1))
      return b.received.length > 0 && c.received.length > 0
    }
    await until(reach, 'both are reached')
    expect([a.statuses.toSorted(), a.transport.counters.rejectedHellos]).toEqual([['b up', 'c up'], 2])
  })

  it('TcpTransport.answersAt() checks whether a given peer is listening at an address, without disturbing existing connections', async () => {
    const a = await started('a')
    const b = await started('b')
    const c = await started('c')
    const silent = await silentServer()
    a.transport.send({ id: 'b', address: b.address }, control(1))
    await until(() => b.received.length === 1, 'b is reached')
    const answers = [b.address, c.address, 'b:0'].map((address) => a.transport.answersAt('b', address))
    expect(await Promise.all(answers)).toEqual([true, false, false])
    a.transport.send({ id: 'b', address: b.address }, control(2))
    await until(() => b.received.length === 2, 'b is reached as before')
    expect([a.statuses, b.statuses]).toEqual([['b up'], ['a up']])
    const last = a.transport.answersAt('b', silent.address)
    await until(() => silent.accepted.length === 1, 'the silent one is asked')
    await a.transport.stop()
    expect(await last).toBe(false)
  })
})
