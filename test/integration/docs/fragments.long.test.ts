// Code fragments from the documentation. Each runs unmodified, between the setup that its page assumes and a check of
// the result.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { recordRun } from '../../unit/docs/check-report.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { cleanUp, freePorts, root, run } from './samples.js'

afterEach(cleanUp)

/** The addresses are replaced with free loopback ports. */
const NODES = `
import { consoleLogger, memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
const logger = consoleLogger('silent')
const stateMachine = { apply: (n) => n, async *snapshot() {}, async restore() {} }
const founders = [
  { id: 'node-1', address: '10.0.0.1:7000' },
  { id: 'node-2', address: '10.0.0.2:7000' },
  { id: 'node-3', address: '10.0.0.3:7000' },
]
const start = async ({ id, address }, options) => {
  const transport = new TcpTransport({ listen: address })
  const started = new RaftNode({ id, stateMachine: { ...stateMachine }, transport, logger, ...memoryStorage(), ...options })
  await started.start()
  return started
}
`

const CLUSTER = `
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
const [transport, node] = [new MemoryNetwork().transport('a'), { logger: consoleLogger('silent') }]
const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport, node })
`

interface Fragment {
  readonly page: string
  /** Text that occurs in only one code block of the page. */
  readonly part: string
  readonly before: string
  readonly after: string
  readonly printed: RegExp
}

const fragments: readonly Fragment[] = [
  {
    page: 'docs/how-to/find-what-is-wrong.md',
    part: 'diagnose(statuses)',
    before: `${NODES}
const bootstrap = founders.slice(0, 2)
const nodes = await Promise.all(bootstrap.map((member) => start(member, { bootstrap })))
await Promise.all(nodes.map((each) => each.ready()))`,
    after: '',
    printed: /^advice: There are two voters/,
  },
  {
    page: 'docs/reference/cluster.md',
    part: 'tryAcquire()',
    before: CLUSTER,
    after: "console.log('was free', held !== null, 'is free', cluster.lock('report').holder === null)",
    printed: /^was free true is free true\n$/,
  },
  {
    page: 'docs/how-to/run-jobs-in-the-background.md',
    part: 'placeOrder',
    before: CLUSTER,
    after: `const order = { id: '7', email: 'ada@example.com' }
console.log(await placeOrder(cluster, order), await placeOrder(cluster, order), cluster.queue('mails').counts.waiting)`,
    printed: /^true false 1\n$/,
  },
  {
    page: 'docs/how-to/change-the-members.md',
    part: 'node.updateMember(',
    before: `${NODES}
const bootstrap = founders
const [node] = await Promise.all(bootstrap.map((member) => start(member, { bootstrap })))
const [fourth, fifth] = [{ id: 'node-4', address: '10.0.0.4:7000' }, { id: 'node-5', address: '10.0.0.9:7000' }]
await Promise.all([start(fourth), start(fifth)])
const members = [bootstrap[0], fourth, fifth]`,
    after: 'console.log(node.status().configuration.members.map(({ id }) => id).join())',
    printed: /^node-1,node-4,node-5\n$/,
  },
  {
    page: 'docs/how-to/change-the-members.md',
    part: "join: '10.0.0.1:7000'",
    before: `${NODES}
await start(founders[0], { bootstrap: founders.slice(0, 1) })
const transport = new TcpTransport({ listen: '10.0.0.4:7000' })
const storage = { ...memoryStorage(), logger }`,
    after: 'console.log(node.status().role)',
    printed: /^(follower|leader)\n$/,
  },
  {
    // Replaces every member in turn, always the leader if it hasn't been replaced yet.
    page: 'docs/how-to/change-the-members.md',
    part: 'node.waitFor(',
    before: `${NODES}
const old = await Promise.all(founders.map((member) => start(member, { bootstrap: founders })))
await Promise.all(old.map((each) => each.waitFor(({ faultTolerance, ready, role }) => ready && (role !== 'leader' || faultTolerance === 1))))
const replaced = []
while (old.length > 0) {
const [stopped] = old.splice(Math.max(0, old.findIndex((each) => each.isLeader)), 1)
await stopped.stop()
const other = replaced[0] ?? old[0]
await other.removeMember(stopped.id, { timeoutMs: 10_000 })
const member = founders.find(({ id }) => id === stopped.id)
const node = await start(member, { join: founders.find(({ id }) => id === other.id).address })`,
    after: `console.log(node.status().configuration.members.map(({ suffrage }) => suffrage).join())
replaced.push(node)
}
console.log((await replaced[0].propose(7)).result)`,
    printed: /^(voter,voter,voter\n){3}7\n$/,
  },
]

it.each(fragments)('$page: $part', async ({ page, part, before, after, printed }) => {
  // Inside the package, so that importing its name resolves to the built package.
  const directory = tempDirectory('docs-', { parent: join(root, 'data') })
  const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^ *```js\n([^]*?)^ *```/gm)
  const [code = '', ...others] = [...blocks].map(([, text = '']) => text).filter((text) => text.includes(part))
  expect(others).toEqual([])
  const program = `${before}\n${code}\n${after}\nprocess.exit()\n`
  writeFileSync(join(directory, 'fragment.mjs'), await onLoopback(program))
  const result = await run(directory, ['fragment.mjs'])
  expect(result).toEqual({ code: 0, printed: expect.stringMatching(printed) })
  recordRun(page, code)
})

async function onLoopback(program: string): Promise<string> {
  const addresses = [...new Set(program.match(/10\.0\.0\.\d:7000/g))]
  const ports = await freePorts(addresses.length)
  return addresses.reduce((text, address, at) => text.replaceAll(address, `127.0.0.1:${ports[at]}`), program)
}
