// Limits on what clients can consume in the HTTP server: connection slots, backups and log output.
import { once } from 'node:events'
import { createConnection, type Socket } from 'node:net'
import { RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { HttpServer } from '../../src/http/http-server.js'
import { OPEN } from './access.js'
import { SingleNode } from './single-node.js'

const MAX_BACKUPS = 2
const SLOTS = 20
const MIB = 1024 * 1024

describe('the HTTP server', () => {
  let node: SingleNode
  let server: HttpServer
  let reported: unknown[]
  let backups: number
  const sockets: Socket[] = []

  beforeEach(async () => {
    node = new SingleNode()
    reported = []
    backups = 0
    const backup = async function* (): AsyncGenerator<Uint8Array> {
      if (backups >= MAX_BACKUPS) throw new RaftError('RAFT_OVERLOADED', 'x')
      backups += 1
      try {
        for (;;) yield Buffer.alloc(1024 * 1024)
      } finally {
        backups -= 1
      }
    }
    const options = {
      node: Object.assign(node, { backup }),
      writer: node.writer,
      machine: node.machine,
      admin: node.admin,
      access: OPEN,
      version: '0.2.0',
      readConsistency: 'linearizable',
      address: { host: '127.0.0.1', port: 0 },
      commandBytes: 7 * MIB,
      report: (error: unknown) => reported.push(error),
    }
    server = new HttpServer(options as never, null, SLOTS)
    await server.listen()
  })

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy()
    const closed = server.close()
    server.destroy()
    await closed
  })

  async function connect(text: string): Promise<Socket> {
    const socket = createConnection({ host: '127.0.0.1', port: server.port })
    sockets.push(socket)
    socket.on('error', () => {})
    await once(socket, 'connect')
    socket.write(text)
    return socket
  }

  it('a large HTTP upload gets 429 while other uploads hold the 512 MiB memory budget, and is accepted once another uploader disconnects', {
    tags: 'slow',
  }, async () => {
    const announce = async (bytes: number): Promise<Socket> => {
      const headers = `Host: localhost\r\nContent-Type: application/json\r\nContent-Length: ${bytes}\r\nExpect: 100-continue`
      const socket = await connect(`PUT /kv/a HTTP/1.1\r\n${headers}\r\n\r\n`)
      await once(socket, 'data')
      return socket
    }
    const put = async (bytes: number, isChunked = false): Promise<number> => {
      const value = new Blob([new Uint8Array(bytes)])
      const headers = { 'Content-Type': 'application/octet-stream', connection: 'close' }
      const request = { method: 'PUT', headers, body: isChunked ? value.stream() : value, duplex: 'half' as const }
      const response = await fetch(`http://127.0.0.1:${server.port}/kv/b`, request)
      await response.text()
      return response.status
    }
    const holders = await Promise.all(Array.from({ length: 16 }, () => announce(32 * MIB - 8 * 1024)))
    expect(await put(128 * 1024)).toBe(201)
    expect([await put(128 * 1024 + 1), await put(128 * 1024 + 1, true)]).toEqual([429, 429])
    await announce(128 * 1024)
    expect([await put(64 * 1024), await put(64 * 1024 + 1)]).toEqual([200, 429])
    holders[0]!.destroy()
    // Less than the 10 s after which the server drops stalled holders by itself.
    await vi.waitFor(async () => expect(await put(MIB)).toBe(200), 5_000)
  })

  const ask = async (path: string): Promise<number> => {
    const response = await fetch(`http://127.0.0.1:${server.port}${path}`, { headers: { connection: 'close' } })
    await response.body?.cancel()
    return response.status
  }

  // Atlas KV promise: unfinished requests
  it('the HTTP server stays responsive when clients send incomplete requests on more connections than its connection limit allows', {
    tags: 'slow',
  }, async () => {
    const half = 'PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{'
    for (let i = 0; i < 3 * SLOTS; i++) await connect(i % 2 === 0 ? half : 'GET /')
    expect([await ask('/healthz'), await ask('/kv/a')]).toEqual([200, 404])
    expect(reported).toEqual([])
  })

  // Atlas KV promise: unfinished requests
  it('at its connection limit, the HTTP server still responds to health checks and returns 503 to other requests', {
    tags: 'slow',
  }, async () => {
    let open = (): void => {}
    node.gate = new Promise((resolve) => {
      open = resolve
    })
    const busy = await Promise.all(
      Array.from({ length: SLOTS }, () => connect('GET /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n')),
    )
    await vi.waitFor(() => expect(node.calls).toHaveLength(SLOTS), 30_000)
    expect([await ask('/healthz'), await ask('/kv/a')]).toEqual([200, 503])
    const answers = busy.map((socket) => once(socket, 'data'))
    open()
    for (const [answer] of await Promise.all(answers)) expect(String(answer)).toMatch(/^HTTP\/1\.1 404/)
  })

  it('a request with more headers than the server parses returns 431', async () => {
    const many = Array.from({ length: 62 }, (_, i) => `X-${i}: 1\r\n`).join('')
    const ask = async (more: string): Promise<string> => {
      const socket = await connect(`DELETE /kv/a HTTP/1.1\r\nHost: localhost\r\n${many}${more}\r\n`)
      return String((await once(socket, 'data'))[0])
    }
    expect(await ask('If-Match: "7"\r\n')).toMatch(/^HTTP\/1\.1 412/)
    expect(await ask('X: 1\r\nIf-Match: "7"\r\n')).toMatch(/^HTTP\/1\.1 431[^]*TOO_MANY_HEADERS/)
    expect(await ask(`${many}Idempotency-Key: k\r\n`)).toMatch(/^HTTP\/1\.1 431/)
    expect(node.calls).toEqual([['set']])
  })

  it('an HTTP/1.0 request without a Host header is served', async () => {
    const socket = await connect('GET /healthz HTTP/1.0\r\n\r\n')
    expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1\.1 200/)
  })

  it('a client that disconnects mid-request is not reported as a server error', async () => {
    for (const length of ['Content-Length: 100', 'Transfer-Encoding: chunked']) {
      const socket = await connect(`PUT /kv/a HTTP/1.1\r\nHost: localhost\r\n${length}\r\n\r\n5\r\n{`)
      await ask('/healthz')
      socket.destroy()
    }
    for (let i = 0; i < 5; i++) await ask('/healthz')
    expect(reported).toEqual([])
  })

  // Atlas KV promise: unfinished requests
  it('at the limit of concurrent backups, a new backup request replaces a download whose client has stopped reading', async () => {
    const request = 'GET /admin/backup HTTP/1.1\r\nHost: localhost\r\n\r\n'
    for (let i = 0; i < MAX_BACKUPS; i++) (await connect(request)).pause()
    await vi.waitFor(() => expect(backups).toBe(MAX_BACKUPS), 30_000)
    expect(await ask('/admin/backup')).toBe(429)
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 60_000)
    try {
      expect(await ask('/admin/backup')).toBe(200)
    } finally {
      clock.mockRestore()
    }
  })
})
