// When file descriptors are short, idle HTTP connections give way to Redis clients.
import { once } from 'node:events'
import { createConnection } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { HttpServer } from '../../src/http/http-server.js'
import { ClientDescriptors } from '../../src/net/client-descriptors.js'
import { ClientFaults } from '../../src/net/client-faults.js'
import { RespServer } from '../../src/resp/resp-server.js'
import { OPEN } from './access.js'
import { httpOptionsOf, SingleNode } from './single-node.js'

const address = { host: '127.0.0.1', port: 0 }

/** Resolves with the start of the reply, and leaves the connection open. */
async function send(port: number, request: string): Promise<string> {
  const socket = createConnection({ ...address, port })
  onTestFinished(() => void socket.destroy())
  socket.write(request)
  return String(await once(socket, 'data'))
}

it('idle HTTP connections are closed and counted before a Redis client is refused, and active ones stay', async () => {
  const base = { logger: { warn: () => undefined }, now: () => 0 }
  const descriptors = new ClientDescriptors({ ...base, limit: 36 })
  const faults = new ClientFaults(base)
  const shared = { ...httpOptionsOf(new SingleNode(), OPEN), followerWrites: 'forward' as const, descriptors, faults }
  const http = new HttpServer({ ...shared, address })
  const resp = new RespServer({ ...shared, now: () => 0, logTime: () => 0 } as never)
  onTestFinished(async () => {
    http.destroy()
    await Promise.all([http.close(), resp.close()])
  })
  await http.listen()
  await resp.listen(address)
  resp.serve()

  for (let i = 0; i < descriptors.maxClients - 3; i++) await send(resp.port, 'PING\r\n')
  await send(http.port, 'PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n')
  for (let i = 0; i < 2; i++) await send(http.port, 'GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n')

  for (let i = 0; i < 2; i++) expect(await send(resp.port, 'PING\r\n')).toBe('+PONG\r\n')
  expect(await send(resp.port, 'PING\r\n')).toContain('max number of clients')
  expect(faults.count('idleHttp')).toBe(2)
})
