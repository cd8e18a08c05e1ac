// Tests startup and `recoverCluster` when the snapshot or a state on disk is unusable but the log may be able to
// rebuild it.
import { combine, RaftError, recoverCluster } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Counter, DiskCluster, DiskCounter, Medium } from './disk-cluster.js'

const member = { id: 'a', address: 'a:1' }

/** Makes the latest snapshot fail its digest, which shows only after its last chunk. */
async function damageSnapshot(cluster: DiskCluster): Promise<void> {
  const { snapshotStore } = cluster.disk().storage
  const stored = (await snapshotStore.latest())!
  const { meta, sizeBytes, digest } = stored
  async function* read(): AsyncGenerator<Uint8Array> {
    yield* stored.read()
    throw new RaftError('RAFT_CORRUPTION', 'it fails its digest')
  }
  snapshotStore.latest = async () => ({ meta, sizeBytes, digest, read })
}

/** Returns a cluster whose only node is stopped. That node has a checkpoint, and its log still begins at index 1. */
async function stoppedWithWholeLog(): Promise<DiskCluster> {
  const cluster = new DiskCluster()
  const a = await cluster.start()
  await cluster.add(a, 'x', 7)
  await cluster.settled(a.node.takeSnapshot())
  await cluster.stop(a)
  return cluster
}

describe('a damaged snapshot next to a state on disk', () => {
  /**
   * Returns a stopped node with a damaged snapshot. The last of its combined state machines is on disk and needs no
   * restore, so no state machine reads the end of the snapshot.
   */
  async function stoppedWithDamage(
    options = {},
  ): Promise<{ cluster: DiskCluster; parts: { memory: Counter; x: DiskCounter } }> {
    const cluster = new DiskCluster(['a'], options)
    const makeParts = () => ({ memory: new Counter(), x: new DiskCounter(cluster.disk().x) })
    const a = await cluster.start('a', { stateMachine: combine(makeParts()) })
    for (const part of ['memory', 'x']) await cluster.add(a, part, 7)
    await cluster.settled(a.node.takeSnapshot())
    await cluster.clock.run(100)
    await cluster.stop(a)
    await damageSnapshot(cluster)
    return { cluster, parts: makeParts() }
  }

  it('a node replays its log instead of using a damaged snapshot, even if the damage is in the data of a state on disk that needs no restore', async () => {
    const { cluster, parts } = await stoppedWithDamage()
    const { node } = await cluster.start('a', { stateMachine: combine(parts) })
    await cluster.settled(node.read(() => undefined))
    expect([parts.memory.total, parts.x.total, parts.x.applied]).toEqual([7, 7, []])
  })

  it('a damaged snapshot with a compacted log fails the start with RAFT_CORRUPTION, not as a state machine failure', async () => {
    const { cluster, parts } = await stoppedWithDamage({ snapshot: { trailingEntries: 0 } })
    const starting = cluster.start('a', { stateMachine: combine(parts) })
    await expect(starting).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it("a node replays its log if one of its combined state machines rejects a damaged snapshot's bytes before the checksum is verified", async () => {
    const { cluster, parts } = await stoppedWithDamage()
    parts.memory.restore = () => Promise.reject(new Error('not a number'))
    const { node } = await cluster.start('a', { stateMachine: combine(parts) })
    expect((await cluster.settled(node.read(() => parts.memory.total))).value).toBe(7)
  })

  it('a state on disk keeps nothing from a partly restored damaged snapshot, because it is reopened before the log is replayed', async () => {
    const cluster = new DiskCluster()
    const before = await cluster.start('a', { stateMachine: new Counter() })
    await cluster.settled(before.node.propose(7))
    await cluster.settled(before.node.takeSnapshot())
    await cluster.stop(before)
    await damageSnapshot(cluster)
    const state = new DiskCounter(new Medium())
    // Simulate a restore inside an open transaction, which `close` rolls back.
    state.restore = async (chunks) => {
      for await (const chunk of chunks) state.total += chunk.length
    }
    const { node } = await cluster.start('a', { stateMachine: state })
    expect((await cluster.settled(node.read(() => state.total))).value).toBe(7)
  })
})

describe('a state on disk that was wiped while the log begins at index 1', () => {
  it("a wiped state on disk is rebuilt from a complete log, and the warning doesn't blame the snapshot", async () => {
    const cluster = await stoppedWithWholeLog()
    cluster.disk().x = new Medium()
    expect(await cluster.totals(await cluster.start())).toEqual([7, 0, 0])
    expect(cluster.lines.filter((line) => line.includes('whole log'))).toEqual([
      'State on disk unusable, trying to replay the whole log',
    ])
  })

  it('recoverCluster accepts a wiped state on disk if the log is complete and can rebuild it', async () => {
    const cluster = await stoppedWithWholeLog()
    cluster.disk().x = new Medium()
    const { storage, x } = cluster.disk()
    await recoverCluster({ ...storage, member, stateMachine: combine({ x: new DiskCounter(x) }) })
    expect(await cluster.totals(await cluster.start())).toEqual([7, 0, 0])
  })
})

describe('a state on disk that reports damage while it opens', () => {
  it('recoverCluster refuses a state on disk that reports corruption while it opens', async () => {
    const { storage, x } = (await stoppedWithWholeLog()).disk()
    const state = new DiskCounter(x)
    const open = state.disk.open.bind(state.disk)
    state.disk.open = (context) => {
      context.reportCorruption(new Error('a page fails its checksum'))
      return open(context)
    }
    await expect(recoverCluster({ ...storage, member, stateMachine: combine({ x: state }) })).rejects.toMatchObject({
      code: 'RAFT_CORRUPTION',
      message: expect.stringMatching(/can't continue alone.*a page fails its checksum/),
    })
  })
})

describe('a state on disk that reports damage during a restore', () => {
  it('a state on disk that reports corruption during a restore fails the start with RAFT_CORRUPTION, whatever the restore throws', async () => {
    const again = (await stoppedWithWholeLog()).make()
    again.memory.restore = async () => {
      again.x.context?.reportCorruption(new Error('a page fails its checksum'))
      throw new Error('the lookup failed')
    }
    await expect(again.node.start()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })
})
