// More documentation samples: the test tools and some small modules, each used once as its page describes.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { copyOfExamples } from './guide-examples.js'
import { cleanUp, run, samplesOf } from './samples.js'

afterEach(cleanUp)

describe('documentation samples', () => {
  it('the linearizability checker sample detects a stale read', async () => {
    const { code, printed } = await run(copyOfExamples('testing'), ['stale.mjs'])
    expect([code, printed]).toEqual([0, expect.stringMatching(/^illegal\n[^]*get/)])
  })

  it('the model checker sample finds an election safety violation when a message is sent before its state is durable', async () => {
    const { code, printed } = await run(copyOfExamples('testing'), ['model-check.mjs'])
    expect([code, printed]).toEqual([0, expect.stringMatching(/^true null\nelection safety\n/)])
  }, 180_000)

  it("the fc.scheduler example commits a proposal however fast-check orders the nodes' log writes", async () => {
    expect(await run(copyOfExamples('testing'), ['scheduled.mjs'])).toEqual({ code: 0, printed: '' })
  }, 180_000)

  it("the code samples in the production guide lower a running node's command size limit, and switch the node to WAN timeouts and back", async () => {
    const directory = samplesOf('docs/how-to/run-in-production.md')
    writeFileSync(join(directory, 'main.mjs'), CHANGED)
    const { code, printed } = await run(directory, ['main.mjs'])
    expect([code, printed.match(/Options changed/g)?.length, printed.split('\n').at(-2)]).toEqual([
      0,
      5,
      'RAFT_TOO_LARGE',
    ])
  })

  it('the example of a new state machine version returns a different digest after its state changes', async () => {
    const directory = copyOfExamples('new-version')
    writeFileSync(join(directory, 'main.mjs'), DIGESTED)
    expect(await run(directory, ['main.mjs'])).toEqual({ code: 0, printed: '0 then 30\n' })
  })
})

const NODE = `
import { consoleLogger, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
const start = async (stateMachine, level) => {
  const [transport, logger] = [new MemoryNetwork().transport('a'), consoleLogger(level)]
  const bootstrap = [{ id: 'a', address: 'a' }]
  const node = new RaftNode({ id: 'a', bootstrap, stateMachine, transport, logger, ...memoryStorage() })
  await node.start()
  await node.ready()
  return node
}
`

const CHANGED = `${NODE}
import { toLan, toWan } from './timings.mjs'
import { tune } from './tune.mjs'
const node = await start({ apply: (text) => text.length, async *snapshot() {}, async restore() {} }, 'info')
tune(node)
toWan([node])
toLan([node])
const { code } = await node.propose('x'.repeat(300 * 1024)).catch((error) => error)
await node.stop()
console.log(code)
`

const DIGESTED = `${NODE}
import { orders } from './orders-2.mjs'
const node = await start(orders, 'silent')
const before = orders.digest()
await node.propose({ cents: 30 })
console.log(before, 'then', orders.digest())
await node.stop()
`
