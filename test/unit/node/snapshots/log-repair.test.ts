// Tests how a leader repairs its log when it can't read old entries that a follower needs.
import { type Logger, memoryStorage, RaftError, type RaftStorage } from 'helios-raft'
import { describe, expect, onTestFinished, test } from 'vitest'
import { bytes, TestCluster } from '../../../support/test-cluster.js'

const DAMAGED_INDEX = 4

/** Creates a cluster in which 'c' missed all writes and 'b' is down. 'a' restarts, and then one of its entries is corrupted. */
async function damagedLeader(snapshotAfter: number) {
  const warnings: string[] = []
  const logger: Logger = { debug() {}, info() {}, warn: (_, text) => void warnings.push(text), error() {} }
  const cluster = new TestCluster({ options: { logger } })
  onTestFinished(() => cluster.stop())
  const disks = { a: memoryStorage(), b: memoryStorage(), c: memoryStorage() }
  for (const id of ['a', 'b'] as const) await cluster.make(id, disks[id]).start()
  await cluster.runUntil(() => cluster.node('a').status().ready)
  for (let count = 1; count <= 8; count++) {
    await cluster.settled(cluster.node('a').propose(bytes(1)))
    if (count === snapshotAfter) await cluster.settled(cluster.node('a').takeSnapshot())
  }
  await cluster.stop()
  const a = cluster.make('a', disks.a)
  await a.start()
  await cluster.clock.run(100)
  const read = disks.a.logStore.read.bind(disks.a.logStore)
  disks.a.logStore.read = (first, last, maxBytes) =>
    first <= DAMAGED_INDEX && DAMAGED_INDEX <= last
      ? Promise.reject(new RaftError('RAFT_CORRUPTION', 'a bit has flipped'))
      : read(first, last, maxBytes)
  const startFollower = () => cluster.make('c', disks.c).start()
  return {
    cluster,
    a,
    disk: disks.a,
    startFollower,
    repairs: () => warnings.filter((text) => /^Damaged log/.test(text)),
  }
}

/** Makes the content of the current snapshot unreadable, and of all later ones if `isPermanent`. */
async function damageSnapshot({ snapshotStore }: RaftStorage, isPermanent: boolean): Promise<void> {
  const latest = snapshotStore.latest.bind(snapshotStore)
  const damaged = await latest()
  async function* read(): AsyncGenerator<Uint8Array> {
    yield await Promise.reject(new RaftError('RAFT_CORRUPTION', 'the snapshot fails its digest'))
  }
  snapshotStore.latest = async () => {
    const found = (await latest())!
    const isDamaged = isPermanent || found.meta.lastIncludedIndex === damaged!.meta.lastIncludedIndex
    return isDamaged ? { meta: found.meta, digest: found.digest, sizeBytes: found.sizeBytes, read } : found
  }
}

describe('a leader with a damaged entry that a follower needs', () => {
  test.each([
    ['its snapshot covers the entry', 6],
    ['its snapshot ends before the entry', 1],
    ['it has no snapshot', 0],
  ])('a leader with a damaged entry sends a snapshot and keeps serving if %s', async (_, snapshotAfter) => {
    const { cluster, a, startFollower, repairs } = await damagedLeader(snapshotAfter)
    await startFollower()
    await cluster.runUntil(() => cluster.node('c').status().ready)
    await cluster.settled(cluster.node('c').propose(bytes(1)))
    expect(a.status().firstIndex).toBeGreaterThan(DAMAGED_INDEX)
    expect(repairs()).not.toEqual([])
  })

  test('a leader with a damaged entry takes a new snapshot if the snapshot that covers the entry is damaged too', async () => {
    const { cluster, a, disk, startFollower } = await damagedLeader(6)
    const { snapshotIndex } = a.status()
    await damageSnapshot(disk, false)
    await startFollower()
    await cluster.runUntil(() => cluster.node('c').status().ready)
    expect(a.status().snapshotIndex).toBeGreaterThan(snapshotIndex)
  })

  test('a leader that is stopped while it verifies its snapshot closes its stores and leaves no timer', async () => {
    const { cluster, disk, startFollower } = await damagedLeader(6)
    const found = (await disk.snapshotStore.latest())!
    let resume: (() => void) | undefined
    async function* read(): AsyncGenerator<Uint8Array> {
      await new Promise<void>((resolve) => (resume = resolve))
      yield bytes(0)
    }
    const { meta, digest, sizeBytes } = found
    disk.snapshotStore.latest = async () => ({ meta, digest, sizeBytes, read })
    await startFollower()
    await cluster.runUntil(() => resume !== undefined)
    const stopped = cluster.stop()
    resume!()
    await cluster.settled(stopped, 120_000)
    await cluster.clock.run(10)
    expect(cluster.clock.timerCount).toBe(0)
    await expect(disk.logStore.open()).resolves.toMatchObject({ firstIndex: 1 })
  })

  test('a leader with a damaged entry fails and compacts nothing if no intact snapshot can be stored', async () => {
    const { cluster, a, disk, startFollower, repairs } = await damagedLeader(6)
    await damageSnapshot(disk, true)
    await startFollower()
    await cluster.runUntil(() => a.status().role === 'failed')
    expect(a.status().explanation).toMatch(/the new snapshot is damaged too.*a bit has flipped/)
    await cluster.settled(a.stop())
    expect((await disk.logStore.open()).firstIndex).toBe(1)
    expect(repairs()).toEqual([])
  })
})
