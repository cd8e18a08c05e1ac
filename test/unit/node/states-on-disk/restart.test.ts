// A restart with states on disk: what is replayed, and which mismatches between a state and its log are refused.
import { combine, memoryStorage, RaftError, recoverCluster } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { builtInReads } from '../../../../src/base/store-traits.js'
import { Counter, DiskCluster, DiskCounter, Medium } from './disk-cluster.js'

const COMPACTING = { snapshot: { trailingEntries: 0 } }
const refusal = (code: string, text: RegExp) => ({ code, message: expect.stringMatching(text) })

/**
 * Returns a stopped node whose state `x` committed before and after a checkpoint. `early` is a copy of `x` from before
 * the checkpoint.
 */
async function stoppedAfterCheckpoint(): Promise<{ cluster: DiskCluster; early: Medium; atCheckpoint: Medium }> {
  const cluster = new DiskCluster(['a'], COMPACTING)
  const a = await cluster.start()
  await cluster.addDurably(a, 'x', 1)
  const early = cluster.disk().x.copy()
  await cluster.add(a, 'x', 2)
  await cluster.settled(a.node.takeSnapshot())
  const atCheckpoint = cluster.disk().x.copy()
  for (const amount of [4, 8]) await cluster.addDurably(a, 'x', amount)
  await cluster.stop(a)
  return { cluster, early, atCheckpoint }
}

describe('a restart with states on disk', () => {
  it('after a crash, each of the combined state machines reapplies only the commands that it lacks', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'memory', 1)
    await cluster.addDurably(a, 'x', 10)
    const { index } = await cluster.add(a, 'y', 100)
    await cluster.crash(a)
    const again = await cluster.start()
    expect(await cluster.totals(again)).toEqual([10, 100, 1])
    expect([again.x.applied, again.y.applied]).toEqual([[], [index]])
  })

  it('after a crash, a retried session command gets its original answer, although the state on disk skips the command', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    const session = await cluster.settled(a.node.openSession())
    const first = await cluster.settled(session.propose({ part: 'x', command: 100 }, { sequence: 1 }))
    await cluster.addDurably(a, 'x', 1)
    await cluster.crash(a)
    const again = await cluster.start()
    const resumed = await cluster.settled(again.node.openSession({ id: session.id }))
    const retried = await cluster.settled(resumed.propose({ part: 'x', command: 100 }, { sequence: 1 }))
    expect([first.result, retried.result, again.x.total, again.x.applied]).toEqual([100, 100, 101, []])
  })

  it('after a crash, local reads wait until the in-memory parts have caught up with the state on disk', async () => {
    const cluster = new DiskCluster()
    const { logStore } = cluster.disk().storage
    Object.assign(logStore, { noteCommitted: undefined })
    const a = await cluster.start()
    await cluster.add(a, 'memory', 1)
    await cluster.addDurably(a, 'x', 10)
    await cluster.crash(a)
    const again = await cluster.start()
    const read = again.node.read(() => [again.x.total, again.memory.total], { consistency: 'local' })
    expect((await cluster.settled(read)).value).toEqual([10, 1])
  })

  it('a restart from a checkpoint calls neither restore nor snapshot on a state on disk', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const again = await cluster.start()
    expect([await cluster.totals(again), again.x.calls]).toEqual([[15, 0, 0], ['open']])
  })

  it("a restart replays the log into a state on disk that was rolled back to the checkpoint's index", async () => {
    const { cluster, atCheckpoint } = await stoppedAfterCheckpoint()
    cluster.disk().x = atCheckpoint
    expect(await cluster.totals(await cluster.start())).toEqual([15, 0, 0])
  })

  it('a state machine that was changed to keep its state on disk restores the existing snapshot once, and the node then replaces that snapshot with a checkpoint', async () => {
    const cluster = new DiskCluster(['a'], COMPACTING)
    const before = await cluster.start('a', { stateMachine: new Counter() })
    await cluster.settled(before.node.propose(7))
    await cluster.settled(before.node.takeSnapshot())
    await cluster.stop(before)
    const medium = new Medium()
    const first = new DiskCounter(medium)
    const second = new DiskCounter(medium)
    const upgraded = await cluster.start('a', { stateMachine: first })
    expect([first.calls, medium.total]).toEqual([['open', 'restore', 'commit'], 7])
    await cluster.until(() => upgraded.node.status().snapshotBytes < first.snapshotBytes)
    await cluster.stop(upgraded)
    const { node } = await cluster.start('a', { stateMachine: second })
    expect([second.calls, second.total, node.status().statesOnDisk?.[0]?.name]).toEqual([['open'], 7, 'main'])
  })

  it("snapshots stay readable by the application's previous release as long as a newly added state on disk is unused", async () => {
    const cluster = new DiskCluster(['a'], { ...COMPACTING, maxVersion: 1 })
    for (const amount of [1, 2]) {
      const a = await cluster.start()
      await cluster.add(a, 'memory', amount)
      await cluster.settled(a.node.takeSnapshot())
      await cluster.stop(a)
    }
    const memory = new Counter()
    await cluster.start('a', { stateMachine: combine({ memory }) })
    expect(memory.total).toBe(3)
  })

  it('a state on disk that was just restored is discarded and rebuilt from the log if the rest of the snapshot turns out to be damaged', async () => {
    const cluster = new DiskCluster()
    const parts = { x: new Counter(), y: new Counter(), memory: new Counter() }
    const before = await cluster.start('a', { stateMachine: combine(parts) })
    for (const part of ['x', 'memory']) await cluster.add(before, part, 7)
    await cluster.settled(before.node.takeSnapshot())
    await cluster.stop(before)
    const { snapshotStore } = cluster.disk().storage
    const stored = (await snapshotStore.latest())!
    const { meta, sizeBytes, digest } = stored
    async function* read(): AsyncGenerator<Uint8Array> {
      yield* stored.read()
      throw new RaftError('RAFT_CORRUPTION', 'it fails its digest')
    }
    // Stands for a built-in store. A custom one's snapshot would be verified before the restore.
    builtInReads.set(read, 'asynchronous')
    snapshotStore.latest = async () => ({ meta, sizeBytes, digest, read })
    const again = await cluster.start()
    // The commit belongs to the checkpoint that replaces the damaged snapshot.
    expect([again.x.calls, await cluster.totals(again)]).toEqual([
      ['open', 'restore', 'close', 'open', 'commit'],
      [7, 0, 7],
    ])
  })
})

