// What a node keeps so that a peer can catch up cheaply: log in proportion to the state, and a transfer that was
// interrupted. Both are given up when disk space is short.
// @module-tag slow
import { buffer } from 'node:stream/consumers'
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { DiskCluster, type Run } from './disk-cluster.js'

const MIB = 1024 * 1024
const SNAPSHOT_BYTES = 100_000
const CHUNK_BYTES = 1_000
const COMPACTED_PAST_PEER = 'Log compacted past a peer, which will need a snapshot'

/** Makes the stores of `ids` report the returned figures, which a test may change. The default reserve is 200 MiB. */
function measured(cluster: DiskCluster, ids: readonly string[]): { freeBytes: number; stateBytes: number } {
  const figures = { freeBytes: 1000 * MIB, stateBytes: 0 }
  const space = async () => ({ freeBytes: figures.freeBytes, totalBytes: 1000 * MIB })
  for (const id of ids) {
    Object.assign(cluster.disk(id).storage.logStore, {
      storePlace: { lost: new Promise(() => undefined), warnings: [], space },
      stateFolders: { folderOf: async (name: string) => name, sizeBytes: async () => figures.stateBytes },
    })
  }
  return figures
}

async function write(cluster: DiskCluster, run: Run, megabytes: number): Promise<void> {
  for (let count = 0; count < 2 * megabytes; count++) await cluster.add(run, 'x', new Uint8Array(MIB / 2))
}

async function leaderOf(cluster: DiskCluster): Promise<Run> {
  const runs = [await cluster.start('a'), await cluster.start('b')]
  await cluster.until(() => runs.some(({ node }) => node.isLeader))
  return runs.find(({ node }) => node.isLeader)!
}

const keptEntries = ({ node }: Run): number => node.status().lastIndex - node.status().firstIndex + 1

describe('the log of a node with a state on disk', () => {
  it('the log keeps more than 10,000 entries for a large state, also after a restart, and shrinks with the state without further writes', async () => {
    const cluster = new DiskCluster(['a'], { maxVersion: 1 })
    const figures = measured(cluster, ['a'])
    figures.stateBytes = 50 * MIB
    const first = await cluster.start()
    await cluster.add(first, 'x', 1)
    const commands = Array.from({ length: 12_000 }, () => first.node.propose({ part: 'x', command: 1 }))
    await cluster.settled(Promise.all(commands))
    await cluster.settled(first.node.takeSnapshot())
    await cluster.stop(first)
    const second = await cluster.start()
    await cluster.clock.run(1_000)
    expect(second.node.status().firstIndex).toBe(1)
    figures.stateBytes = 1_000
    await cluster.until(() => second.node.status().firstIndex > 1)
    expect(second.node.status().firstIndex).toBe(second.node.status().snapshotIndex - 10_000 + 1)
  })

  it('when disk space runs short, an idle node takes a checkpoint early and keeps only about 1 MiB of log', async () => {
    const cluster = new DiskCluster()
    const figures = measured(cluster, ['a'])
    const a = await cluster.start()
    await write(cluster, a, 4)
    await cluster.clock.run(1_000)
    expect(a.node.status()).toMatchObject({ snapshotIndex: 0, firstIndex: 1 })
    figures.freeBytes = 300 * MIB
    await cluster.clock.run(1_000)
    expect(keptEntries(a)).toBe(2)
  })

  it('the log is not given up to make room for a copy of the state that nobody has asked for', async () => {
    const cluster = new DiskCluster()
    measured(cluster, ['a']).stateBytes = 752 * MIB
    const a = await cluster.start()
    await write(cluster, a, 4)
    await cluster.settled(a.node.takeSnapshot())
    await cluster.clock.run(1_000)
    expect(a.node.status().firstIndex).toBe(1)
  })

  it('while disk space is short, the log is compacted at most twice per MiB written, not after every entry', async () => {
    const cluster = new DiskCluster()
    measured(cluster, ['a']).freeBytes = 300 * MIB
    const a = await cluster.start()
    const firstIndexes = new Set<number>()
    for (let count = 0; count < 80; count++) {
      await cluster.add(a, 'x', new Uint8Array(MIB / 16))
      await cluster.clock.run(200)
      firstIndexes.add(a.node.status().firstIndex)
    }
    // Each of the 5 MiB causes a checkpoint, and at most one more compaction before the next.
    expect(firstIndexes.size).toBeGreaterThan(2)
    expect(firstIndexes.size).toBeLessThanOrEqual(10)
  })

  it('a leader warns when it compacts entries that a peer needs because disk space is short', async () => {
    const cluster = new DiskCluster(['a', 'b', 'c'])
    const figures = measured(cluster, ['a', 'b'])
    const leader = await leaderOf(cluster)
    await write(cluster, leader, 2)
    expect(cluster.lines).not.toContain(COMPACTED_PAST_PEER)
    figures.freeBytes = 300 * MIB
    await cluster.clock.run(1_000)
    expect(cluster.lines).toContain(COMPACTED_PAST_PEER)
  })
})

