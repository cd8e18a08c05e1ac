// The calls of a cluster that take no options refuse those of their siblings, and of the Level database.
import { expect, it, onTestFinished } from 'vitest'
import { ProcessCluster } from '../cluster/process-cluster.js'

async function started() {
  const sim = new ProcessCluster()
  onTestFinished(() => sim.stop())
  await sim.bootstrap(['a'])
  return { sim, cluster: sim.of('a') as any }
}

it.each<[call: string, option: string, make: (cluster: any) => unknown]>([
  ['map.update', 'ttlMs', (cluster) => cluster.map('m').update('k', () => 1, { ttlMs: 1 })],
  ['cluster.map', 'ttlMs', (cluster) => cluster.map('m', { ttlMs: 1 }).set('k', 1)],
  ['a read of a map', 'consistency', (cluster) => cluster.map('m').get('k', { consistency: 'linearizable' })],
  ['a read of a map', 'snapshot', (cluster) => cluster.map('m').has('k', { snapshot: {} })],
  ['writes.map', 'ttlMs', (cluster) => cluster.write((writes: any) => writes.map('m', { ttlMs: 1 }).set('k', 1))],
  ['writes.queue', 'delayMs', (cluster) => cluster.write((writes: any) => writes.queue('q', { delayMs: 1 }).add(1))],
  ['cluster.lock', 'waitMs', (cluster) => cluster.lock('l', { waitMs: 1 })],
])('the call "%s" refuses %s, and writes nothing', async (call, option, make) => {
  const { sim, cluster } = await started()
  await expect(async () => sim.settled(make(cluster) as Promise<unknown>)).rejects.toMatchObject({
    code: 'RAFT_INVALID_OPTION',
    message: expect.stringContaining(`${call} takes no options, but got ${option}`),
  })
  expect(cluster.map('m').size).toBe(0)
})

it("a map's read accepts an array's index, empty options and the consistency local", async () => {
  const { sim, cluster } = await started()
  const map = cluster.map('m', {})
  await sim.settled(map.set('k', 1))
  expect(['k'].map(map.get.bind(map))).toEqual([1])
  expect(map.get('k', { consistency: 'local', snapshot: undefined })).toBe(1)
})
