// A queue alongside an application state, from the first calls on a new cluster to a cluster restored from its backup.
// @module-tag slow
import { consoleLogger, MemoryNetwork, memoryStorage, restoreBackup } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'

const clock = new PacedClock()

async function open(network: MemoryNetwork, options: ClusterOptions & { readonly id: string }): Promise<Cluster> {
  const node = { clock, logger: consoleLogger('silent'), electionTimeoutMs: 200, heartbeatIntervalMs: 40 }
  const place = { storage: memoryStorage(), transport: network.transport(options.id) }
  const cluster = await openCluster({ ...place, states: { total: new Counter() }, aliveMs: 1_000, node, ...options })
  onTestFinished(() => cluster.close())
  return cluster
}

// Feature pair: queues, restored backup
it('a cluster restored from a backup runs the queue jobs that were waiting or running when the backup was taken', async () => {
  const network = new MemoryNetwork()
  const members = { a: 'a', b: 'b' }
  const [a, b] = await Promise.all([open(network, { id: 'a', members }), open(network, { id: 'b', members })])
  const running = new Promise<void>((begun) => {
    const run = ({ signal }: { signal: AbortSignal }) =>
      new Promise((end) => (begun(), signal.addEventListener('abort', end)))
    b.queue('mails').work(run, { concurrency: 1, closeMs: 0 })
  })
  const adds = ['runs', 'waits'].map((id) => a.queue('mails').add(id, { id }))
  await Promise.all([...adds, b.state('total').propose(3), running])
  await a.sync()
  const storage = memoryStorage()
  await restoreBackup({ ...storage, member: { id: 'r', address: 'r' }, backup: a.node.backup() })

  const restored = await open(new MemoryNetwork(), { id: 'r', storage })
  const mails = restored.queue('mails')
  mails.work(({ data }) => data)
  for (const id of ['runs', 'waits']) expect(await (await mails.add('again', { id })).result()).toBe(id)
  expect([mails.get('runs')?.stalls, await restored.state('total').propose(4)]).toEqual([1, 7])
})
