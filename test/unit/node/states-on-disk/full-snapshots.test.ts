// Tests that a checkpoint (a snapshot that omits the states on disk) never leaves its node. Followers and backups get a
// full snapshot, which the node later replaces with a checkpoint.
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { combine, memoryStorage, restoreBackup } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { FULL_SNAPSHOT_KEPT_TIMEOUTS } from '../../../../src/node/snapshots/full-snapshots.js'
import { Counter, DiskCluster, gate, type Run } from './disk-cluster.js'

const COMPACTING = { snapshot: { trailingEntries: 0 } }
const KEPT_MS = FULL_SNAPSHOT_KEPT_TIMEOUTS * 150
const LARGE_BYTES = 100_000

const holdsFull = ({ node }: Run): boolean => node.status().snapshotBytes > LARGE_BYTES
const snapshotsOf = ({ x }: Run): number => x.calls.filter((call) => call === 'snapshot').length

/** A leader with a checkpoint and a compacted log, whose member `c` has never run. */
async function leaderWithCheckpoint(options = {}): Promise<{ cluster: DiskCluster; leader: Run }> {
  const cluster = new DiskCluster(['a', 'b', 'c'], { ...COMPACTING, ...options })
  const runs = [await cluster.start('a'), await cluster.start('b')]
  await cluster.until(() => runs.some(({ node }) => node.status().role === 'leader'))
  const leader = runs.find(({ node }) => node.status().role === 'leader')!
  leader.x.snapshotBytes = LARGE_BYTES
  await cluster.add(leader, 'x', 10)
  await cluster.add(leader, 'memory', 1)
  await cluster.settled(leader.node.takeSnapshot())
  await cluster.until(() => leader.node.status().firstIndex > 1)
  return { cluster, leader }
}

describe('a checkpoint', () => {
  it('a checkpoint is stored only after the states on disk are durable, and commands are applied in the meantime', async () => {
    const cluster = new DiskCluster(['a'], { ...COMPACTING, maxVersion: 1 })
    const a = await cluster.start()
    const { index } = await cluster.add(a, 'x', 1)
    const slow = gate()
    a.x.onCommit = slow.wait
    const taking = a.node.takeSnapshot()
    await cluster.until(() => a.x.commits.length > 0)
    await cluster.add(a, 'memory', 1)
    await cluster.clock.run(1_000)
    expect(a.node.status()).toMatchObject({ snapshotIndex: 0, snapshotProgress: { activity: 'writing', index } })
    slow.release()
    expect([(await cluster.settled(taking)).lastIncludedIndex, a.x.calls]).toEqual([index, ['open', 'commit']])
    await cluster.crash(a)
    expect(await cluster.totals(await cluster.start())).toEqual([1, 0, 1])
  })

  it('a checkpoint that falls due while a state is committing to disk waits for that commit, and begins before the next commit', async () => {
    const cluster = new DiskCluster(['a'], { snapshot: { everyEntries: 5 } })
    const a = await cluster.start()
    const slow = gate()
    a.x.onCommit = slow.wait
    await cluster.add(a, 'x', 1)
    await cluster.until(() => a.x.commits.length > 0)
    for (let count = 0; count < 6; count++) await cluster.add(a, 'x', 1)
    expect([a.x.commits.length, a.node.status().snapshotProgress]).toEqual([1, undefined])
    slow.release()
    await cluster.until(() => a.node.status().snapshotIndex > 0)
    expect(a.x.commits.slice(1).map(({ index }) => index)).toEqual([a.node.status().snapshotIndex])
  })

  it('a backup fails if the snapshot store returns the earlier checkpoint instead of the full snapshot with the same index', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'x', 1)
    await cluster.settled(a.node.takeSnapshot())
    const { snapshotStore } = cluster.disk().storage
    const checkpoint = await snapshotStore.latest()
    snapshotStore.latest = async () => checkpoint
    await expect(cluster.settled(buffer(a.node.backup()))).rejects.toThrow(/latest\(\) must return the later one/)
  })
})

describe('a full snapshot', () => {
  it('a lagging follower commits a received full snapshot to disk before applying entries, and both it and the leader later replace that snapshot with a checkpoint', async () => {
    const { cluster, leader } = await leaderWithCheckpoint()
    expect([holdsFull(leader), snapshotsOf(leader)]).toEqual([false, 0])
    const c = await cluster.start('c')
    expect(await cluster.totals(c)).toEqual([10, 0, 1])
    expect([c.x.calls.slice(0, 3), cluster.disk('c').x.total]).toEqual([['open', 'restore', 'commit'], 10])
    await cluster.clock.run(KEPT_MS / 2)
    expect([holdsFull(leader), holdsFull(c)]).toEqual([true, false])
    await cluster.clock.run(KEPT_MS)
    expect([holdsFull(leader), snapshotsOf(leader), snapshotsOf(c)]).toEqual([false, 1, 0])
  })

  it('a leader under load writes only one full snapshot for a transfer, even with a low snapshot threshold', {
    tags: 'slow',
  }, async () => {
    const { cluster, leader } = await leaderWithCheckpoint({ snapshot: { trailingEntries: 0, everyEntries: 5 } })
    const c = cluster.make('c')
    const slow = gate()
    c.x.onCommit = slow.wait
    await c.node.start()
    await cluster.until(() => c.x.commits.length > 0)
    for (let count = 0; count < 30; count++) await cluster.add(leader, 'x', 1)
    slow.release()
    expect(await cluster.totals(c)).toEqual([40, 0, 1])
    expect([snapshotsOf(leader), c.x.calls.filter((call) => call === 'restore').length]).toEqual([1, 1])
  })

  it('a follower restores a full snapshot again if it crashed before committing the restored state', async () => {
    const { cluster } = await leaderWithCheckpoint()
    const c = cluster.make('c')
    c.x.onCommit = () => Promise.reject(new Error('power cut'))
    await c.node.start()
    await cluster.until(() => c.fatal.length > 0)
    await cluster.stop(c)
    const again = await cluster.start('c')
    expect([again.x.calls.slice(0, 3), await cluster.totals(again)]).toEqual([
      ['open', 'restore', 'commit'],
      [10, 0, 1],
    ])
  })

  it("a follower's status shows the progress of restoring a full snapshot", async () => {
    const { cluster, leader } = await leaderWithCheckpoint()
    const c = cluster.make('c')
    const slow = gate()
    const restore = c.memory.restore.bind(c.memory)
    c.memory.restore = (chunks) => slow.wait().then(() => restore(chunks))
    await c.node.start()
    await cluster.until(() => c.x.total === 10)
    const { snapshotIndex: index, snapshotBytes: totalBytes } = leader.node.status()
    expect(c.node.status().snapshotProgress).toMatchObject({ activity: 'restoring', index, totalBytes })
    expect(c.node.status().snapshotProgress?.doneBytes).toBeGreaterThan(LARGE_BYTES)
    slow.release()
    await cluster.totals(c)
    expect(c.node.status().snapshotProgress?.activity).not.toBe('restoring')
  })

  it('a backup holds the full snapshot, so a program that keeps its state in memory can restore it', async () => {
    const { cluster, leader } = await leaderWithCheckpoint()
    const backup = Readable.from([await cluster.settled(buffer(leader.node.backup()))])
    const storage = memoryStorage()
    await restoreBackup({ ...storage, member: { id: 'r', address: 'r:1' }, backup })
    const parts = { x: new Counter(), y: new Counter(), memory: new Counter() }
    await new DiskCluster(['r']).start('r', { ...storage, stateMachine: combine(parts) })
    expect([parts.x.total, parts.memory.total]).toEqual([10, 1])
  })
})
