// Tests the small records (markers) that a node persists after a disk rollback has made its cluster lose an
// acknowledged write.
import { memoryStorage, type RaftStorage, recoverCluster } from 'helios-raft'
import { describe, expect, onTestFinished, test } from 'vitest'
import { bytes, TestCluster } from '../../../support/test-cluster.js'

type Id = 'a' | 'b' | 'c'

/** Copies the stores of a stopped node that has no snapshot. */
async function copyOf({ logStore }: RaftStorage): Promise<RaftStorage> {
  const { hardState, identity, lastIndex } = await logStore.open()
  const entries = await logStore.read(1, lastIndex, 1e6)
  await logStore.close()
  const copy = memoryStorage()
  await copy.logStore.open()
  await copy.logStore.write({ hardState, entries, identity: identity! })
  await copy.logStore.close()
  return copy
}

/** Makes the cluster lose a write: only 'a' and 'b' store it, then 'a' stops and 'b' restarts with an older disk. */
async function lostWrite({ isKnownToC }: { isKnownToC: boolean }) {
  const cluster = new TestCluster({ options: { snapshot: { trailingEntries: 0 } } })
  onTestFinished(() => cluster.stop())
  const disks = { a: memoryStorage(), b: memoryStorage(), c: memoryStorage() }
  const start = (id: Id) => cluster.make(id, disks[id]).start()
  const stop = (id: Id) => cluster.node(id).stop({ transferMs: 0 })
  for (const id of ['a', 'b', 'c'] as const) await start(id)
  await cluster.runUntil(() => cluster.node('a').status().ready)
  if (!cluster.node('a').isLeader) await cluster.settled(cluster.leader.transferLeadership('a'))
  await cluster.clock.run(100)
  // recoverCluster needs a configuration, which these test nodes store only in snapshots.
  for (const id of ['a', 'c']) await cluster.settled(cluster.node(id).takeSnapshot())
  await stop('b')
  const old = await copyOf(disks.b)
  await start('b')
  cluster.network.isLost = ({ to, message }) => to === 'c' && (message.type === 'appendEntries' || !isKnownToC)
  await cluster.settled(cluster.node('a').propose(bytes(7)))
  await cluster.clock.run(isKnownToC ? 100 : 0)
  await Promise.all([stop('a'), stop('b')])
  // Let the messages in flight expire, or 'b' would learn of the write from them.
  await cluster.clock.run(10)
  cluster.network.heal()
  disks.b = old
  await start('b')
  return { cluster, disks, start, stop, knownCommit: () => disks.c.logStore.markers!.read('known-commit') }
}

