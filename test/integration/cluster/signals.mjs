// A program with `signals: true`, for signals.long.test.ts. It opens two clusters, and prints a line when each one's log is
// closed.
import { AsyncLocalStorage } from 'node:async_hooks'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

const [how] = process.argv.slice(2)
const opener = new AsyncLocalStorage()

async function open(id, beforeClose) {
  const storage = memoryStorage()
  const close = storage.logStore.close.bind(storage.logStore)
  storage.logStore.close = async () => {
    await beforeClose()
    await close()
    console.log(`${id} is closed`)
  }
  const transport = new MemoryNetwork().transport(id)
  const signals = how === 'finishes' && id === 'b' ? finish : true
  return opener.run(id, () =>
    openCluster({ id, storage, transport, signals, node: { logger: consoleLogger('error') } }),
  )
}

async function finish() {
  await first.map('requests').set('last', 1)
  console.log(`finished in the context of ${opener.getStore()}`)
  throw new Error('of the last request')
}

const first = await open('a', () => {})
await open('b', async () => {
  // This cluster closes after the first one, or never.
  await first.close()
  if (how === 'hangs') await new Promise(() => setInterval(() => {}, 1_000))
})
if (how === 'listens') process.on('SIGTERM', () => console.log('heard'))
await first.lock('one').tryAcquire()
// Closing rejects this call, and the rejection is unhandled.
const waiting = first.lock('one').run({}, () => {})
console.log('runs')
await waiting
