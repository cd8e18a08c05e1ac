// `leadership: 'prefer'` on a voter that runs short of disk space.
import { memoryStorage } from 'helios-raft'
import { expect, it, onTestFinished } from 'vitest'
import { ALIVE_MS, LONG_GONE_MS, ProcessCluster } from '../process-cluster.js'

const MIB = 1024 * 1024

it('a preferred voter that is short of space causes one change of leader, and leads again once it has space', {
  tags: 'slow',
}, async () => {
  const sim = new ProcessCluster()
  onTestFinished(() => sim.stop())
  const storage = memoryStorage()
  let freeBytes = 90 * MIB
  const space = async () => ({ freeBytes, totalBytes: 100 * MIB })
  Object.assign(storage.logStore, { storePlace: { warnings: [], lost: new Promise(() => {}), space } })
  await sim.bootstrap(['a', 'b', 'c'], (id) => (id === 'a' ? { leadership: 'prefer', storage } : {}))
  await sim.until(() => sim.of('a').node.isLeader)
  const { currentTerm } = sim.of('a').node.status()

  freeBytes = 15 * MIB
  // Longer than the longest backoff of a preferred voter.
  await sim.run(LONG_GONE_MS + 10 * ALIVE_MS)
  expect(sim.leader.node.id).not.toBe('a')
  expect(sim.leader.node.status().currentTerm).toBe(currentTerm + 1)

  freeBytes = 90 * MIB
  await sim.until(() => sim.of('a').node.isLeader, 6 * ALIVE_MS)
})
