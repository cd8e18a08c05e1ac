// Tests the final commit of a state on disk when its node stops.
import { expect, it } from 'vitest'
import { DiskCluster } from './disk-cluster.js'

it("a failed commit during a node's stop is logged, and a restart loses nothing", async () => {
  const cluster = new DiskCluster()
  const a = await cluster.start()
  await cluster.add(a, 'x', 5)
  a.x.onCommit = () => Promise.reject(new Error('no space'))
  await cluster.stop(a)
  expect(a.x.calls).toEqual(['open', 'commit', 'close'])
  expect(cluster.lines).toContain('Raft node failed while it stopped')
  expect(await cluster.totals(await cluster.start())).toEqual([5, 0, 0])
})
