// Clusters inside an application test that uses fake timers. All timers are faked, as Jest does.
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { afterEach, expect, it, vi } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger: consoleLogger('silent') }
const cleanups: (() => unknown)[] = []

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
  vi.useRealTimers()
})

function fakeTimers(): void {
  const timers = [
    'setTimeout',
    'clearTimeout',
    'setInterval',
    'clearInterval',
    'setImmediate',
    'clearImmediate',
  ] as const
  vi.useFakeTimers({ toFake: [...timers, 'queueMicrotask', 'performance', 'Date'] })
}

async function opened(options: ClusterOptions): Promise<Cluster> {
  const cluster = await openCluster({ node, ...options })
  cleanups.push(() => cluster.close())
  return cluster
}

function inMemory(ids: readonly string[]): Promise<Cluster[]> {
  const network = new MemoryNetwork()
  const members = Object.fromEntries(ids.map((id) => [id, id]))
  const start = (id: string) => opened({ id, members, storage: memoryStorage(), transport: network.transport(id) })
  return Promise.all(ids.map(start))
}

async function expectToWrite(clusters: readonly Cluster[], value: string): Promise<void> {
  await clusters[0]!.lock('door').run({}, () => clusters[0]!.map('m').set('key', value))
  await clusters.at(-1)!.sync()
  expect(clusters.at(-1)!.map('m').get('key')).toBe(value)
}

/** Only a timer ends this wait. */
async function expectWaitToEnd(cluster: Cluster): Promise<void> {
  const held = await cluster.lock('held').tryAcquire()
  await expect(cluster.lock('held').run({ waitMs: 20 }, () => {})).rejects.toMatchObject({
    code: expect.stringMatching(/^RAFT_(TIMEOUT|BUSY)$/),
  })
  await held?.release()
}

it('an in-memory member accepts writes although the fake timers never advance', async () => {
  fakeTimers()
  await expectToWrite(await inMemory(['a']), 'written')
})

it('a cluster that uses real disks and TCP accepts writes under fake timers, even if one member starts after its peers first tried to connect', async () => {
  const directory = tempDirectory('helios-timers-')
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  const members = { a, b, c }
  fakeTimers()
  const first = await Promise.all(['a', 'b'].map((id) => opened({ id, members, directory })))
  await expectToWrite([...first, await opened({ id: 'c', members, directory })], 'written')
})

it('a cluster keeps working when timers are faked, cleared and restored', async () => {
  const clusters = await inMemory(['a', 'b', 'c'])
  for (const change of [fakeTimers, () => vi.clearAllTimers(), () => vi.useRealTimers()]) {
    change()
    await expectToWrite(clusters, String(change))
    await expectWaitToEnd(clusters[0]!)
  }
})

it('advancing the fake timers expires a map entry with a TTL', async () => {
  fakeTimers()
  const [cluster] = await inMemory(['a'])
  await cluster!.map('m').set('key', 1, { ttlMs: 3_000 })
  await vi.advanceTimersByTimeAsync(2_000)
  expect(cluster!.map('m').has('key')).toBe(true)
  await vi.advanceTimersByTimeAsync(2_000)
  expect(cluster!.map('m').has('key')).toBe(false)
})
