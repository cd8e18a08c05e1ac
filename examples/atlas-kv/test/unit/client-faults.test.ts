// Clients that use the wrong protocol for a port get an error, are counted, and are logged once. Uses real sockets.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { ClientFaults } from '../../src/net/client-faults.js'
import { HttpServer } from '../../src/http/http-server.js'
import type { RespServer } from '../../src/resp/resp-server.js'
import { AdminClient } from '../../src/tools/admin-client.js'
import { askForNodes } from '../../src/tools/node-response.js'
import { respServerOf } from './resp-socket.js'
import { httpOptionsOf, SingleNode } from './single-node.js'

const lines: { fields: object; message: string }[] = []
const sockets: Socket[] = []
let clock = 0
let faults: ClientFaults
let resp: RespServer
let http: HttpServer

beforeEach(async () => {
  const warn = (fields: object, message: string): void => void lines.push({ fields, message })
  faults = new ClientFaults({ logger: { warn }, now: () => clock })
  const node = new SingleNode()
  resp = respServerOf(node, { faults })
  http = new HttpServer({
    ...httpOptionsOf(node),
    faults,
    address: { host: '127.0.0.1', port: 0 },
    report: (error) => {
      throw error
    },
  })
  await Promise.all([resp.listen({ host: '127.0.0.1', port: 0 }), http.listen()])
  resp.serve()
})

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  lines.length = 0
  await Promise.all([resp.close(), http.close()])
})

/** Sends the text, and returns everything received until the server closes the connection. */
async function say(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  sockets.push(socket)
  let answer = ''
  socket.on('data', (chunk) => (answer += String(chunk)))
  socket.write(text, 'latin1')
  await once(socket, 'close')
  return answer
}

async function speakTls(port: number): Promise<void> {
  const socket = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false })
  sockets.push(socket)
  await once(socket, 'error')
}

// Atlas KV promise: wrong port
it('HTTP requests, TLS handshakes and invalid data sent to the Redis protocol port are each logged and counted as protocol errors', async () => {
  expect(await say(resp.port, 'GET / HTTP/1.1\r\nHost: x\r\n\r\n')).toBe(
    '-ERR Protocol error: this port speaks RESP, not HTTP\r\n',
  )
  await speakTls(resp.port)
  await say(resp.port, '*1\r\n:7\r\n')
  expect(resp.host.counters.protocolErrors).toBe(3)
  expect(lines).toEqual([
    { fields: { address: '127.0.0.1' }, message: expect.stringMatching(/speaks HTTP .* set by --http$/) },
    { fields: { address: '127.0.0.1' }, message: expect.stringMatching(/speaks TLS .* --tls-cert$/) },
    { fields: { address: '127.0.0.1', reason: "expected '$', got ':'" }, message: expect.stringContaining('not RESP') },
  ])
})

it('the HTTP requests that atlasctl and joining nodes send to the Redis protocol port are not logged or counted as protocol errors', async () => {
  const client = await AdminClient.open({ node: { host: '127.0.0.1', port: resp.port } })
  await expect(askForNodes(client)).rejects.toMatchObject({ cause: { code: expect.stringMatching(/^HPE_/) } })
  for (const request of ['GET /version', 'POST /admin/nodes']) {
    expect(await say(resp.port, `${request} HTTP/1.1\r\nHost: x\r\n\r\nSET a b\r\n`)).toMatch(/^-ERR .* not HTTP\r\n$/)
  }
  expect([lines, resp.host.counters.protocolErrors]).toEqual([[], 0])
})

it('Redis commands, TLS handshakes and invalid data sent to the HTTP port are each logged and counted as protocol errors', async () => {
  expect(await say(http.port, '*1\r\n$4\r\nPING\r\n')).toMatch(/^-ERR this port speaks HTTP, not RESP/)
  await speakTls(http.port)
  expect(await say(http.port, 'what is this?\r\n\r\n')).toMatch(/^HTTP\/1\.1 400 Bad Request\r\nConnection: close/)
  expect(await say(http.port, `GET / HTTP/1.1\r\nX: ${'x'.repeat(20_000)}\r\n\r\n`)).toMatch(/^HTTP\/1\.1 431 /)
  expect(faults.count('respToHttp', 'tlsToHttp', 'badHttp')).toBe(4)
  expect(lines.map(({ message }) => message)).toEqual([
    expect.stringMatching(/speaks RESP .* set by --listen$/),
    expect.stringMatching(/speaks TLS .* --tls-cert$/),
    expect.stringContaining('not HTTP'),
  ])
})

it('in each ten-minute window, the server logs at most one protocol error per client address and at most twenty in total', () => {
  for (let client = 0; client < 1_000; client++) faults.add('badTls', `10.0.0.${client % 30}`)
  expect(faults.count('badTls')).toBe(1_000)
  expect(lines).toHaveLength(20)
  clock += 600_000
  faults.add('badTls', '10.0.0.1')
  expect(lines[20]).toEqual({
    fields: { address: '10.0.0.1', leftOut: 980 },
    message: 'A client failed the TLS handshake',
  })
})
