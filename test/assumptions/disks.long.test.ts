// Disks that lose or alter acknowledged writes. See docs/explanation/assumptions.md.
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { placeBatch, sizeOfBatch } from '../../src/stores/wal/batch.js'
import { SEGMENT_HEADER_BYTES } from '../../src/stores/wal/segment-header.js'
import { A_WHILE_MS, ComparedList, IDS, World } from './world.js'

const SEGMENT = '0000000001.wal'
const SECTOR_BYTES = 512
const FORGOTTEN = expect.stringMatching(/forgotten/)

async function change(disk: string, edit: (segment: Buffer<ArrayBuffer>) => void): Promise<string> {
  const segment = await readFile(join(disk, SEGMENT))
  edit(segment)
  await writeFile(join(disk, SEGMENT), segment)
  return disk
}

/** Cuts power to all three nodes, then restarts each on the disk that `left` returns for it. */
async function powerCut(world: World, left: (disk: string, id: string) => Promise<string> | string): Promise<void> {
  const disks = await Promise.all(IDS.map((id) => world.powerOff(id)))
  await world.run(A_WHILE_MS)
  for (const [at, id] of IDS.entries()) await world.start(id, { disk: await left(disks[at]!, id) })
}

describe('old-disk', () => {
  /** Commits a write on a and b only, then isolates a and restarts b. */
  async function failTwice({ isPutBack }: { isPutBack: boolean }): Promise<World> {
    const world = await World.ofThree()
    const old = await world.copyDisk('b')
    world.partition(['a', 'b'])
    await world.write('a', 'confirmed')
    world.partition(['b', 'c'])
    const current = await world.powerOff('b')
    await world.run(A_WHILE_MS)
    await world.start('b', { disk: isPutBack ? old : current })
    await world.write('b', 'later')
    return world
  }

  it('a rolled-back disk plus a second failure loses an acknowledged write, and only the old leader detects it', async () => {
    const world = await failTwice({ isPutBack: true })
    expect(await world.read('c')).toEqual(['later'])
    expect(world.warnings).not.toContainEqual(FORGOTTEN)

    world.heal()
    await world.until(() => world.at('a').fatal !== null)
    expect(world.at('a').fatal).toMatchObject({
      code: 'RAFT_INVARIANT',
      message: expect.stringMatching(/is committed and never dropped/),
    })
    expect(world.at('a').list.items).toEqual(['confirmed'])

    // A restart recovers a, but overwrites the last copy of the write.
    await world.run(100)
    await world.start('a', { disk: await world.powerOff('a') })
    expect(await world.read('a')).toEqual(['later'])
  })

  it('control: a partition plus a restart on an intact disk loses no write', async () => {
    const world = await failTwice({ isPutBack: false })
    world.heal()
    expect(await world.read('a')).toEqual(['confirmed', 'later'])
  })

  it('control: the leader reports and repairs a rolled-back disk when nothing else fails', async () => {
    const world = await World.ofThree()
    const old = await world.copyDisk('b')
    await world.write('a', 'confirmed')
    await world.run(A_WHILE_MS)
    await world.powerOff('b')
    await world.start('b', { disk: old })
    expect(await world.read('b')).toEqual(['confirmed'])
    expect(world.at('a').machine.warnings).toContainEqual(FORGOTTEN)
  })
})

describe('old-clock', () => {
  /** Proposes on b after a restart, rolls b's disk back to before that restart, and proposes again. */
  async function proposeTwice({ isClockBack }: { isClockBack: boolean }): Promise<{ world: World; result: string }> {
    const world = await World.ofThree()
    await world.run(A_WHILE_MS)
    const [old, current] = [await world.copyDisk('b'), await world.powerOff('b')]
    const copiedAtMs = world.nowMs
    await world.start('b', { disk: current })
    await world.write('b', 'first')
    await world.run(A_WHILE_MS)
    await world.powerOff('b')
    await world.start('b', { disk: old, wallOffsetMs: isClockBack ? copiedAtMs - world.nowMs : 0 })
    // Propose before the leader detects that b's disk was rolled back.
    const { result } = await world.settle(world.at('b').node.propose('second'))
    return { world, result }
  }

  it("if disk and wall clock both roll back, a proposal resolves with an earlier one's result and is never applied", async () => {
    const { world, result } = await proposeTwice({ isClockBack: true })
    expect([result, await world.read('a')]).toEqual(['first', ['first']])
    expect(world.at('a').machine.warnings).toContainEqual(FORGOTTEN)
  })

  it('control: after a disk rollback with a correct wall clock, a proposal gets its own result', async () => {
    const { world, result } = await proposeTwice({ isClockBack: false })
    expect([result, await world.read('a')]).toEqual(['second', ['first', 'second']])
  })
})

