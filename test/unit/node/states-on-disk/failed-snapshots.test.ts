// Tests that a failing full snapshot doesn't prevent checkpoints (snapshots that omit the states on disk), and vice
// versa. The two can fail for different reasons.
import { buffer } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { DiskCluster, gate } from './disk-cluster.js'

const LARGE_BYTES = 100_000

describe('a failed snapshot of states on disk', () => {
  it('a leader keeps compacting its log while the full snapshot that a follower needs keeps failing', {
    tags: 'slow',
  }, async () => {
    const cluster = new DiskCluster(['a', 'b', 'c'], { snapshot: { trailingEntries: 0, everyEntries: 5 } })
    const runs = [await cluster.start('a'), await cluster.start('b')]
    await cluster.until(() => runs.some(({ node }) => node.status().role === 'leader'))
    const leader = runs.find(({ node }) => node.status().role === 'leader')!
    await cluster.add(leader, 'x', 1)
    await cluster.settled(leader.node.takeSnapshot())
    await cluster.until(() => leader.node.status().firstIndex > 1)
    leader.x.onSnapshot = () => Promise.reject(new Error('no room for a copy'))
    await cluster.start('c')
    await cluster.until(() => leader.x.calls.filter((call) => call === 'snapshot').length > 3)
    const { firstIndex } = leader.node.status()
    for (let count = 0; count < 10; count++) await cluster.add(leader, 'x', 1)
    await cluster.clock.run(1_000)
    expect(leader.node.status().firstIndex).toBeGreaterThan(firstIndex)
  })

  it("a takeSnapshot call gets a checkpoint if a backup's full snapshot fails while the call waits", async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    const { index } = await cluster.add(a, 'x', 1)
    const slow = gate()
    a.x.onSnapshot = () => slow.wait().then(() => Promise.reject(new Error('no space for a copy')))
    const backup = buffer(a.node.backup()).catch((error: unknown) => error)
    await cluster.until(() => a.x.calls.includes('snapshot'))
    const taking = a.node.takeSnapshot()
    slow.release()
    expect((await cluster.settled(taking)).lastIncludedIndex).toBeGreaterThanOrEqual(index)
    expect(await backup).toMatchObject({ code: 'RAFT_STATE_MACHINE' })
  })

  it('a checkpoint that fails while replacing a full snapshot is retried', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    a.x.snapshotBytes = LARGE_BYTES
    await cluster.add(a, 'x', 1)
    await cluster.settled(buffer(a.node.backup()))
    a.memory.onSnapshot = () => Promise.reject(new Error('busy'))
    await cluster.until(() => cluster.lines.includes('Snapshot failed'))
    a.memory.onSnapshot = () => undefined
    await cluster.until(() => a.node.status().snapshotBytes < LARGE_BYTES)
    expect(a.memory.calls).toEqual(['snapshot', 'snapshot', 'snapshot'])
  })
})
