// The work of a node around a single write, and the limits that must hold although housekeeping skips most entries.
import { afterEach, expect, test, vi } from 'vitest'
import { MemoryNetwork, memoryStorage, RaftNode, type SnapshotPolicy } from '../../../src/index.js'
import { Snapshots } from '../../../src/node/snapshots/snapshots.js'
import { SnapshotSchedule } from '../../../src/node/snapshots/snapshot-schedule.js'
import { TestClock } from '../../support/test-cluster.js'
import { DiskCluster } from './states-on-disk/disk-cluster.js'

afterEach(() => void vi.restoreAllMocks())

/** Starts a sole voter. Its clock is paused from then on. */
async function started(snapshot: SnapshotPolicy = {}) {
  const clock = new TestClock()
  const storage = memoryStorage()
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    clock,
    snapshot,
    ...storage,
    stateMachine: { apply() {}, async *snapshot() {}, async restore() {} },
  })
  const snapshots: number[] = []
  node.on('snapshot', ({ lastIncludedIndex }) => snapshots.push(lastIncludedIndex))
  const settled = <T>(call: Promise<T>) => clock.settled(call, { stepMs: 10, withinMs: 10_000, flushFirst: true })
  const write = (count: number) => settled(node.proposeMany(Array(count).fill(0)))
  await settled(node.start())
  await write(1)
  return { node, storage, snapshots, settled, write }
}

test('a lone write on a sole voter takes two turns, and its disk write begins before the first one ends', async () => {
  const { storage, write } = await started()
  const order: string[] = []
  const store = storage.logStore.write.bind(storage.logStore)
  vi.spyOn(Snapshots.prototype, 'endTurn').mockImplementation(() => void order.push('end of turn'))
  vi.spyOn(storage.logStore, 'write').mockImplementation(async (batch) => {
    await Promise.resolve()
    order.push('disk write')
    await store(batch)
  })
  await write(1)
  expect(order).toEqual(['disk write', 'end of turn', 'end of turn'])
})

test('the snapshot policy is checked after few entries, yet a snapshot begins exactly at everyEntries', {
  tags: 'slow',
}, async () => {
  const { snapshots, write } = await started({ everyEntries: 5_003 })
  const isDue = vi.spyOn(SnapshotSchedule.prototype, 'isDue')
  await write(6_000)
  expect(isDue.mock.calls.length).toBeLessThan(600)
  await write(6_000)
  expect(snapshots).toEqual([5_003, 10_006])
})

test('a lowered snapshot threshold takes effect without waiting for the next check of the policy', async () => {
  const { node, snapshots, write } = await started()
  await write(10)
  node.reconfigure({ snapshot: { everyEntries: 5 } })
  await write(1)
  expect(snapshots).toHaveLength(1)
})

test("waitFor sees what an async listener did after another node's write, without waiting for a heartbeat", async () => {
  const cluster = new DiskCluster(['a', 'b', 'c'])
  const runs = await Promise.all(['a', 'b', 'c'].map((id) => cluster.start(id)))
  await cluster.add(runs[0]!, 'memory', 1)
  await cluster.clock.run(1_000)
  const leader = runs.find((run) => run.node.isLeader)!
  const { node } = runs.find((run) => !run.node.isLeader)!
  let appliedAt: number | null = null
  node.once('applied', () => void Promise.resolve().then(() => (appliedAt = cluster.clock.now())))
  const metAt = node.waitFor(() => appliedAt !== null).then(() => cluster.clock.now())
  await cluster.add(leader, 'memory', 1)
  expect(await cluster.settled(metAt)).toBe(appliedAt)
})
