// Runs in its own network namespace, which has only loopback, and prints its results as JSON.
import dns from 'node:dns'
import { once } from 'node:events'
import { connect } from 'node:net'
import { memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'

const secret = 'known to the processes of this test'

async function listeners() {
  const found = {}
  for (const listen of [':7001', '0.0.0.0:7002', '[::1]:7003']) {
    const transport = new TcpTransport({ listen, secret })
    const address = await transport.listen().catch(() => null)
    const reachedAt = []
    for (const host of ['127.0.0.1', '::1']) {
      const socket = connect({ host, port: Number(listen.slice(-4)) })
      if (await once(socket, 'connect').catch(() => null)) reachedAt.push(host)
      socket.destroy()
    }
    found[listen] = { isBound: address !== null, reachedAt }
  }
  return found
}

async function cluster() {
  const { lookup } = dns
  dns.lookup = (host, options, done) => lookup(host.endsWith('.internal') ? '::1' : host, options, done)
  const members = { a: 'a.internal:7001', b: 'b.internal:7002' }
  const initialMembers = ['a', 'b'].map((id) => openCluster({ id, members, secret, storage: memoryStorage() }))
  await Promise.all(initialMembers)
  const c = await openCluster({ id: 'c', join: '[::1]:7002', listen: '[::1]:7003', secret })
  await c.node.ready()
  return c.node.status().configuration.members.map(({ address }) => address)
}

console.log(JSON.stringify(await { listeners, cluster }[process.argv[2]]()))
process.exit()
