// `socketIoAdapter` with the real servers and clients of Socket.IO.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { consoleLogger, MemoryNetwork, memoryStorage, RaftError } from 'helios-raft'
import { type ClusterOptions, openCluster, type SocketIoAdapterOptions, socketIoAdapter } from 'helios-raft/cluster'
import { Server } from 'socket.io'
import { Adapter, ClusterAdapterWithHeartbeat } from 'socket.io-adapter'
import { io as dial, type Socket } from 'socket.io-client'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'

const next = (socket: Socket, event: string): Promise<unknown[]> =>
  new Promise((resolve) => socket.once(event, (...values: unknown[]) => resolve(values)))

async function clientAt(port: number, namespace = '/'): Promise<Socket> {
  const options = { transports: ['websocket'], reconnection: false, forceNew: true }
  const socket = dial(`http://127.0.0.1:${port}${namespace}`, options)
  onTestFinished(() => void socket.close())
  await next(socket, 'connect')
  return socket
}

async function serve(place: ClusterOptions, options?: SocketIoAdapterOptions) {
  const node = { logger: consoleLogger('silent'), electionTimeoutMs: 300, heartbeatIntervalMs: 50 }
  const cluster = await openCluster({ storage: memoryStorage(), node, ...place })
  const http = createServer().listen(0, '127.0.0.1')
  const io = new Server(http, { adapter: socketIoAdapter(cluster, ClusterAdapterWithHeartbeat, options) })
  onTestFinished(async () => {
    await io.close()
    await cluster.node.stop({ transferMs: 0 })
    await cluster.close()
  })
  await once(http, 'listening')
  const { port } = http.address() as AddressInfo
  return { cluster, io, port, client: await clientAt(port) }
}

const knows = (io: Server, count: number): Promise<unknown> =>
  poll(async () => (await io.of('/').adapter.serverCount()) === count)

/**
 * Starts two servers whose heartbeat interval exceeds any test's duration, so they must discover each other without
 * heartbeats.
 */
async function two() {
  const network = new MemoryNetwork()
  const rare = { heartbeatInterval: 3_600_000, heartbeatTimeout: 7_200_000 }
  const start = (id: string) => serve({ id, members: { a: 'a', b: 'b' }, transport: network.transport(id) }, rare)
  const [a, b] = await Promise.all([start('a'), start('b')])
  await Promise.all([knows(a.io, 2), knows(b.io, 2)])
  return { network, a, b }
}

