// Clients do every kind of expensive thing concurrently, and the cluster keeps working normally.
import { createConnection, type Socket } from 'node:net'
import { afterEach, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { AtlasCluster, cleanUp } from './atlas-process.js'

const WRITES = 200
const sockets: Socket[] = []

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await cleanUp()
})

/** Sends the text and never reads the response. */
function sendWithoutReading(port: number, text: string): Socket {
  const socket = createConnection({ host: '127.0.0.1', port })
  sockets.push(socket.pause())
  socket.on('error', () => {})
  socket.write(text)
  return socket
}

function command(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`
}

// Atlas KV promise: heartbeats in time
it('a leader keeps its term and serves writes while misbehaving clients flood all its ports', async () => {
  const cluster = await AtlasCluster.start(['--election-timeout=2s', '--heartbeat-interval=100ms'])
  const leader = cluster.node(await cluster.leader())
  const { currentTerm } = await cluster.status(leader.id)
  const client = await RespClient.connect(leader.resp)
  await client.call('SET', 'big', 'x'.repeat(1_000_000))

  for (let i = 0; i < 60; i++) sendWithoutReading(leader.resp, `MGET${' big'.repeat(60)}\n`)
  for (let i = 0; i < 300; i++) {
    sendWithoutReading(leader.http, 'PUT /kv/x HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 9\r\n\r\nhalf')
  }
  for (let i = 0; i < 100; i++) sendWithoutReading(leader.raft, 'SSH-2.0-what\r\n')
  const pairs = Array.from({ length: 20_000 }, (_, i) => [`k${i}`, 'v']).flat()
  for (let i = 0; i < 5; i++) sendWithoutReading(leader.resp, command('MSET', ...pairs))
  sendWithoutReading(leader.resp, command('PING').repeat(100_000))

  for (let i = 0; i < WRITES; i++) expect(await client.call('INCR', 'count')).toBe(i + 1)
  client.close()
  expect(await cluster.status(leader.id)).toMatchObject({ role: 'leader', currentTerm })
})
