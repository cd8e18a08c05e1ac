// How the clients of the web benchmark fail, against small servers on loopback.
import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Server as SocketServer } from 'socket.io'
import { expect, it, onTestFinished } from 'vitest'
import { webLoads } from '../../../benchmarks/src/applications/web-loads.js'

const FIRST = { caller: 0, turn: 0 }

async function serve(listener: RequestListener, keepAliveTimeout = 0) {
  const server: Server = createServer({ keepAliveTimeout }, listener).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return { server, loads: webLoads([(server.address() as AddressInfo).port]) }
}

it('a web benchmark client refuses a server that closes idle connections, because a later request would race with that', async () => {
  const closing = await serve((_, answer) => answer.end(), 5_000)
  const keeping = await serve((_, answer) => answer.end())
  await expect(closing.loads.within(FIRST)).rejects.toThrow('set its keepAliveTimeout to 0')
  await expect(keeping.loads.within(FIRST)).resolves.toBeUndefined()
})

it.each<[string, RequestListener]>([
  ['before its response', ({ socket }) => socket.destroy()],
  ['within its response', ({ socket }, answer) => answer.write('part', () => socket.end())],
])('a web benchmark request fails without a retry if the server hangs up %s', async (_, hangUp) => {
  const { server, loads } = await serve(hangUp)
  let requests = 0
  server.on('request', () => (requests += 1))
  await expect(loads.within(FIRST)).rejects.toThrow(/a request for \/within to port \d+ failed/)
  expect(requests).toBe(1)
})

it('a web benchmark broadcast fails if its WebSocket is refused', async () => {
  const { loads } = await serve((_, answer) => answer.end())
  await expect(loads.broadcast(FIRST)).rejects.toThrow(/the WebSocket to port \d+ failed/)
})

it('a web benchmark broadcast fails if its WebSocket is lost, and so does the next', async () => {
  const { server, loads } = await serve((_, answer) => answer.end())
  new SocketServer(server).on('connection', (socket) => socket.on('say', () => socket.disconnect(true)))
  await expect(loads.broadcast(FIRST)).rejects.toThrow('io server disconnect')
  await expect(loads.broadcast(FIRST)).rejects.toThrow('io server disconnect')
})
