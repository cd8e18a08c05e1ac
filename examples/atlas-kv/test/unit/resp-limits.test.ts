// Limits on what one client can consume in the RESP server: event loop time, memory, wall time and connection slots.
import { once } from 'node:events'
import { createConnection } from 'node:net'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ClientDescriptors } from '../../src/net/client-descriptors.js'
import { BATCH_COMMANDS, SILENT_MS, STALLED_MS } from '../../src/resp/limits.js'
import type { RespServer, RespServerOptions } from '../../src/resp/resp-server.js'
import { set } from './commands.js'
import { Client, respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

describe('the RESP server', () => {
  let node: SingleNode
  let server: RespServer
  const clients: Client[] = []

  async function listen(changes: Partial<RespServerOptions> = {}): Promise<void> {
    server = respServerOf(node, changes)
    await server.listen({ host: '127.0.0.1', port: 0 })
    server.serve()
  }

  async function connect(): Promise<Client> {
    const socket = createConnection({ host: '127.0.0.1', port: server.port })
    await once(socket, 'connect')
    const client = new Client(socket)
    clients.push(client)
    return client
  }

  beforeEach(() => {
    node = new SingleNode()
  })

  afterEach(async () => {
    for (const client of clients.splice(0)) client.socket.destroy()
    await server.close()
  })

  // Atlas KV promise: long pipeline
  it('the server processes a long pipeline of Redis commands in batches, and yields to the event loop between batches', {
    tags: 'slow',
  }, async () => {
    let clock = 0
    await listen({ now: () => clock++ })
    const client = await connect()
    let seen = 0
    let most = 0
    let isOver = false
    const look = (): void => {
      most = Math.max(most, server.host.counters.commandsProcessed - seen)
      seen = server.host.counters.commandsProcessed
      if (!isOver) setImmediate(look)
    }
    look()
    await client.exchange(`${'PING\n'.repeat(50_000)}GET a\n`, '$-1\r\n')
    isOver = true
    expect(seen).toBeGreaterThan(40_000)
    expect(most).toBeLessThanOrEqual(2 * BATCH_COMMANDS)
  })

  it('KEYS scans over many event loop turns and returns a point-in-time view', { tags: 'slow' }, async () => {
    let clock = 0
    await listen({ now: () => clock++ })
    const pairs = Array.from({ length: 20_000 }, (_, i) => [`key:${i}`, Buffer.from('v')] as const)
    await node.machine.apply({ type: 'setMany', pairs }, { index: 1, term: 1, timestamp: 1 })
    const client = await connect()
    let turns = 0
    let isOver = false
    const look = (): void => {
      turns += 1
      void node.machine.apply(set(`later:${turns}`, 'v'), { index: 1 + turns, term: 1, timestamp: 1 })
      if (!isOver) setImmediate(look)
    }
    const answer = client.exchange('KEYS *\nPING\n', '+PONG\r\n')
    node.gate = new Promise((resolve) => setImmediate(resolve))
    look()
    const keys = (await answer).split('\r\n').filter((line) => /^(key|later):/.test(line))
    isOver = true
    expect(turns).toBeGreaterThan(100)
    expect(keys.filter((key) => key.startsWith('key:'))).toHaveLength(20_000)
    expect(keys.filter((key) => key.startsWith('later:')).length).toBeLessThan(turns / 2)
  })

  it('the RESP server accepts values up to commandBytes and rejects larger ones', async () => {
    const commandBytes = 2 * 1024 * 1024
    await listen({ commandBytes })
    const client = await connect()
    const setting = (value: string): string => `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n${value}\r\n`
    expect(await client.exchange(setting('x'.repeat(commandBytes - 100)), '\n')).toBe('+OK\r\n')
    expect(await client.exchange(setting('x'.repeat(commandBytes)), '\n')).toMatch(/^-ERR command of 20971\d\d bytes/)
    expect(await client.exchange(setting('x'.repeat(commandBytes + 1)), '\n')).toMatch(/^-ERR argument of 2097153/)
    expect(await client.exchange('APPEND k 1\n', '\n')).toBe(`:${commandBytes - 99}\r\n`)
    expect(await client.exchange('CONFIG GET proto-max-bulk-len\n', `${commandBytes}\r\n`)).toContain('$7')
  })

  // Atlas KV promise: unread replies
  it('a client that stops reading its replies is disconnected exactly when the timeout for stalled clients expires', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    try {
      await listen()
      void node.machine.apply(set('big', 'x'.repeat(1024 * 1024 - 100)), { index: 1, term: 1, timestamp: 1 })
      const client = await connect()
      client.socket.pause()
      client.socket.write(`MGET${' big'.repeat(60)}\n`)
      const other = await connect()
      for (let rounds = 0; rounds < 50; rounds = vi.getTimerCount() === 0 ? 0 : rounds + 1) {
        await other.exchange('PING\n', '\r\n')
      }
      vi.advanceTimersByTime(STALLED_MS - 1)
      expect(server.host.counters.clientsStalled).toBe(0)
      vi.advanceTimersByTime(1)
      expect(server.host.counters.clientsStalled).toBe(1)
      expect(await other.exchange('INFO stats\n', '\r\n')).toContain('client_output_buffer_limit_disconnections:1')
    } finally {
      vi.useRealTimers()
    }
  })

  it.each([
    [100, 23],
    [65_536, 10_000],
    [Number.POSITIVE_INFINITY, 10_000],
  ])(
    'with a limit of %d open file descriptors, INFO and CONFIG GET report the maxclients value derived from that limit',
    async (limit, most) => {
      await listen({ descriptors: new ClientDescriptors({ logger: { warn: () => {} }, now: () => 0, limit }) })
      const one = await connect()
      const other = await connect()
      expect(await one.exchange('INFO clients\n', '\r\n')).toContain(`maxclients:${most}\r\n`)
      expect(await other.exchange('CONFIG GET maxclients\n', '\r\n')).toContain(`\r\n${most}\r\n`)
    },
  )

  it('every client refused at the connection limit is counted as rejected, even if no file descriptor is free for sending the error reply', async () => {
    let clock = 0
    const descriptors = new ClientDescriptors({ logger: { warn: () => {} }, now: () => clock, limit: 100 })
    await listen({ descriptors, now: () => 0 })
    for (let count = 0; count < 23; count++) await (await connect()).exchange('PING\n', '\r\n')
    expect(descriptors.refusals).toBeNull()
    clock = 1_000
    // They keep their side open, so each one that is sent the error holds a descriptor.
    const late = Array.from(
      { length: 30 },
      () => new Client(createConnection({ host: '127.0.0.1', port: server.port, allowHalfOpen: true })),
    )
    clients.push(...late)
    await Promise.all(late.map(({ socket }) => once(socket, 'end')))
    expect(late.some(({ socket }) => socket.bytesRead === 0)).toBe(true)
    expect(server.host.counters).toMatchObject({ connectionsReceived: 53, connectionsRejected: 30 })
    clock = 1_500
    expect(descriptors.refusals).toEqual({ count: 30, sinceLastMs: 500 })
  })

  // Atlas KV promise: silent connections
  it('at the connection limit, the server makes room for a new client by disconnecting an idle client that has never sent a command', async () => {
    let clock = 0
    await listen({ maxConnections: 2, now: () => clock })
    const busy = await connect()
    const silent = await connect()
    await busy.exchange('PING\n', '\r\n')
    const early = await connect()
    expect(await early.until((text) => text.endsWith('\n'))).toBe('-ERR max number of clients reached\r\n')
    clock = SILENT_MS
    const late = await connect()
    expect(await late.exchange('PING\n', '\r\n')).toBe('+PONG\r\n')
    await silent.until(() => false)
    expect(await busy.exchange('PING\n', '\r\n')).toBe('+PONG\r\n')
    expect(server.host.counters).toMatchObject({ connectionsRejected: 1, clientsEvicted: 1 })
  })
})
