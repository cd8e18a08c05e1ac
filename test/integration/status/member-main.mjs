// One member in a process of its own: TCP, a log on disk and the admin handler, as the manual sets them up. The parent
// can make it slow, give it an old program, and put it behind a NAT.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import { createStateMachine, RaftNode } from 'helios-raft'
import { adminHandler } from 'helios-raft/admin'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { answerCalls } from '../support/answer-calls.mjs'

const KEYS = 1_000
const SILENT = { debug() {}, info() {}, warn() {}, error() {} }

let node
let slowness

function block(ms = 0) {
  if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

/** Redirects this process's connections from one port to another. */
function forwardPorts(ports) {
  const { connect } = net
  net.connect = (to, ...rest) => connect(to.port in ports ? { ...to, port: ports[to.port] } : to, ...rest)
  syncBuiltinESMExports()
}

/** Serves one request of a client: a handler's own work, a write and a read. */
async function request() {
  const key = Math.floor(Math.random() * KEYS)
  block(slowness.handlerMs)
  await node.propose({ key })
  await node.read(() => block(slowness.queryMs))
}

answerCalls({
  async start({ id, directory, listen, adminPort, token, credentials, options, version = 1, slow = {}, ports = {} }) {
    slowness = slow
    forwardPorts(ports)
    const stateMachine = createStateMachine({
      initialState: { counts: new Map() },
      version,
      apply({ counts }, { key }) {
        block(slow.applyMs)
        counts.set(key, (counts.get(key) ?? 0) + 1)
      },
    })
    const transport = new TcpTransport({ listen, ...credentials })
    const timings = { electionTimeoutMs: 1_000 }
    node = new RaftNode({
      id,
      stateMachine,
      transport,
      logger: SILENT,
      ...walStorage({ directory }),
      ...timings,
      ...options,
    })
    await once(createServer(adminHandler(node, { token })).listen(adminPort, '127.0.0.1'), 'listening')
    await node.start()
  },
  status: async () => node.status(),
  requests: async ({ count }) => void (await Promise.all(Array.from({ length: count }, request))),
  stop: () => node.stop(),
})
