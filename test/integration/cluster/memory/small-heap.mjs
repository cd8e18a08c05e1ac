// Usage: small-heap.mjs DIRECTORY KIND fill|drain. Adds data of one kind until it is refused or evicted, or removes what
// an earlier run added. Prints the result as JSON.
import { promisify } from 'node:util'
import { Queue, setDefaultBackendFactory, Worker } from 'bullmq'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster, sessionStore } from 'helios-raft/cluster'

const [directory, kind, step] = process.argv.slice(2)
const warnings = []
const logger = { debug() {}, info() {}, warn: (_, text) => void warnings.push(text), error: console.error }
const cluster = await openCluster({ directory, aliveMs: 120_000, node: { logger } })
await cluster.sync({ timeoutMs: 120_000 })
setDefaultBackendFactory(bullmqBackend(cluster))

const BATCH = 250
const connection = {}
const mailOf = (at) => ({ to: `user-${at}@example.com`, subject: 'Your order has been shipped', body: 'x'.repeat(120) })
const batchAt = (first) => Array.from({ length: BATCH }, (_, at) => first + at)
/** Passes a callback to `start`, and resolves once that callback has been called `count` times. */
const calls = (count, start) => new Promise((resolve) => start(async () => void (--count === 0 && resolve())))

const KINDS = {
  jobs: () => ({
    add: (batch) => cluster.write((writes) => batch.forEach((at) => writes.queue('mails').add(mailOf(at)))),
    count: () => cluster.queue('mails').counts.waiting,
    drain: (count) => calls(count, (run) => cluster.queue('mails').work(run, { concurrency: 500 })),
  }),
  bullmq: (queue = new Queue('mails', { connection })) => ({
    add: (batch) => queue.addBulk(batch.map((at) => ({ name: 'mail', data: mailOf(at) }))),
    count: () => queue.getWaitingCount(),
    drain: (count) => calls(count, (run) => new Worker('mails', run, { connection, concurrency: 500 })),
  }),
  maps: (map = cluster.map('mails')) => ({
    // Reading a value keeps its decoded form in memory too.
    add: (batch) => Promise.all(batch.map((at) => map.set(`${at}`, mailOf(at)).then(() => map.get(`${at}`)))),
    count: () => [...map].length,
    async drain() {
      const keys = [...map].map(([key]) => key)
      while (keys.length > 0) await Promise.all(keys.splice(-BATCH).map((key) => map.delete(key)))
    },
  }),
  sessions: (store = sessionStore(cluster)) => ({
    add: (batch) => Promise.all(batch.map((at) => promisify(store.set)(`${at}`, mailOf(at)))),
    count: promisify(store.length),
    drain: promisify((_, done) => store.clear(done)),
  }),
}

const { add, count, drain } = KINDS[kind]()
const result = { stored: await count(), warnings }
if (step === 'fill') {
  const isFlooded = ({ evicted, items }) => evicted > items
  for (let first = 0; result.code === undefined && !isFlooded(cluster.usage().sessions); first += BATCH) {
    await add(batchAt(first)).catch((error) => (result.code = error.code ?? error.message))
  }
  // Check that filling the memory with one kind of data doesn't block writes of another kind.
  await (kind === 'maps' ? cluster.queue('mails').add('one') : cluster.map('settings').set('banner', 'one'))
} else await drain(result.stored)
await cluster.sync()
result.left = await count()
process.stdout.write(JSON.stringify(result), () => process.exit(0))