describe('no-sync', () => {
  /** Copies each disk as its synced state, then makes a write that stands for data left in the disk caches. */
  async function writeIntoCaches(): Promise<{ world: World; synced: Record<string, string> }> {
    const world = await World.ofThree()
    await world.write('a', 'synced')
    await world.run(A_WHILE_MS)
    const synced: Record<string, string> = {}
    for (const id of IDS) synced[id] = await world.copyDisk(id)
    await world.write('a', 'cached')
    await world.run(A_WHILE_MS)
    return { world, synced }
  }

  it('if no disk honours fsync, a power cut loses acknowledged writes, undetected', async () => {
    const { world, synced } = await writeIntoCaches()
    await powerCut(world, (_, id) => synced[id]!)
    expect(await world.read('a')).toEqual(['synced'])
    expect(world.warnings).toEqual([])
  })

  it('startup detects lost writes if the high-water mark file reached the disk', async () => {
    const { world, synced } = await writeIntoCaches()
    await copyFile(join(await world.powerOff('b'), 'reached'), join(synced['b']!, 'reached'))
    await expect(world.start('b', { disk: synced['b']! })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it('control: a power cut loses no write if only one disk ignores fsync', async () => {
    const { world, synced } = await writeIntoCaches()
    await powerCut(world, (disk, id) => (id === 'a' ? synced[id]! : disk))
    expect(await world.read('a')).toEqual(['synced', 'cached'])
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

  async function written(): Promise<World> {
    const world = await World.ofThree()
    await world.run(A_WHILE_MS)
    for (const item of ITEMS) await world.write('a', item)
    await world.run(10)
    return world
  }

  it('a torn sector on every disk loses the last acknowledged writes, undetected', async () => {
    const world = await written()
    await powerCut(world, tear)
    const left = await world.read('a')
    expect(left.length).toBeLessThan(ITEMS.length)
    expect(left).toEqual(ITEMS.slice(0, left.length))
    expect(world.warnings).toEqual([])
  })

  it('startup detects a torn sector if the lost writes are more than a second old', async () => {
    const world = await written()
    await world.run(1_100)
    const disk = await tear(await world.powerOff('b'))
    await expect(world.start('b', { disk })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it('control: a torn sector on only one disk loses no write', async () => {
    const world = await written()
    await powerCut(world, (disk, id) => (id === 'a' ? tear(disk) : disk))
    expect(await world.read('a')).toEqual(ITEMS)
  })
})

describe('valid-checksum', () => {
  /** Recomputes the checksums, as if faulty memory had corrupted the data before it was checksummed. */
  function sealAgain(segment: Buffer<ArrayBuffer>): void {
    const mark = segment.readUInt32BE(SEGMENT_HEADER_BYTES)
    let batch = segment.subarray(SEGMENT_HEADER_BYTES)
    for (let size = sizeOfBatch(batch, mark); size > 0; size = sizeOfBatch(batch, mark)) {
      placeBatch(batch.subarray(0, size), { mark, number: Number(batch.readBigUInt64BE(8)) })
      batch = batch.subarray(size)
    }
  }

  async function damage(world: World, { isSealed }: { isSealed: boolean }): Promise<void> {
    await world.write('a', 'pay 100')
    await world.run(A_WHILE_MS)
    const disk = await change(await world.powerOff('b'), (segment) => {
      segment.write('pay 900', segment.indexOf('pay 100'))
      if (isSealed) sealAgain(segment)
    })
    await world.start('b', { disk })
  }

  it('corruption with a valid checksum gives wrong linearizable reads on one member, undetected without a digest', async () => {
    const world = await World.ofThree()
    await damage(world, { isSealed: true })
    await world.run(30_000)
    expect([await world.read('a'), await world.read('b')]).toEqual([['pay 100'], ['pay 900']])
    expect(new Set(world.warnings)).toEqual(new Set(['Peer unreachable']))
  })

  it('a state digest detects corruption with a valid checksum, and replacing the member repairs it', async () => {
    const world = await World.ofThree({ list: () => new ComparedList() })
    await damage(world, { isSealed: true })
    await world.until(() => world.at('a').node.status().divergence !== null, 30_000)
    expect(world.at('a').node.status().divergence?.groups).toEqual([['a', 'c'], ['b']])
    await world.replace('b', 'a')
    expect(await world.read('b')).toEqual(['pay 100'])
  })

  it('control: corruption that breaks the checksum fails startup with RAFT_CORRUPTION', async () => {
    await expect(damage(await World.ofThree(), { isSealed: false })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })
})
