// Values of many tiny objects take dozens of times their stored size, so no read may hold all of them decoded.
// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Cluster } from '../../../../src/cluster/types.js'
import { EngineCluster } from '../engine-cluster.js'

/** About 4 MB when decoded. */
const BULKY = Array.from({ length: 70_000 }, () => [])
const KEYS = ['0', '1', '2', '3', '4', '5']
let sim: EngineCluster
let cluster: Cluster

beforeEach(async () => {
  sim = new EngineCluster(['a'])
  cluster = (await sim.startAll())[0]!.cluster
})
afterEach(() => sim.stop())

it('a map caches only the bulky values that were read last, even within one turn of the event loop', async () => {
  const map = cluster.map('series')
  await sim.settled(Promise.all(KEYS.map((key) => map.set(key, BULKY))))
  const values = KEYS.map((key) => map.get(key))
  expect([map.get('5') === values[5], map.get('0') === values[0]]).toEqual([true, false])
})

it("a watcher's reset delivers every bulky value, but holds only the first ones decoded", async () => {
  const map = cluster.map<unknown[]>('series')
  await sim.settled(Promise.all(KEYS.map((key) => map.set(key, BULKY))))
  const { value } = await sim.settled(map.watch({ from: 1e15 })[Symbol.asyncIterator]().next())
  const entries = value.entries as ReadonlyMap<string, unknown[]>
  const lengths = [...entries.values(), new Map(entries).get('5')!].map(({ length }) => length)
  expect(lengths).toEqual(Array(7).fill(BULKY.length))
  expect(KEYS.map((key) => Array.isArray(Map.prototype.get.call(entries, key))).lastIndexOf(true)).toBe(4)
})

it('queue.list without a limit delivers all bulky jobs, but holds only the first ones decoded', async () => {
  const queue = cluster.queue<unknown[]>('imports')
  await sim.settled(queue.addMany(KEYS.map(() => ({ data: BULKY }))))
  const jobs = queue.list('waiting')
  expect(jobs.map((job) => ({ ...job }).data.length)).toEqual(KEYS.map(() => BULKY.length))
  expect(jobs.map((job) => job.data === job.data)).toEqual([true, true, true, true, false, false])
})
