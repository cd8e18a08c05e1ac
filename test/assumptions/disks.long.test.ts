// Disks that lose or alter acknowledged writes. See test/failure-map.md.
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { MAX_TERM_HISTORY } from '../../src/core/term-history.js'
import { stampBatch, sizeOfBatch } from '../../src/stores/wal/batch.js'
import { SEGMENT_HEADER_BYTES } from '../../src/stores/wal/segment-header.js'
import { SETTLE_MS, ListWithDigest, IDS, WalCluster } from './wal-cluster.js'

const SEGMENT = '0000000001.wal'
const SECTOR_BYTES = 512
const ROLLBACK_WARNING = expect.stringMatching(/has lost entr/)

async function change(disk: string, edit: (segment: Buffer<ArrayBuffer>) => void): Promise<string> {
  const segment = await readFile(join(disk, SEGMENT))
  edit(segment)
  await writeFile(join(disk, SEGMENT), segment)
  return disk
}

/** Cuts power to all three nodes, then restarts each on the disk that `left` returns for it. */
async function powerCut(
  cluster: WalCluster,
  left: (disk: string, id: string) => Promise<string> | string,
): Promise<void> {
  const disks = await Promise.all(IDS.map((id) => cluster.powerOff(id)))
  await cluster.run(SETTLE_MS)
  for (const [at, id] of IDS.entries()) await cluster.start(id, { disk: await left(disks[at]!, id) })
}

