// A restart with states on disk: what is replayed, and which mismatches between a state and its log are refused.
import { combine, memoryStorage, RaftError, recoverCluster } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Counter, DiskCluster, DiskCounter, Medium } from './disk-cluster.js'

const COMPACTING = { snapshot: { trailingEntries: 0 } }
const refusal = (code: string, text: RegExp) => ({ code, message: expect.stringMatching(text) })

/** A stopped node whose state `x` has committed before and after a checkpoint. `early` is a copy from before it. */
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
  it('gives each part only the commands that it lacks', async () => {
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

  it('answers a retried session command as the first time, although the state skips it', async () => {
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

  it('runs no local read before the parts in memory have caught up with the state on disk', async () => {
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

  it('neither restores nor snapshots a state that a checkpoint omits', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const again = await cluster.start()
    expect([await cluster.totals(again), again.x.calls]).toEqual([[15, 0, 0], ['open']])
  })

  it('replays the log into a state that was put back to the checkpoint', async () => {
    const { cluster, atCheckpoint } = await stoppedAfterCheckpoint()
    cluster.disk().x = atCheckpoint
    expect(await cluster.totals(await cluster.start())).toEqual([15, 0, 0])
  })

  it('restores once when a state machine gets a disk, and then replaces the snapshot by a checkpoint', async () => {
    const cluster = new DiskCluster(['a'], COMPACTING)
    const before = await cluster.start('a', { stateMachine: new Counter() })
    await cluster.settled(before.node.propose(7))
    await cluster.settled(before.node.takeSnapshot())
    await cluster.stop(before)
    const medium = new Medium()
    const [first, second] = [new DiskCounter(medium), new DiskCounter(medium)]
    const upgraded = await cluster.start('a', { stateMachine: first })
    expect([first.calls, medium.total]).toEqual([['open', 'restore', 'commit'], 7])
    await cluster.until(() => upgraded.node.status().snapshotBytes < first.snapshotBytes)
    await cluster.stop(upgraded)
    const { node } = await cluster.start('a', { stateMachine: second })
    expect([second.calls, second.total, node.status().statesOnDisk?.[0]?.name]).toEqual([['open'], 7, 'main'])
  })

  it('keeps snapshots readable for the previous program while a new part on disk is unused', async () => {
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

  it('drops a restored state again when the rest of the snapshot is damaged and the log replaces it', async () => {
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
    snapshotStore.latest = async () => ({ meta, sizeBytes, digest, read })
    const again = await cluster.start()
    expect([again.x.calls, await cluster.totals(again)]).toEqual([
      ['open', 'restore', 'close', 'open'],
      [7, 0, 7],
    ])
  })
})

describe('a state on disk that does not match its log', () => {
  it.each([
    ['an older copy', (early: Medium) => early, /'x' on disk ends at index \d+, but had committed index \d+/],
    ['an empty state', () => new Medium(), /'x' on disk is empty, but had committed index \d+/],
  ])('is refused if it is %s from before the checkpoint', async (_, replacement, text) => {
    const { cluster, early } = await stoppedAfterCheckpoint()
    cluster.disk().x = replacement(early)
    const { node, x } = cluster.make()
    await expect(node.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', text))
    expect(x.calls).toEqual(['open', 'close'])
  })

  it('is refused if the log is older', async () => {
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

  it('is refused if a commit in the middle is missing', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const { receipts } = cluster.disk().x
    receipts.delete(Math.min(...receipts.keys()))
    await expect(cluster.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', /has lost the commit of index/))
  })

  it('is refused if any bit of a receipt is flipped', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const [receipt] = [...cluster.disk().x.receipts.values()] as [Uint8Array]
    for (const [at, byte] of receipt.entries()) {
      receipt[at] = byte ^ (1 << (at % 8))
      await expect(cluster.start()).rejects.toMatchObject(refusal('RAFT_CORRUPTION', /'x' on disk is damaged/))
      receipt[at] = byte
    }
  })

  it('is refused with the reason that its database gives only in a cause', async () => {
    const stateMachine = new DiskCounter(new Medium())
    const cause = Object.assign(new Error('1 missing files'), { code: 'LEVEL_CORRUPTION' })
    stateMachine.disk.open = () => Promise.reject(new Error('Database failed to open', { cause }))
    await expect(new DiskCluster().start('a', { stateMachine })).rejects.toMatchObject(
      refusal('RAFT_CORRUPTION', /is damaged \(Database failed to open: 1 missing files\)/),
    )
  })

  it('is refused next to an empty log, which stays empty', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const storage = memoryStorage()
    await expect(cluster.start('a', storage)).rejects.toMatchObject(refusal('RAFT_IDENTITY', /has lost its log/))
    expect((await storage.logStore.open()).identity).toBeNull()
  })

  it("is refused if it is another cluster's, even with the same index and term", async () => {
    const [{ cluster }, other] = [await stoppedAfterCheckpoint(), await stoppedAfterCheckpoint()]
    cluster.disk().x = other.cluster.disk().x
    await expect(cluster.start()).rejects.toMatchObject(
      refusal('RAFT_IDENTITY', /written next to another log.*or else remove the member/),
    )
  })

  it("is refused, and left intact, if it is another part's", async () => {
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
  ])('is refused, and left intact, if %s a disk now', async (_, y) => {
    const { cluster } = await stoppedAfterCheckpoint()
    const stateMachine = combine({ x: new Counter(), y: y(), memory: new Counter() })
    await expect(cluster.start('a', { stateMachine })).rejects.toMatchObject(
      refusal('RAFT_VERSION', /'x' is kept on disk/),
    )
    expect(await cluster.totals(await cluster.start())).toEqual([15, 0, 0])
  })
})

describe('recoverCluster with states on disk', () => {
  const member = { id: 'a', address: 'a:1' }

  it('asks for the state machine if the snapshot is a checkpoint', async () => {
    const { cluster } = await stoppedAfterCheckpoint()
    const recovering = recoverCluster({ ...cluster.disk().storage, member })
    await expect(recovering).rejects.toMatchObject(refusal('RAFT_INVALID_OPTION', /'x' on disk.*option stateMachine/))
  })

  it('refuses a survivor whose state is too old, and recovers one whose state fits', async () => {
    const { cluster, early } = await stoppedAfterCheckpoint()
    const { storage, x } = cluster.disk()
    const recover = (state: DiskCounter) => recoverCluster({ ...storage, member, stateMachine: combine({ x: state }) })
    const [old, current] = [new DiskCounter(early), new DiskCounter(x)]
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
