// Snapshots and backups on a disk with little space: which of them fail, and how early.
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../../support/test-cluster.js'
import { gate } from '../states-on-disk/disk-cluster.js'
import { ADD, DELETE, MIB, RESERVE, SpaceCluster, Volume } from './space-cluster.js'

const IDS = ['a', 'b', 'c']

/** Makes the snapshot of node `id`'s part `x` this large, in chunks of 1 MiB. */
function growSnapshot(cluster: SpaceCluster, id: string, mebibytes: number): void {
  cluster.run(id).x.snapshot = async function* () {
    for (let count = 0; count < mebibytes; count++) yield new TextEncoder().encode((count === 0 ? '1' : '').padEnd(MIB))
  }
}

function backUp(cluster: SpaceCluster): Promise<unknown> {
  const read = async (): Promise<number> => {
    let sizeBytes = 0
    for await (const chunk of cluster.run('a').node.backup()) sizeBytes += chunk.length
    return sizeBytes
  }
  return cluster.settled(read())
}

/** Returns a cluster whose stopped node `c` needs a snapshot of 4 MiB. */
async function withLaggingNode(): Promise<SpaceCluster> {
  const cluster = await SpaceCluster.start(IDS, { snapshot: { trailingEntries: 0 } })
  await cluster.stop(cluster.run('c'))
  await cluster.clock.run(1_000)
  await cluster.propose('a', 'x', ADD)
  await cluster.settled(cluster.run('a').node.takeSnapshot())
  growSnapshot(cluster, 'a', 4)
  return cluster
}

