// A process with two copies of the library, for two-copies.long.test.ts: the ES modules, and the CommonJS
// that Jest gets.
import { createRequire } from 'node:module'
import { setImmediate as turn } from 'node:timers/promises'
import { Registry } from 'prom-client'

const require = createRequire(import.meta.url)
const { exports } = require('../../../package.json')
const copyBy = async (load) =>
  Object.assign(
    {},
    ...(await Promise.all(['.', './cluster', './tcp', './prometheus'].map((name) => load(exports[name])))),
  )
const one = await copyBy((entry) => import(`../../../${entry.default}`))
const other = await copyBy((entry) => require(`../../../${entry.require.default}`))
console.log('two copies:', one.RaftNode !== other.RaftNode)
console.log('require of Node.js adds none:', require('helios-raft').RaftNode === one.RaftNode)

const register = new Registry()
async function open(id, copy, transport, beforeClose) {
  const storage = copy.memoryStorage()
  const close = storage.logStore.close.bind(storage.logStore)
  storage.logStore.close = async () => {
    await beforeClose()
    await close()
    console.log(`${id} is closed`)
  }
  const node = { logger: copy.consoleLogger('error'), instrumentation: [copy.prometheusInstrumentation({ register })] }
  const cluster = await copy.openCluster({ id, storage, transport, signals: true, node })
  await cluster.map('m').set('key', id)
  return cluster
}

const first = await open('a', one, new other.TcpTransport({ listen: '127.0.0.1:0' }), () => {})
await open('b', other, new one.MemoryNetwork().transport('b'), async () => {
  await first.close()
  await turn()
})
console.log('a is at', first.node.status().configuration.members[0].address.replace(/\d+$/, 'PORT'))
console.log('terms told:', (await register.metrics()).match(/^raft_term_current/gm).length)
process.kill(process.pid, 'SIGTERM')