describe('a commit index that blocks an election', () => {
  test('a voter that knows of committed entries that it lacks persists their commit index before it reports a blocked election, so that the index survives a kill', async () => {
    const { cluster, knownCommit } = await lostWrite({ isKnownToC: true })
    await cluster.clock.run(300)
    expect(cluster.node('c').status().standstill).toBeNull()
    expect(JSON.parse((await knownCommit())!)).toMatchObject({ toldBy: 'a' })
  })

  test.each([0, 2_000])(
    'a voter restarted %i ms after losing its leader still refuses to elect a node that lacks committed entries',
    async (ms) => {
      const { cluster, start, stop, knownCommit } = await lostWrite({ isKnownToC: true })
      await cluster.clock.run(ms)
      await stop('c')
      await start('c')
      await cluster.clock.run(2_000)
      expect(cluster.node('c').status()).toMatchObject({ leader: null, standstill: { toldBy: 'a' } })
      expect(cluster.node('c').status().explanation).toContain("delete the log store's marker 'known-commit'")

      await start('a')
      await cluster.runUntil(() => cluster.node('c').status().ready)
      expect(cluster.machine('c').total).toBe(7)
      expect(await knownCommit()).toBeNull()
    },
  )

  test('a voter with a full disk that knows of committed entries that it lacks keeps their commit index in memory, and persists it once there is space', async () => {
    const { cluster, disks, knownCommit } = await lostWrite({ isKnownToC: true })
    const markers = disks.c.logStore.markers!
    const write = markers.write.bind(markers)
    markers.write = () => Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }))
    await cluster.clock.run(2_000)
    expect(cluster.node('c').status()).toMatchObject({ leader: null, standstill: { toldBy: 'a' } })
    expect(await knownCommit()).toBeNull()
    markers.write = write
    await cluster.clock.run(2_000)
    expect(JSON.parse((await knownCommit())!)).toMatchObject({ toldBy: 'a' })
  })

  test('a cluster whose election is blocked by lost committed entries continues without them once their stored commit index (the known-commit marker) is deleted', async () => {
    const { cluster, disks, start, stop } = await lostWrite({ isKnownToC: true })
    await stop('c')
    await disks.c.logStore.markers!.write('known-commit', null)
    await start('c')
    await cluster.runUntil(() => cluster.node('c').status().ready)
    expect(cluster.machine('c').total).toBe(0)
  })

  test('recoverCluster deletes the stored commit index of lost entries (the known-commit marker), so that a node whose election was blocked can lead', async () => {
    const { cluster, disks, start, stop } = await lostWrite({ isKnownToC: true })
    await Promise.all([stop('b'), stop('c')])
    await recoverCluster({ ...disks.c, member: { id: 'c', address: 'c:1' } })
    expect(await disks.c.logStore.markers!.read('known-commit')).toBeNull()
    await start('c')
    await cluster.runUntil(() => cluster.node('c').isLeader)
  })

  test('a node becomes the leader after recoverCluster even if the stored commit index of lost entries (the known-commit marker) was not deleted', async () => {
    const { cluster, disks, start, stop, knownCommit } = await lostWrite({ isKnownToC: true })
    await Promise.all([stop('b'), stop('c')])
    await recoverCluster({ ...disks.c, member: { id: 'c', address: 'c:1' } })
    await disks.c.logStore.markers!.write('known-commit', JSON.stringify({ index: 50, term: 1, toldBy: 'a' }))
    await start('c')
    await cluster.runUntil(() => cluster.node('c').isLeader)
    expect(await knownCommit()).toBeNull()
  })
})

describe('the last copy of an acknowledged write', () => {
  async function contradicted(prepare: (disk: RaftStorage) => void = () => {}) {
    const setup = await lostWrite({ isKnownToC: false })
    const { cluster, disks, start, stop } = setup
    await cluster.runUntil(() => cluster.node('c').status().ready && cluster.leader !== undefined)
    await cluster.settled(cluster.leader.propose(bytes(1)))
    prepare(disks.a)
    const fail = async (): Promise<void> => {
      await start('a')
      await cluster.runUntil(() => cluster.node('a').status().role === 'failed')
      await stop('a')
    }
    await fail()
    return { ...setup, fail }
  }

  test("a node whose committed entries conflicted with a leader's log refuses every restart, even when the leader would send it a snapshot", async () => {
    const { cluster, disks, start } = await contradicted()
    await cluster.settled(cluster.leader.takeSnapshot())
    for (let count = 0; count < 3; count++) {
      await expect(start('a')).rejects.toMatchObject({
        code: 'RAFT_INVARIANT',
        message: expect.stringMatching(/stays off/),
      })
    }
    await recoverCluster({ ...disks.a, member: { id: 'a', address: 'a:1' } })
    cluster.network.isolate('a')
    await start('a')
    await cluster.runUntil(() => cluster.node('a').status().ready)
    expect(cluster.machine('a').total).toBe(7)
  })

  test("a node whose log store can't record a history conflict fails again after each restart instead of dropping committed entries", async () => {
    const { cluster, fail } = await contradicted(({ logStore }) => Object.assign(logStore, { markers: undefined }))
    await fail()
    expect(cluster.machine('a').total).toBe(7)
  })
})