describe('snapshots and the disk reserve', () => {
  it('a backup fails before it writes anything if the state on disk is too large for a copy', async () => {
    const cluster = await SpaceCluster.start(['a'])
    await cluster.propose('a', 'x', ADD)
    Object.assign(cluster.volume('a'), { stateBytes: 40 * MIB, freeBytes: 2 * RESERVE })
    expect(await errorOf(backUp(cluster))).toMatchObject({ code: 'RAFT_NO_SPACE' })
    expect(cluster.volume('a').peakSinkBytes).toBe(0)
  })

  it('a backup that outgrows its estimate stops above the reserve, and is retried only with more space', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(['a'])
    const volume = Object.assign(cluster.volume('a'), { stateBytes: MIB, freeBytes: RESERVE + 8 * MIB })
    await cluster.propose('a', 'x', ADD)
    growSnapshot(cluster, 'a', 6)
    expect(await errorOf(backUp(cluster))).toMatchObject({ code: 'RAFT_NO_SPACE' })
    // A quarter of the reserve stays free in addition, give or take what is written between two checks.
    expect(Math.abs(volume.peakSinkBytes - (8 * MIB - RESERVE / 4))).toBeLessThanOrEqual(RESERVE / 32)
    expect(volume.sinkBytes).toBe(0)
    volume.peakSinkBytes = 0
    expect(await errorOf(backUp(cluster))).toMatchObject({ code: 'RAFT_NO_SPACE' })
    expect(volume.peakSinkBytes).toBe(0)
    volume.freeBytes += 4 * MIB
    expect(await backUp(cluster)).toBeGreaterThan(6 * MIB)
  })

  it('backups in quick succession succeed on a disk with space for only one copy of the state', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(['a'])
    const { snapshotStore } = cluster.disk('a').storage
    snapshotStore.space = async () => {
      const storedBytes = (await snapshotStore.latest())?.sizeBytes ?? 0
      return { freeBytes: RESERVE + 11 * MIB - storedBytes - cluster.volume('a').sinkBytes, totalBytes: 100 * MIB }
    }
    growSnapshot(cluster, 'a', 4)
    for (let count = 0; count < 3; count++) {
      await cluster.propose('a', 'x', ADD)
      expect(await backUp(cluster)).toBeGreaterThan(4 * MIB)
    }
  })

  it("a backup succeeds on the snapshot store's own volume while the log's volume is inside its reserve", async () => {
    const cluster = await SpaceCluster.start(['a'])
    await cluster.propose('a', 'x', ADD)
    cluster.disk('a').storage.snapshotStore.space = new Volume().space
    await cluster.setFree(RESERVE / 2, 'a')
    expect(await backUp(cluster)).toBeGreaterThan(1_000)
  })

  it.each([
    { freeMib: 17, backupMib: 1, outcome: 'works' },
    { freeMib: 15, backupMib: 1, outcome: 'RAFT_NO_SPACE' },
    { freeMib: 4, backupMib: 0, outcome: 'works' },
  ])(
    'with $freeMib MiB free, inside the reserve, the outcome of a backup of about $backupMib MiB is: $outcome',
    { tags: 'slow' },
    async ({ freeMib, backupMib, outcome }) => {
      const cluster = await SpaceCluster.start(['a'])
      await cluster.propose('a', 'x', ADD)
      if (backupMib > 0) growSnapshot(cluster, 'a', backupMib)
      await cluster.setFree(freeMib * MIB, 'a')
      expect(
        await backUp(cluster).then(
          () => 'works',
          ({ code }) => code,
        ),
      ).toBe(outcome)
    },
  )

  it('a backup succeeds once the space that its refusal asks for is free', { tags: 'slow' }, async () => {
    const cluster = await SpaceCluster.start(['a'])
    await cluster.propose('a', 'x', ADD)
    const volume = Object.assign(cluster.volume('a'), { stateBytes: 4 * MIB, freeBytes: RESERVE })
    growSnapshot(cluster, 'a', 3)
    const { message } = await errorOf(backUp(cluster))
    expect(message).toContain('with 20.0 MiB free')
    volume.freeBytes += Number(/free up ([\d.]+) MiB/.exec(message)![1]) * MIB
    expect(await backUp(cluster)).toBeGreaterThan(3 * MIB)
  })

  it("a snapshot that has borrowed LevelDB's headroom lets deletions pass, but no heavy load", {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    const { node, memory } = cluster.run('c')
    // The headroom is as large as the reserve, so the node is full at 25 MiB.
    Object.assign(cluster.disk('c').storage.logStore.storePlace!, { levelBufferBytes: MIB })
    await cluster.propose('c', 'memory', ADD)
    const { wait, release } = gate()
    Object.assign(memory, { snapshotBytes: 6 * MIB, onSnapshot: wait })
    await cluster.setFree(28 * MIB, 'c')
    await cluster.clock.run(1_000)
    expect(node.status().diskSpace?.volumeFreeBytes).toBeLessThan(25 * MIB)
    expect(await cluster.propose('c', 'memory', DELETE)).toMatchObject({ result: 0 })
    for (let count = 0; count < 3; count++) await cluster.propose('a', 'memory', new Uint8Array(MIB / 2))
    await cluster.clock.run(100)
    expect(node.status().diskSpace?.level).toBe('full')
    release()
  })

  it('a checkpoint is written even on a full disk', async () => {
    const cluster = await SpaceCluster.start(['a'])
    const { index } = await cluster.propose('a', 'x', ADD)
    await cluster.setFree(MIB, 'a')
    expect(await cluster.settled(cluster.run('a').node.takeSnapshot())).toMatchObject({ lastIncludedIndex: index })
  })

  it.each([
    [8, true],
    [14, false],
  ])(
    'inside the reserve, a snapshot of %i MiB in memory follows a deletion unasked if it fits: %s',
    { tags: 'slow' },
    async (mebibytes, fits) => {
      const cluster = await SpaceCluster.start(['a'])
      const { node, memory } = cluster.run('a')
      memory.snapshotBytes = mebibytes * MIB
      await cluster.setFree(RESERVE - MIB, 'a')
      const { index } = await cluster.propose('a', 'memory', DELETE)
      await cluster.clock.run(2_000)
      expect([node.status().snapshotIndex === index, cluster.lines.includes('Snapshot failed')]).toEqual([fits, !fits])
    },
  )

  it('inside the reserve, a checkpoint follows a deletion from memory although another state is on disk', async () => {
    const cluster = await SpaceCluster.start(['a'])
    await cluster.propose('a', 'x', ADD)
    await cluster.setFree(RESERVE - MIB, 'a')
    const { index } = await cluster.propose('a', 'memory', DELETE)
    await cluster.clock.run(2_000)
    expect(cluster.run('a').node.status().snapshotIndex).toBe(index)
  })

  it('a state in memory gets a snapshot while one still fits, although the log is smaller than the state', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(['a'])
    const { node, memory } = cluster.run('a')
    memory.snapshotBytes = 8 * MIB
    const { lastIncludedIndex } = await cluster.settled(node.takeSnapshot())
    for (let count = 0; count < 8; count++) await cluster.propose('a', 'memory', new Uint8Array(MIB / 2))
    await cluster.clock.run(2_000)
    expect(node.status().snapshotIndex).toBe(lastIncludedIndex)
    await cluster.setFree(RESERVE + 11 * MIB, 'a')
    expect(node.status().snapshotIndex).toBe(node.status().lastApplied)
  })

  it('a leader without space for a snapshot keeps serving, backs off, and sends it once there is space', {
    tags: 'slow',
  }, async () => {
    const cluster = await withLaggingNode()
    cluster.volume('a').freeBytes = RESERVE + 6 * MIB
    await cluster.boot('c')
    await cluster.clock.run(5_000)
    expect(cluster.lines.filter((line) => line === 'Snapshot failed').length).toBeOneOf([4, 5, 6])
    expect(await cluster.propose('a', 'memory', ADD)).toMatchObject({ result: 1 })
    cluster.volume('a').freeBytes = 2 * RESERVE
    await cluster.until(() => cluster.run('c').x.total === 1)
  })

  it('a follower refuses a snapshot that fits only without its restored state, and accepts it inside its reserve once both fit', {
    tags: 'slow',
  }, async () => {
    const cluster = await withLaggingNode()
    cluster.volume('c').freeBytes = RESERVE - 3 * MIB
    await cluster.boot('c')
    await cluster.until(() => cluster.lines.includes('Received snapshot dropped'))
    // The follower has written only a checkpoint of its own.
    expect([cluster.volume('c').peakSinkBytes, cluster.run('c').fatal]).toEqual([
      cluster.run('c').node.status().snapshotBytes,
      [],
    ])
    cluster.volume('c').freeBytes = RESERVE - MIB
    await cluster.until(() => cluster.run('c').x.total === 1)
  })

  it('a follower whose retained log leaves no space for a received snapshot compacts that log, and catches up', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    for (let count = 0; count < 40; count++) await cluster.propose('a', 'x', new Uint8Array(MIB / 2))
    const { node } = cluster.run('c')
    await cluster.clock.run(1_000)
    await cluster.settled(node.takeSnapshot())
    await cluster.stop(cluster.run('c'))
    await cluster.clock.run(1_000)
    cluster.run('a').node.reconfigure({ snapshot: { trailingEntries: 0 } })
    const { index } = await cluster.propose('a', 'x', ADD)
    await cluster.settled(cluster.run('a').node.takeSnapshot())
    growSnapshot(cluster, 'a', 24)
    // The snapshot and its restored state need 48 MiB, and the log takes 20 of the 80 MiB beyond the reserve.
    const { logStore } = cluster.disk('c').storage
    const compact = logStore.compact.bind(logStore)
    Object.defineProperty(logStore, 'sizeBytes', { value: 20 * MIB })
    cluster.volume('c').freeBytes = RESERVE + 44 * MIB
    logStore.compact = (upTo) => {
      cluster.volume('c').freeBytes = RESERVE + 44 * MIB + (upTo * MIB) / 2
      return compact(upTo)
    }
    await cluster.boot('c')
    await cluster.until(() => cluster.run('c').node.status().lastApplied >= index)
    expect(cluster.lines).toContain('Received snapshot dropped')
  })

  it.each([
    [['a'], 'ok'],
    [IDS, 'low'],
  ])(
    'with members %j, a disk that fits one more copy of its state, but not two, has the level %s',
    async (ids, level) => {
      const cluster = await SpaceCluster.start(ids)
      cluster.volume('a').stateBytes = 40 * MIB
      await cluster.clock.run(6_000)
      expect(cluster.run('a').node.status().diskSpace?.level).toBe(level)
    },
  )

  it('after a backup of a compressed state did not fit, the level is low until a backup succeeds', {
    tags: 'slow',
  }, async () => {
    const cluster = await SpaceCluster.start(['a'])
    const level = (): unknown => cluster.run('a').node.status().diskSpace?.level
    await cluster.propose('a', 'x', ADD)
    await cluster.setFree(2.5 * RESERVE, 'a')
    growSnapshot(cluster, 'a', 30)
    const before = level()
    expect(await errorOf(backUp(cluster))).toMatchObject({ code: 'RAFT_NO_SPACE' })
    await cluster.clock.run(1_000)
    const afterRefusal = level()
    growSnapshot(cluster, 'a', 1)
    await backUp(cluster)
    await cluster.clock.run(1_000)
    expect([before, afterRefusal, level()]).toEqual(['ok', 'low', 'ok'])
  })
})