describe('a state on disk that does not match its log', () => {
  it.each([
    ['an older copy', (early: Medium) => early, /'x' on disk ends at index \d+, but had committed index \d+/],
    ['an empty state', () => new Medium(), /'x' on disk is empty, but had committed index \d+/],
  ])(
    'a node refuses to start if its state on disk was replaced by %s that predates the checkpoint',
    async (_, replacement, text) => {
      const { cluster, early } = await stoppedAfterCheckpoint()
      cluster.disk().x = replacement(early)
      const { node, x } = cluster.make()
      await expect(node.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', text))
      expect(x.calls).toEqual(['open', 'close'])
    },
  )

  it('a node refuses to start if its state on disk is ahead of its log', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    const index = await cluster.addDurably(a, 'x', 1)
    await cluster.stop(a)
    const { logStore } = cluster.disk().storage
    const open = logStore.open.bind(logStore)
    logStore.open = async () => ({ ...(await open()), lastIndex: index - 1 })
    await expect(cluster.start()).rejects.toMatchObject(
      refusal('RAFT_CORRUPTION', /holds entry \d+ .* but the log ends at/),
    )
  })

  it('a node refuses to start if its state on disk has lost an intermediate commit', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const { receipts } = cluster.disk().x
    receipts.delete(Math.min(...receipts.keys()))
    await expect(cluster.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', /has lost the commit of index/))
  })

  it('a node refuses to start if a bit is flipped in any byte of the record of a disk commit (receipt)', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const [receipt] = [...cluster.disk().x.receipts.values()] as [Uint8Array]
    for (const [at, byte] of receipt.entries()) {
      receipt[at] = byte ^ (1 << (at % 8))
      await expect(cluster.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', /'x' on disk is damaged/))
      receipt[at] = byte
    }
  })

  it("the error for a corrupt state on disk includes the reason that the database gives only in the error's cause", async () => {
    const stateMachine = new DiskCounter(new Medium())
    const cause = Object.assign(new Error('1 missing files'), { code: 'LEVEL_CORRUPTION' })
    stateMachine.disk.open = () => Promise.reject(new Error('Database failed to open', { cause }))
    await expect(new DiskCluster().start('a', { stateMachine })).rejects.toMatchObject(
      refusal('RAFT_CORRUPTION', /is damaged \(Database failed to open: 1 missing files\)/),
    )
  })

  it('a node refuses to start if its state on disk has data but its log is empty, and leaves the log empty', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const storage = memoryStorage()
    await expect(cluster.start('a', storage)).rejects.toMatchObject(refusal('RAFT_IDENTITY', /has lost its log/))
    expect((await storage.logStore.open()).identity).toBeNull()
  })

  it("a node refuses to start with another cluster's state on disk, even if index and term match", async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const other = await stoppedAfterCheckpoint()
    cluster.disk().x = other.cluster.disk().x
    await expect(cluster.start()).rejects.toMatchObject(
      refusal('RAFT_IDENTITY', /written next to another log.*or else remove the member/),
    )
  })

  it('a node refuses to start if two states on disk have swapped folders, and leaves both intact', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.addDurably(a, 'x', 1)
    await cluster.addDurably(a, 'y', 10)
    await cluster.stop(a)
    const { x, y } = cluster.disk()
    Object.assign(cluster.disk(), { x: y, y: x })
    await expect(cluster.start()).rejects.toMatchObject(refusal('RAFT_IDENTITY', /'x' .* data of the state 'y'/))
    Object.assign(cluster.disk(), { x, y })
    expect(await cluster.totals(await cluster.start())).toEqual([1, 10, 0])
  })

  it.each([
    ['no part has', () => new Counter()],
    ['only another part has', () => new DiskCounter(new Medium())],
  ])(
    'a node refuses to start, and changes nothing, if its checkpoint relies on a state on disk that combine() now keeps in memory (%s a `disk` property)',
    async (_, y) => {
      const { cluster } = await stoppedAfterCheckpoint()
      const stateMachine = combine({ x: new Counter(), y: y(), memory: new Counter() })
      await expect(cluster.start('a', { stateMachine })).rejects.toMatchObject(
        refusal('RAFT_VERSION', /'x' is kept on disk/),
      )
      expect(await cluster.totals(await cluster.start())).toEqual([15, 0, 0])
    },
  )
})

describe('recoverCluster with states on disk', () => {
  const member = { id: 'a', address: 'a:1' }

  it('recoverCluster requires the stateMachine option if the snapshot omits a state on disk', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const recovering = recoverCluster({ ...cluster.disk().storage, member })
    await expect(recovering).rejects.toMatchObject(refusal('RAFT_INVALID_OPTION', /'x' on disk.*option stateMachine/))
  })

  it('recoverCluster refuses a survivor whose state on disk is too old, and accepts one whose state is current', async () => {
    const { cluster, early } = await stoppedAfterCheckpoint()
    const { storage, x } = cluster.disk()
    const recover = (state: DiskCounter) => recoverCluster({ ...storage, member, stateMachine: combine({ x: state }) })
    const old = new DiskCounter(early)
    const current = new DiskCounter(x)
    await expect(recover(old)).rejects.toMatchObject(
      refusal('RAFT_CORRUPTION', /can't continue alone.*'x' on disk ends/),
    )
    await recover(current)
    expect([old.calls, current.calls]).toEqual([
      ['open', 'close'],
      ['open', 'close'],
    ])
    expect(await cluster.totals(await cluster.start())).toEqual([15, 0, 0])
  })
})
