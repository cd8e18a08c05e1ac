// One node of the registry. Run `node server.mjs a 8021`, `b 8022` and `c 8023` in three terminals.
import { createServer } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { DueTicker, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { createRegistry } from './registry.mjs'
import { watch } from './watch.mjs'

const STATUS_CODES = { ok: 200, invalid: 400, unknown: 404, full: 507 }
const addresses = { a: '127.0.0.1:7121', b: '127.0.0.1:7122', c: '127.0.0.1:7123' }
const [id, httpPort] = process.argv.slice(2)

const registry = createRegistry()
const node = new RaftNode({
  id,
  stateMachine: registry,
  transport: new TcpTransport({ listen: addresses[id] }),
  bootstrap: Object.entries(addresses).map(([id, address]) => ({ id, address })),
  ...walStorage({ directory: `./registry/${id}` }),
})
// Instances must also expire while no client writes.
const ticker = new DueTicker({
  node,
  nextDue() {
    const deadlines = Array.from(registry.state.instances.values(), ({ expiresAt }) => expiresAt)
    return deadlines.length > 0 ? Math.min(...deadlines) : null
  },
  logTime: () => registry.state.logTime,
  tick: () => node.propose({ type: 'tick' }),
})
node.on('fatal', (error) => {
  console.error(error)
  process.exit(1)
})
process.once('SIGTERM', async () => {
  ticker.stop()
  await node.stop()
  process.exit()
})
await node.start()

createServer(async (request, response) => {
  try {
    const { pathname, searchParams } = new URL(request.url, 'http://localhost')
    const { after, name, address, ttlMs } = Object.fromEntries(searchParams)
    // `pipeline` pulls no faster than the watcher reads, and closes the connection if the watch throws.
    if (pathname === '/watch') return await pipeline(watch(node, registry, after), response)
    if (request.method !== 'POST') return response.writeHead(405).end()
    const { result } = await node.propose({ type: pathname.slice(1), name, address, ttlMs: Number(ttlMs) })
    response.writeHead(STATUS_CODES[result]).end(result)
  } catch (error) {
    if (!response.headersSent) response.writeHead(503).end(error.message)
  }
}).listen(Number(httpPort), '127.0.0.1')