/** Returns a cluster in which the link to `c` has failed halfway through the transfer of a full snapshot. */
async function interruptedTransfer() {
  const options = { snapshot: { trailingEntries: 0, everyEntries: 5 }, limits: { snapshotChunkBytes: CHUNK_BYTES } }
  const cluster = new DiskCluster(['a', 'b', 'c'], options)
  const figures = measured(cluster, ['a', 'b'])
  const leader = await leaderOf(cluster)
  leader.x.snapshotBytes = SNAPSHOT_BYTES
  await cluster.add(leader, 'x', 1)
  await cluster.settled(leader.node.takeSnapshot())
  await cluster.until(() => leader.node.status().firstIndex > 1)
  const sentBytes = (): number =>
    cluster.network.sent.reduce((sum, { message }) => sum + ('chunk' in message ? message.chunk.length : 0), 0)
  const c = await cluster.start('c')
  await cluster.until(() => sentBytes() > SNAPSHOT_BYTES / 2)
  cluster.network.isolate('c')
  return { cluster, figures, leader, c, sentBytes }
}

describe('an interrupted snapshot transfer', () => {
  it('after a link failure of three minutes with writes, a snapshot transfer resumes from its offset, and no second snapshot is needed', async () => {
    const { cluster, leader, c, sentBytes } = await interruptedTransfer()
    for (let count = 0; count < 30; count++) {
      await cluster.add(leader, 'x', 1)
      await cluster.clock.run(6_000)
    }
    cluster.network.heal()
    await cluster.until(() => c.node.status().ready)
    expect([c.x.total, c.x.calls.filter((call) => call === 'restore').length]).toEqual([31, 1])
    expect(sentBytes()).toBeLessThan(SNAPSHOT_BYTES + 10 * CHUNK_BYTES)
  })

  it('snapshots during a transfer to an unreachable peer are checkpoints, and the transfer still resumes from its offset', async () => {
    const { cluster, leader, c, sentBytes } = await interruptedTransfer()
    await cluster.add(leader, 'x', 1)
    await cluster.settled(leader.node.takeSnapshot())
    expect(leader.node.status().snapshotBytes).toBeLessThan(SNAPSHOT_BYTES)
    cluster.network.heal()
    await cluster.until(() => c.x.total === 2)
    expect(sentBytes()).toBeLessThan(SNAPSHOT_BYTES + 10 * CHUNK_BYTES)
  })

  it("a transfer to an unreachable peer doesn't keep the newer full snapshot of a backup", async () => {
    const { cluster, leader } = await interruptedTransfer()
    await cluster.add(leader, 'x', 1)
    await cluster.settled(buffer(leader.node.backup()))
    await cluster.clock.run(10_000)
    expect(leader.node.status().snapshotBytes).toBeLessThan(SNAPSHOT_BYTES)
  })

  it('a backup that is refused for space makes the leader drop the full snapshot that it kept for an unreachable peer', async () => {
    const { cluster, leader } = await interruptedTransfer()
    await cluster.add(leader, 'x', 1)
    await cluster.clock.run(10_000)
    leader.x.onSnapshot = () => Promise.reject(new RaftError('RAFT_NO_SPACE', 'a second copy does not fit'))
    await expect(cluster.settled(buffer(leader.node.backup()))).rejects.toMatchObject({ code: 'RAFT_NO_SPACE' })
    await cluster.clock.run(10_000)
    expect(leader.node.status().snapshotBytes).toBeLessThan(SNAPSHOT_BYTES)
    expect(cluster.lines).toContain('Snapshot not sent')
  })

  it('when disk space runs short, the leader drops the full snapshot that it kept for an unreachable peer, and warns', async () => {
    const { cluster, figures, leader } = await interruptedTransfer()
    await cluster.clock.run(10_000)
    expect(leader.node.status().snapshotBytes).toBeGreaterThan(SNAPSHOT_BYTES)
    figures.freeBytes = 210 * MIB
    await cluster.clock.run(1_000)
    expect(leader.node.status().snapshotBytes).toBeLessThan(SNAPSHOT_BYTES)
    expect(cluster.lines).toContain('Snapshot not sent')
  })
})