describe('a log repair and the disk reserve', () => {
  /** Returns a cluster whose stopped node `c` needs an entry that the leader can't read. */
  async function withDamagedEntry(part: 'x' | 'memory'): Promise<SpaceCluster> {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.stop(cluster.run('c'))
    const { index } = await cluster.propose('a', part, ADD)
    await cluster.propose('a', part, ADD)
    // A restart empties the entry cache.
    await cluster.stop(cluster.run('a'))
    await cluster.boot('a')
    await cluster.until(() => cluster.run('a').node.status().ready)
    if (cluster.leaderId === 'b') await cluster.settled(cluster.run('b').node.transferLeadership('a'))
    await cluster.clock.run(1_000)
    const { logStore } = cluster.disk('a').storage
    const read = logStore.read.bind(logStore)
    logStore.read = (first, last, maxBytes) =>
      first <= index && index <= last
        ? Promise.reject(new RaftError('RAFT_CORRUPTION', 'a bit has flipped'))
        : read(first, last, maxBytes)
    return cluster
  }

  const countOf = (cluster: SpaceCluster, start: string): number =>
    cluster.lines.filter((line) => line.startsWith(start)).length

  it('a leader without space for a copy of its state on disk repairs its log with a checkpoint', {
    tags: 'slow',
  }, async () => {
    const cluster = await withDamagedEntry('x')
    Object.assign(cluster.volume('a'), { stateBytes: 40 * MIB, freeBytes: 2 * RESERVE })
    await cluster.boot('c')
    await cluster.clock.run(1_000)
    expect([countOf(cluster, 'Damaged log entries discarded'), cluster.run('a').fatal]).toEqual([1, []])
    expect(cluster.run('c').x.total).toBe(0)
    cluster.volume('a').freeBytes = 90 * MIB
    await cluster.until(() => cluster.run('c').x.total === 2)
  })

  it('a leader without space for any snapshot keeps serving, backs off, and repairs its log once there is space', {
    tags: 'slow',
  }, async () => {
    const cluster = await withDamagedEntry('memory')
    const { memory, fatal } = cluster.run('a')
    memory.onSnapshot = () => Promise.reject(new RaftError('RAFT_NO_SPACE', 'the snapshot does not fit'))
    await cluster.boot('c')
    await cluster.clock.run(7_000)
    expect([fatal, memory.calls]).toEqual([[], ['snapshot', 'snapshot']])
    expect(countOf(cluster, 'Log repair postponed')).toBeGreaterThan(0)
    expect(await cluster.propose('a', 'memory', ADD)).toMatchObject({ result: 3 })
    memory.onSnapshot = () => undefined
    await cluster.until(() => cluster.run('c').memory.total === 3)
  })
})
