// A socket that dials a local port before its server listens can get that same port, and so connect to itself.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { DemoCluster } from '../../src/tools/demo-cluster.js'

const INFO = 'raft_leader:a\r\nraft_quorum_ok:1'

test('the demo dials a node again after a connection has echoed its request', async () => {
  let connections = 0
  const server = createServer((socket) => {
    connections += 1
    if (connections === 1) socket.pipe(socket)
    else socket.once('data', () => socket.write(`$${INFO.length}\r\n${INFO}\r\n`))
    socket.on('error', () => undefined)
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const nodes = [{ id: 'a', resp: (server.address() as AddressInfo).port, raft: 0, http: 0 }]
  const cluster = new DemoCluster({ nodes, directory: '', store: null, security: null })
  onTestFinished(() => cluster.end())
  expect(await cluster.agreedLeader()).toBe('a')
})
