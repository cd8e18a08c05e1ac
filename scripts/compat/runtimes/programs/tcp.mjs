// Runs three nodes over TCP, and checks that they reject an unauthorized node. The argument selects the authentication:
// `secret`, or a directory of certificates.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { Counter, expect } from './counter.mjs'

const [, , protection] = process.argv
const file = (name) => ({ file: join(protection, name) })

function transportOf(id) {
  const secret = id === 'stranger' ? 'only guessed, by a stranger' : 'known to all three of them'
  const tls = { key: file(`${id}.key`), cert: file(`${id}.crt`), ca: file('ca.crt') }
  return new TcpTransport({ listen: '127.0.0.1:0', ...(protection === 'secret' ? { secret } : { tls }) })
}

const ids = ['a', 'b', 'c']
const transports = ids.map(transportOf)
const addresses = await Promise.all(transports.map((transport) => transport.listen()))
const bootstrap = ids.map((id, at) => ({ id, address: addresses[at] }))
const nodes = transports.map(
  (transport, at) =>
    new RaftNode({ id: ids[at], stateMachine: new Counter(), transport, bootstrap, ...memoryStorage() }),
)
await Promise.all(nodes.map((node) => node.start()))
const results = []
for (const node of nodes) results.push((await node.propose(1, { timeoutMs: 20_000 })).result)
expect(results, [1, 2, 3])

const id = 'stranger'
const stranger = new RaftNode({
  id,
  stateMachine: new Counter(),
  transport: transportOf(id),
  join: addresses[0],
  ...memoryStorage(),
})
await stranger.start()
const refused = () => transports[0].counters.rejectedCertificates + transports[0].counters.rejectedSecrets
for (let left = 200; refused() === 0; left--) {
  if (left === 0) throw new Error('nobody refused the stranger')
  await wait(100)
}
expect(nodes[0].status().configuration.members.length, 3)
await Promise.all([stranger, ...nodes].map((node) => node.stop()))
console.log('ok')
