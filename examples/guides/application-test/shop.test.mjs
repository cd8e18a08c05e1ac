// Tests an application against a cluster in memory. Run it with `node --test`. One member is enough for most tests; use
// three to test failures.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

async function openInMemory(t, ids) {
  const network = new MemoryNetwork()
  const members = Object.fromEntries(ids.map((id) => [id, id]))
  const node = { logger: consoleLogger('silent'), electionTimeoutMs: 200, heartbeatIntervalMs: 40 }
  const open = (id) =>
    openCluster({ id, members, node, aliveMs: 1_000, storage: memoryStorage(), transport: network.transport(id) })
  const clusters = await Promise.all(ids.map(open))
  t.after(() => Promise.all(clusters.map((cluster) => cluster.close())))
  await Promise.all(clusters.map((cluster) => cluster.node.ready()))
  return { network, clusters }
}

test('a visit is counted', async (t) => {
  const {
    clusters: [cluster],
  } = await openInMemory(t, ['a'])
  assert.equal(await cluster.map('visits').update('home', (count = 0) => count + 1), 1)
})

test('a lost process releases its lock', async (t) => {
  const {
    network,
    clusters: [a, b],
  } = await openInMemory(t, ['a', 'b', 'c'])
  const held = await a.lock('stock').tryAcquire()
  network.partition(['b', 'c']) // cuts off a
  await b.lock('stock').run(() => assert.ok(held.signal.aborted))
  network.heal()
})
