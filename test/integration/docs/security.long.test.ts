// Follows the guide to securing a cluster: runs the command that creates certificates, then the samples.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, commandsOf, run, samplesOf, runShell } from './samples.js'

const PAGE = 'docs/how-to/secure-a-cluster.md'
afterEach(cleanUp)

it('the security guide creates certificates and moves a running cluster from plaintext to TLS with no failed write', async () => {
  const directory = samplesOf(PAGE)
  const [makeCertificates = ''] = commandsOf(PAGE)
  expect(await once(runShell(makeCertificates, directory), 'exit')).toEqual([0, null])
  writeFileSync(join(directory, 'main.mjs'), CHANGE_OVER)
  expect(await run(directory, ['main.mjs'])).toEqual({ code: 0, printed: '6 changes, 21 writes\n' })
  writeFileSync(join(directory, 'listen.mjs'), LISTEN)
  expect(await run(directory, ['listen.mjs'])).toEqual({ code: 0, printed: 'it listens\n' })
})

/** Writes on every node before the change and after each of its steps. A write that fails ends the program. */
const CHANGE_OVER = `
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { changeOver } from './change-over.mjs'

const transports = ['node-1', 'node-2', 'node-3'].map((id) => [id, new TcpTransport({ listen: '127.0.0.1:0' })])
const bootstrap = []
for (const [id, transport] of transports) bootstrap.push({ id, address: await transport.listen() })
const nodes = transports.map(([id, transport]) => {
  let sum = 0
  const stateMachine = { apply: (n) => (sum += n), async *snapshot() {}, async restore() {} }
  return new RaftNode({ id, stateMachine, transport, bootstrap, ...memoryStorage() })
})
await Promise.all(nodes.map((node) => node.start()))
let [changes, writes] = [0, 0]
const write = async () => {
  for (const node of nodes) writes = (await node.propose(1)).result
}
const writingAfter = (transport) => ({
  async updateCredentials(credentials) {
    await transport.updateCredentials(credentials)
    changes++
    await write()
  },
})
await write()
await changeOver(new Map(transports.map(([id, transport]) => [id, writingAfter(transport)])))
console.log(changes + ' changes, ' + writes + ' writes')
for (const node of nodes) await node.stop()
`

const LISTEN = `
import { securedTransport } from './secured.mjs'
const transport = securedTransport('node-1', '127.0.0.1:0')
await transport.listen()
console.log('it listens')
await transport.stop()
`
