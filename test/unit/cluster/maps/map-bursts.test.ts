// Bursts of writes that take longer than a call's timeout, in virtual time.
// @module-tag slow
import { keyvStore, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

const COUNT = 100
const LARGE = new Uint8Array(150_000)
let sim: EngineCluster
let own: Process

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  own = sim.followers[0]!
  sim.delay(own, 60)
})
afterEach(() => sim.stop())

// Feature pair: maps, burst
it.each(['map', 'cache'])(
  'a long burst of writes to a %s succeeds in order, and a login overtakes it',
  async (kind) => {
    const map = own.cluster.map('data')
    const sessions = sessionStore(own.cluster)
    const target = kind === 'map' ? map : keyvStore(map, { evict: true })
    sim.delay(own, 250)
    const beganAt = sim.clock.now()
    const count = 3 * COUNT
    const burst = Promise.all(Array.from({ length: count }, (_, at) => target.set(`${at}`, LARGE)))
    expect(await sim.settled(new Promise((done) => sessions.set('id', { user: 'ada' }, done)))).toBeNull()
    expect(map.size).toBeLessThan(COUNT / 4)
    await sim.settled(burst)
    expect(sim.clock.now() - beganAt).toBeGreaterThan(5_000)
    expect([...map].map(([key]) => Number(key))).toEqual(Array.from({ length: count }, (_, at) => at))
  },
)

it("an update, a job and a newly opened cache don't overtake an earlier burst of map writes", async () => {
  const map = own.cluster.map('data')
  const queue = own.cluster.queue('mails')
  await sim.settled(queue.add(null))
  const sets = Array.from({ length: 20 }, (_, at) => map.set(`${at}`, LARGE))
  const others = [map.update('19', (value) => value !== undefined), keyvStore(map, { evict: true }).set('18', 'newer')]
  await sim.settled(queue.add(null))
  expect(map.size).toBe(20)
  await sim.settled(Promise.all([...sets, ...others]))
  expect([map.get('18'), map.get('19')]).toEqual(['newer', true])
})

// Feature pair: cron, burst
it('during a long burst of map writes, once runs at its time and tryAcquire waits instead of timing out', async () => {
  const map = own.cluster.map('data')
  const burst = Promise.all(Array.from({ length: COUNT }, (_, at) => map.set(`${at}`, LARGE)))
  const held = own.cluster.lock('report').tryAcquire()
  let sizeAtRun = Number.NaN
  const once = own.cluster.once('report', { forMs: 5_000 }, () => void (sizeAtRun = map.size))
  const [lock] = await sim.settled(Promise.all([held, once, burst]))
  expect(lock?.signal.aborted).toBe(false)
  expect(sizeAtRun).toBeLessThan(COUNT / 4)
})

it("cluster.write on a cache's map follows an earlier burst of the cache", async () => {
  const map = own.cluster.map('data')
  const cache = keyvStore(map, { evict: true })
  await sim.settled(own.cluster.queue('mails').add(null))
  const sets = Array.from({ length: 20 }, (_, at) => cache.set(`${at}`, LARGE))
  await sim.settled(Promise.all([...sets, own.cluster.write((writes) => writes.map('data').delete('19'))]))
  expect([map.size, map.has('19')]).toEqual([19, false])
})

it("a cache's set doesn't overtake a cluster.write of its key that waits for a burst", async () => {
  const map = own.cluster.map('data')
  const other = own.cluster.map('other')
  const cache = keyvStore(map, { evict: true })
  const sets = Array.from({ length: 20 }, (_, at) => other.set(`${at}`, LARGE))
  const write = own.cluster.write((writes) => writes.map('data').set('key', 'older'))
  await sim.settled(Promise.all([...sets, write, cache.set('key', 'newer')]))
  expect(map.get('key')).toBe('newer')
})

it.each(['cache', 'session store'])('clear of a %s also removes an earlier burst of writes', async (kind) => {
  const text = 'x'.repeat(LARGE.length)
  const map = own.cluster.map('data')
  const ids = Array.from({ length: 40 }, (_, at) => `${at}`)
  const calls: Promise<unknown>[] = []
  if (kind === 'cache') {
    const cache = keyvStore(map, { evict: true })
    calls.push(...ids.map((id) => cache.set(id, text)), cache.clear())
  } else {
    const sessions = sessionStore(own.cluster, { map: 'data' })
    calls.push(...ids.map((id) => new Promise((done) => sessions.set(id, { text }, done))))
    calls.push(new Promise((done) => sessions.clear(done)))
  }
  expect(await sim.settled(Promise.all(calls))).not.toContainEqual(expect.any(Error))
  expect(map.size).toBe(0)
})

it.each(['data', 'cache'])(
  "a write and a cache's change of the same key keep their order during a burst to the map '%s'",
  async (name) => {
    const map = own.cluster.map('cache')
    const cache = keyvStore(map, { evict: true })
    await sim.settled(own.cluster.write((writes) => writes.map('cache').set('warm', 0)))
    const burst = Array.from({ length: 20 }, (_, at) => own.cluster.map(name).set(`${at}`, LARGE))
    const calls = [
      cache.set('written last', 'older'),
      own.cluster.write((writes) => {
        writes.map('cache').set('written last', 'newer')
        writes.map('cache').set('written first', 'older')
      }),
      cache.set('written first', 'newer'),
    ]
    await sim.settled(Promise.all([...burst, ...calls]))
    expect([map.get('written last'), map.get('written first')]).toEqual(['newer', 'newer'])
  },
)