describe('old-disk', () => {
  /** Commits a write on a and b only, then isolates a and restarts b. */
  async function failTwice({ isPutBack }: { isPutBack: boolean }): Promise<WalCluster> {
    const cluster = await WalCluster.ofThree()
    const old = await cluster.copyDisk('b')
    cluster.partition(['a', 'b'])
    await cluster.write('a', 'confirmed')
    cluster.partition(['b', 'c'])
    const current = await cluster.powerOff('b')
    await cluster.run(SETTLE_MS)
    await cluster.start('b', { disk: isPutBack ? old : current })
    await cluster.write('b', 'later')
    return cluster
  }

  /** Makes nodes b and c compact their logs past the end of node a's log, so that a needs a snapshot. */
  async function compact(cluster: WalCluster): Promise<void> {
    const snapshot = { everyEntries: 2, trailingEntries: 0 }
    for (const id of ['b', 'c']) await cluster.start(id, { disk: await cluster.powerOff(id), snapshot })
    for (let count = 0; count < 6; count++) await cluster.write('b', `write ${count}`)
    await cluster.run(SETTLE_MS)
  }

  it("an acknowledged write is lost if a follower's disk is rolled back while the leader is partitioned, and only the old leader detects the loss", async () => {
    const cluster = await failTwice({ isPutBack: true })
    expect(await cluster.read('c')).toEqual(['later'])
    expect(cluster.warnings).not.toContainEqual(ROLLBACK_WARNING)

    cluster.heal()
    await cluster.until(() => cluster.at('a').fatal !== null)
    expect(cluster.at('a').fatal).toMatchObject({
      code: 'RAFT_INVARIANT',
      message: expect.stringMatching(/is committed and never dropped/),
    })
    expect(cluster.at('a').list.items).toEqual(['confirmed'])

    // The node refuses to restart and keeps the last copy of the write, until the operator deletes the conflict marker.
    await cluster.run(100)
    await expect(cluster.start('a', { disk: await cluster.powerOff('a') })).rejects.toThrow(/stays off/)
    await cluster.restartOverwriting('a')
    expect(await cluster.read('a')).toEqual(['later'])
  })

  it('a node with the last copy of an acknowledged write stops instead of installing a snapshot that lacks the write', async () => {
    const cluster = await failTwice({ isPutBack: true })
    await compact(cluster)
    cluster.heal()
    await cluster.until(() => cluster.at('a').fatal !== null)
    expect(cluster.at('a').fatal?.message).toMatch(/is committed and never dropped/)
    expect(cluster.at('a').list.items).toEqual(['confirmed'])
    expect(await cluster.read('c')).toContain('later')
  })

  it("a node that merely lags installs the leader's snapshot without a warning about lost entries", async () => {
    const cluster = await failTwice({ isPutBack: false })
    await compact(cluster)
    cluster.heal()
    expect(await cluster.read('a')).toEqual(await cluster.read('b'))
    expect(cluster.at('a').node.status().snapshotIndex).toBeGreaterThan(0)
    expect(cluster.warnings).not.toContainEqual(expect.stringMatching(/snapshot/i))
  })

  it('a node warns if a snapshot replaces entries that it does not know to be committed', async () => {
    const cluster = await WalCluster.ofThree()
    cluster.partition(['b', 'c'])
    await cluster.settle(
      cluster
        .at('a')
        .node.propose('unconfirmed')
        .catch(() => null),
    )
    await compact(cluster)
    cluster.heal()
    expect(await cluster.read('a')).not.toContain('unconfirmed')
    expect(cluster.warnings).toContainEqual(expect.stringMatching(/Log truncated by a snapshot/))
  })

  it("a node logs a warning if it has missed so many elections that it cannot check the leader's snapshot against its own log", async () => {
    const cluster = await failTwice({ isPutBack: false })
    for (let count = 0; count <= MAX_TERM_HISTORY; count++) {
      await cluster.read('b')
      const [from, to] = cluster.at('b').node.isLeader ? ['b', 'c'] : ['c', 'b']
      await cluster.settle(cluster.at(from).node.transferLeadership(to))
    }
    await compact(cluster)
    cluster.heal()
    expect(await cluster.read('a')).toEqual(await cluster.read('b'))
    expect(cluster.warnings).toContainEqual(expect.stringMatching(/can't be compared with it/))
  })

  it('control: a partition plus a restart on an intact disk loses no write', async () => {
    const cluster = await failTwice({ isPutBack: false })
    cluster.heal()
    expect(await cluster.read('a')).toEqual(['confirmed', 'later'])
  })

  it("if a follower's disk is rolled back and nothing else fails, the leader logs a warning and resends the lost entries (control case)", async () => {
    const cluster = await WalCluster.ofThree()
    const old = await cluster.copyDisk('b')
    await cluster.write('a', 'confirmed')
    await cluster.run(SETTLE_MS)
    await cluster.powerOff('b')
    await cluster.start('b', { disk: old })
    expect(await cluster.read('b')).toEqual(['confirmed'])
    expect(cluster.at('a').machine.warnings).toContainEqual(ROLLBACK_WARNING)
  })
})

describe('old-clock', () => {
  /** Proposes on b after a restart, rolls b's disk back to before that restart, and proposes again. */
  async function proposeTwice({
    isClockBack,
  }: {
    isClockBack: boolean
  }): Promise<{ world: WalCluster; result: string }> {
    const cluster = await WalCluster.ofThree()
    await cluster.run(SETTLE_MS)
    const old = await cluster.copyDisk('b')
    const current = await cluster.powerOff('b')
    const copiedAtMs = cluster.nowMs
    await cluster.start('b', { disk: current })
    await cluster.write('b', 'first')
    await cluster.run(SETTLE_MS)
    await cluster.powerOff('b')
    await cluster.start('b', { disk: old, wallOffsetMs: isClockBack ? copiedAtMs - cluster.nowMs : 0 })
    // Propose before the leader detects that b's disk was rolled back.
    const { result } = await cluster.settle(cluster.at('b').node.propose('second'))
    return { world: cluster, result }
  }

  it("if a node's disk and wall clock are both rolled back, its next proposal is never applied, and returns an earlier proposal's result", async () => {
    const { world: cluster, result } = await proposeTwice({ isClockBack: true })
    expect([result, await cluster.read('a')]).toEqual(['first', ['first']])
    expect(cluster.at('a').machine.warnings).toContainEqual(ROLLBACK_WARNING)
  })

  it("if a node's disk is rolled back but its wall clock is correct, its next proposal is applied and returns the right result (control case)", async () => {
    const { world: cluster, result } = await proposeTwice({ isClockBack: false })
    expect([result, await cluster.read('a')]).toEqual(['second', ['first', 'second']])
  })
})

describe('no-sync', () => {
  /** Copies each disk as its synced state, then makes a write that stands for data left in the disk caches. */
  async function writeIntoCaches(): Promise<{ world: WalCluster; synced: Record<string, string> }> {
    const cluster = await WalCluster.ofThree()
    await cluster.write('a', 'synced')
    await cluster.run(SETTLE_MS)
    const synced: Record<string, string> = {}
    for (const id of IDS) synced[id] = await cluster.copyDisk(id)
    await cluster.write('a', 'cached')
    await cluster.run(SETTLE_MS)
    return { world: cluster, synced }
  }

  it("if every node's disk ignores fsync, a power cut loses acknowledged writes without any warning", async () => {
    const { world: cluster, synced } = await writeIntoCaches()
    await powerCut(cluster, (_, id) => synced[id]!)
    expect(await cluster.read('a')).toEqual(['synced'])
    expect(cluster.warnings).toEqual([])
  })

  it("a node whose disk lost synced log writes fails to start with RAFT_CORRUPTION if the file that records the log's high-water mark survived", async () => {
    const { world: cluster, synced } = await writeIntoCaches()
    await copyFile(join(await cluster.powerOff('b'), 'reached'), join(synced['b']!, 'reached'))
    await expect(cluster.start('b', { disk: synced['b']! })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it('control: a power cut loses no write if only one disk ignores fsync', async () => {
    const { world: cluster, synced } = await writeIntoCaches()
    await powerCut(cluster, (disk, id) => (id === 'a' ? synced[id]! : disk))
    expect(await cluster.read('a')).toEqual(['synced', 'cached'])
  })
})

describe('torn-sector', () => {
  const ITEMS = Array.from({ length: 12 }, (_, at) => `write ${at}`)

  /** Simulates a power cut at the start of the next write, which zeroes the whole sector. */
  const tear = (disk: string): Promise<string> =>
    change(disk, (segment) => {
      const last = segment.findLastIndex((byte) => byte !== 0)
      segment.fill(0, last - (last % SECTOR_BYTES))
    })

  async function written(): Promise<WalCluster> {
    const cluster = await WalCluster.ofThree()
    await cluster.run(SETTLE_MS)
    for (const item of ITEMS) await cluster.write('a', item)
    await cluster.run(10)
    return cluster
  }

  it("if a power cut destroys the last log sector on every node's disk, the latest acknowledged writes are lost without any warning", async () => {
    const cluster = await written()
    await powerCut(cluster, tear)
    const left = await cluster.read('a')
    expect(left.length).toBeLessThan(ITEMS.length)
    expect(left).toEqual(ITEMS.slice(0, left.length))
    expect(cluster.warnings).toEqual([])
  })

  it('a node fails to start with RAFT_CORRUPTION if a power cut destroyed a log sector holding writes more than a second old', async () => {
    const cluster = await written()
    await cluster.run(1_100)
    const disk = await tear(await cluster.powerOff('b'))
    await expect(cluster.start('b', { disk })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it("if a power cut destroys the last log sector on only one node's disk, the cluster loses no write (control case)", async () => {
    const cluster = await written()
    await powerCut(cluster, (disk, id) => (id === 'a' ? tear(disk) : disk))
    expect(await cluster.read('a')).toEqual(ITEMS)
  })
})

describe('valid-checksum', () => {
  /** Recomputes the checksums, as if faulty memory had corrupted the data before it was checksummed. */
  function sealAgain(segment: Buffer<ArrayBuffer>): void {
    const mark = segment.readUInt32BE(SEGMENT_HEADER_BYTES)
    let batch = segment.subarray(SEGMENT_HEADER_BYTES)
    for (let size = sizeOfBatch(batch, mark); size > 0; size = sizeOfBatch(batch, mark)) {
      stampBatch(batch.subarray(0, size), { mark, number: Number(batch.readBigUInt64BE(8)) })
      batch = batch.subarray(size)
    }
  }

  async function damage(cluster: WalCluster, { isSealed }: { isSealed: boolean }): Promise<void> {
    await cluster.write('a', 'pay 100')
    await cluster.run(SETTLE_MS)
    const disk = await change(await cluster.powerOff('b'), (segment) => {
      segment.write('pay 900', segment.indexOf('pay 100'))
      if (isSealed) sealAgain(segment)
    })
    await cluster.start('b', { disk })
  }

  it('a corrupt log entry with a valid checksum makes one member return wrong data, and goes unnoticed if state digests are not compared', async () => {
    const cluster = await WalCluster.ofThree()
    await damage(cluster, { isSealed: true })
    await cluster.run(30_000)
    expect([await cluster.read('a'), await cluster.read('b')]).toEqual([['pay 100'], ['pay 900']])
    expect(new Set(cluster.warnings)).toEqual(new Set(['Peer unreachable']))
  })

  it('comparing state machine digests exposes a member whose corrupt log entry has a valid checksum, and replacing the member restores the data', async () => {
    const cluster = await WalCluster.ofThree({ list: () => new ListWithDigest() })
    await damage(cluster, { isSealed: true })
    await cluster.until(() => cluster.at('b').fatal !== null, 30_000)
    expect(cluster.at('b').fatal).toMatchObject({ code: 'RAFT_DIVERGED' })
    await cluster.replace('b', 'a')
    expect(await cluster.read('b')).toEqual(['pay 100'])
  })

  it('a node whose corrupt log entry has an invalid checksum fails to start with RAFT_CORRUPTION (control case)', async () => {
    await expect(damage(await WalCluster.ofThree(), { isSealed: false })).rejects.toMatchObject({
      code: 'RAFT_CORRUPTION',
    })
  })
})