describe('socketIoAdapter', () => {
  it('the first fetchSockets or serverSideEmitWithAck in a new Socket.IO namespace includes the other servers', async () => {
    const { a, b } = await two()
    for (const name of ['/one', '/two']) b.io.of(name).on('who', (answer: (id: string) => void) => answer('b'))
    await clientAt(b.port, '/one')
    expect(await a.io.of('/one').fetchSockets()).toHaveLength(1)
    expect(await a.io.of('/two').serverSideEmitWithAck('who')).toEqual(['b'])
    expect(await a.io.of('/only-here').fetchSockets()).toEqual([])
  })

  it('serverCount includes a Socket.IO server that created the namespace after an earlier serverCount call', async () => {
    const { a, b } = await two()
    expect(await a.io.of('/late').adapter.serverCount()).toBe(1)
    b.io.of('/late')
    expect(await a.io.of('/late').adapter.serverCount()).toBe(2)
  })

  it("the Socket.IO adapter finds the other servers even if Socket.IO doesn't call init, as before version 4.8.2", async () => {
    const { a, b } = await two()
    await new Promise((resolve) => b.io.of('/old').on('connection', resolve) && void clientAt(b.port, '/old'))
    const adapter = new (a.io.adapter() as any)({ name: '/old', server: a.io, sockets: new Map() })
    onTestFinished(() => adapter.close())
    expect(await adapter.serverCount()).toBe(2)
  })

  it('the Socket.IO adapter delivers packets of several MB in order with the small packets around them', async () => {
    const { a, b } = await two()
    const lengths: number[] = []
    b.client.on('news', ({ length }: string | Buffer) => lengths.push(length))
    for (const value of ['a', 'é'.repeat(3_000_000), Buffer.alloc(2_000_000), 'bc']) a.io.emit('news', value)
    await poll(() => lengths.length === 4)
    expect(lengths).toEqual([1, 3_000_000, 2_000_000, 2])
  })

  it('the Socket.IO adapter delivers every message of a 30 MB burst to a server that keeps reading', async () => {
    const { a, b } = await two()
    const missed = vi.fn()
    for (const { io } of [a, b]) io.of('/').adapter.on('missed', missed)
    let count = 0
    b.io.on('news', () => (count += 1))
    for (let at = 0; at < 3_000; at++) a.io.serverSideEmit('news', 'x'.repeat(10_000))
    await poll(() => count === 3_000 || missed.mock.calls.length > 0)
    expect(missed).not.toHaveBeenCalled()
  })

  it('socketIoAdapter delivers the same payload to clients of another process as to local clients', async () => {
    const { a, b } = await two()
    class Order {
      readonly at = new Date(0)
      readonly picture = Buffer.from([1, 2])
      readonly note = undefined
    }
    const ofClient: unknown = JSON.parse('{"__proto__":"\\ud800"}')
    const heard = Promise.all([next(a.client, 'news'), next(b.client, 'news')])
    a.io.emit('news', new Order(), [Uint16Array.of(1, 2).subarray(1), new ArrayBuffer(1)], ofClient, undefined)
    const [own, other] = await heard
    expect(other).toEqual(own)
    expect(other[0]).toEqual({ at: '1970-01-01T00:00:00.000Z', picture: Buffer.from([1, 2]) })
  })

  it('socketIoAdapter respects rooms and namespaces, and returns acknowledgements', async () => {
    const { a, b } = await two()
    for (const { io } of [a, b]) io.of('/admin')
    const admin = await clientAt(b.port, '/admin')
    const member = await clientAt(b.port)
    for (const [name, socket] of Object.entries({ admin, member, other: b.client })) {
      socket.on('who', (answer: (name: string) => void) => answer(name))
    }
    a.io.in(member.id!).socketsJoin('lobby')
    expect(await a.io.to('lobby').timeout(20_000).emitWithAck('who')).toEqual(['member'])
    expect(await a.io.of('/admin').timeout(20_000).emitWithAck('who')).toEqual(['admin'])
  })

  it("the Socket.IO adapter emits a 'missed' event when a broadcast from another process is lost in a network partition", async () => {
    const { network, a, b } = await two()
    const told = once(b.io.of('/').adapter, 'missed')
    // The partition must drop only the test's packet. The adapters announce themselves whenever a configuration
    // commits, which a new cluster may do at any time, so stop that. `fetchSockets` waits for the outstanding replies.
    for (const { io } of [a, b]) vi.spyOn(io.of('/').adapter, 'init').mockImplementation(() => {})
    await b.io.fetchSockets()
    network.partition(['a'], ['b'])
    a.io.emit('news', 1)
    await new Promise(setImmediate)
    network.heal()
    expect(await told).toEqual([{ from: 'a', missed: 1 }])
  })

  it('socketIoAdapter warns about an oversized packet or a throwing listener, and keeps working', async () => {
    const { a, b } = await two()
    b.io.on('order', () => {
      throw new Error('out of stock')
    })
    const warning = async (): Promise<string> => String((await once(process, 'warning'))[0])
    a.io.to('nobody').emit('news', Buffer.alloc(64 * 2 ** 20))
    expect(await warning()).toMatch(/was not sent: .*may take 67108864/)
    a.io.serverSideEmit('order')
    expect(await warning()).toMatch(/was not handled: .*out of stock/)
    expect(await a.io.fetchSockets()).toHaveLength(2)
  })

  it('socketIoAdapter throws if given the wrong Socket.IO base class, or a heartbeatInterval that is not less than heartbeatTimeout', async () => {
    const { cluster } = await serve({ id: 'a', transport: new MemoryNetwork().transport('a') })
    expect(() => socketIoAdapter(cluster, Adapter)).toThrow(/give ClusterAdapterWithHeartbeat/)
    const late = { heartbeatInterval: 10_000 }
    expect(() => socketIoAdapter(cluster, ClusterAdapterWithHeartbeat, late)).toThrow(/more than heartbeatInterval/)
  })

  it('socketIoAdapter points out a missing await when it is given a promise', () => {
    expect(() => socketIoAdapter(Promise.resolve() as never, ClusterAdapterWithHeartbeat)).toThrow(/await openCluster/)
  })

  it('socketIoAdapter warns about connectionStateRecovery once, not once per namespace', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const { cluster } = await serve({ id: 'a', transport: new MemoryNetwork().transport('a') })
    const adapter = socketIoAdapter(cluster, ClusterAdapterWithHeartbeat)
    const io = new Server(createServer(), { adapter, connectionStateRecovery: {} })
    io.of('/other')
    await io.close()
    expect(warn.mock.calls).toEqual([[expect.stringContaining('connectionStateRecovery'), 'HeliosRaftWarning']])
  })

  it('a broadcast with acknowledgements completes without a process that has exited', async () => {
    const { a, b } = await two()
    a.client.on('question', (answer: (text: string) => void) => answer('yes'))
    await b.cluster.node.stop({ transferMs: 0 })
    expect(await a.io.timeout(20_000).emitWithAck('question')).toEqual(['yes'])
  })

  it("Socket.IO's fetchSockets() waits for a disconnected process that may be running, until a new one takes its id", async () => {
    const network = new MemoryNetwork()
    const storage = memoryStorage()
    const rare = { heartbeatInterval: 3_600_000, heartbeatTimeout: 7_200_000 }
    const placeOf = (id: string) => ({ id, members: { a: 'a', b: 'b' }, transport: network.transport(id) })
    const place = placeOf('a')
    const [a, b] = await Promise.all([serve(place, rare), serve({ ...placeOf('b'), storage }, rare)])
    await knows(a.io, 2)
    vi.spyOn(place.transport, 'whoIsAt').mockRejectedValue(new RaftError('RAFT_TIMEOUT', 'no handshake'))
    await b.cluster.node.stop({ transferMs: 0 })
    await expect(a.io.timeout(500).fetchSockets()).rejects.toThrow('missing 1 responses')
    const again = await serve({ ...placeOf('b'), storage }, rare)
    await knows(again.io, 2)
    expect((await a.io.fetchSockets()).map(({ id }) => id)).toEqual([a.client.id, again.client.id])
  })

  it("Socket.IO's fetchSockets() returns the sockets of the surviving processes when one process crashes during the call, without waiting for heartbeatTimeout", async () => {
    const [a = '', b = ''] = await freeAddresses(2)
    const heartbeats = { heartbeatInterval: 100, heartbeatTimeout: 3_600_000 }
    const servers = await Promise.all(['a', 'b'].map((id) => serve({ id, members: { a, b } }, heartbeats)))
    const { io } = servers[0]!
    const child = fork(new URL('./socket-io-server.mjs', import.meta.url), [
      JSON.stringify({ place: { id: 'c', join: a }, heartbeats }),
    ])
    onTestFinished(() => void child.kill('SIGKILL'))
    const doomed = await clientAt((await once(child, 'message'))[0] as number)
    await knows(io, 3)
    expect(await io.timeout(20_000).fetchSockets()).toHaveLength(3)

    await doomed.emitWithAck('doom')
    const [sockets, [, signal]] = await Promise.all([io.timeout(20_000).fetchSockets(), once(child, 'exit')])
    expect(signal).toBe('SIGKILL')
    expect(sockets.map(({ id }) => id)).toEqual(servers.map(({ client }) => client.id))
  })
})
