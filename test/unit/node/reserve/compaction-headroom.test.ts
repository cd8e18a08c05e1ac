// The space that a node with LevelDB leaves for compactions, and the size of its log's write buffer. The stores are
// real, but the volume's figures are mocked.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LevelState } from '../../../../src/abstract-level/index.js'
import { levelTables } from '../../../../src/abstract-level/state/level-tables.js'
import { createStateMachine, type Limits, MemoryNetwork, RaftNode } from '../../../../src/index.js'
import * as space from '../../../../src/stores/files/space.js'
import { levelStorage } from '../../../../src/stores/level/index.js'
import { openWithJournals } from '../../../../src/stores/level/skipped-journals.js'
import { walStorage } from '../../../../src/stores/wal/index.js'
import { SILENT } from '../../../support/fake-runtime.js'
import { tempDirectory } from '../../../support/temp-directory.js'

vi.mock('../../../../src/stores/files/space.js', { spy: true })
vi.mock('../../../../src/stores/level/skipped-journals.js', { spy: true })

const MIB = 1024 * 1024
const STORES = { levelStorage, walStorage }

interface Volume {
  readonly totalMib: number
  readonly freeMib: number
}

interface Setup extends Volume {
  readonly store?: keyof typeof STORES
  readonly hasLevelState?: boolean
  readonly limits?: Limits
}

function mockVolume({ totalMib, freeMib }: Volume): void {
  const volume = { totalBytes: totalMib * MIB, freeBytes: freeMib * MIB }
  const mock = vi.spyOn(space, 'volumeSpaceOf').mockResolvedValue(volume)
  onTestFinished(() => mock.mockRestore())
}

async function startNode({ store = 'levelStorage', hasLevelState = false, limits = {}, ...volume }: Setup) {
  mockVolume(volume)
  const inMemory = createStateMachine({ initialState: { text: 'x'.repeat(2 * MIB) }, apply: () => 'applied' })
  const node = new RaftNode<any, any>({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    stateMachine: hasLevelState ? new LevelState() : inMemory,
    logger: SILENT,
    limits,
    ...STORES[store]({ directory: tempDirectory() }),
  })
  onTestFinished(() => node.stop())
  await node.start()
  return node
}

describe('the headroom for LevelDB compactions', { tags: 'slow' }, () => {
  it.each<Setup>([
    { totalMib: 128, freeMib: 31 },
    { totalMib: 512, freeMib: 47 },
    { totalMib: 100_000, freeMib: 399, hasLevelState: true },
    { totalMib: 128, freeMib: 31, store: 'walStorage', hasLevelState: true },
  ])('a node with LevelDB is full while a compaction still fits: %j', async (setup) => {
    const node = await startNode(setup)
    expect(node.status().diskSpace?.level).toBe('full')
  })

  it('a node with a log and a state in LevelDB accepts entries with over a quarter of its volume free', async () => {
    const node = await startNode({ totalMib: 128, freeMib: 33, hasLevelState: true })
    expect(node.status().diskSpace?.level).toBe('reserve')
  })

  it.each<Setup>([
    { totalMib: 100, freeMib: 50 },
    { totalMib: 128, freeMib: 64 },
    { totalMib: 128, freeMib: 64, limits: { diskReserveBytes: 60 * MIB } },
  ])('a node with half of its volume free accepts additions: %j', async (setup) => {
    const node = await startNode(setup)
    expect(await node.propose('add')).toMatchObject({ result: 'applied' })
  })

  it.each<Setup>([
    { totalMib: 128, freeMib: 31, store: 'walStorage' },
    { totalMib: 99, freeMib: 31 },
    { totalMib: 1024, freeMib: 31 },
    { totalMib: 100_000, freeMib: 399 },
  ])('a node without LevelDB, or on a tiny or large volume, counts all free space: %j', async (setup) => {
    const node = await startNode(setup)
    expect(node.status().diskSpace!.freeBytes / MIB).toBeCloseTo(setup.freeMib)
  })

  it('a snapshot that lets the log be compacted may use the headroom', async () => {
    const node = await startNode({ totalMib: 128, freeMib: 33 })
    await node.ready()
    await expect(node.takeSnapshot()).resolves.toBeDefined()
  })

  it('setting the disk reserve releases the headroom', async () => {
    const node = await startNode({ totalMib: 128, freeMib: 31 })
    node.reconfigure({ limits: { diskReserveBytes: 16 * MIB } })
    expect(await node.propose('add')).toMatchObject({ result: 'applied' })
  })

  it('a reserve of -1 restores the default reserve and its headroom', async () => {
    const node = await startNode({ totalMib: 128, freeMib: 31, limits: { diskReserveBytes: 16 * MIB } })
    node.reconfigure({ limits: { diskReserveBytes: -1 } })
    expect(node.status().diskSpace).toMatchObject({ level: 'full', reserveBytes: Math.floor((128 * MIB) / 5) })
    expect(node.status().diskSpace!.volumeFreeBytes! / MIB).toBeCloseTo(31)
  })

  it("a reserve that is lowered after startup leaves room to compact the log's enlarged write buffer", async () => {
    const cases: [Partial<Setup>, reserveMib: number, headroomMib: number][] = [
      [{}, 400, 100],
      [{ limits: { diskReserveBytes: 1_600 * MIB } }, 400, 100],
      [{ limits: { diskReserveBytes: 400 * MIB } }, 400, 0],
      [{}, 800, 0],
      [{}, 0, 0],
      [{ store: 'walStorage' }, 400, 0],
      [{ hasLevelState: false }, 400, 0],
    ]
    for (const [setup, reserveMib, headroomMib] of cases) {
      const node = await startNode({ totalMib: 100_000, freeMib: 1_000, hasLevelState: true, ...setup })
      node.reconfigure({ limits: { diskReserveBytes: reserveMib * MIB } })
      const freeMib = node.status().diskSpace!.freeBytes / MIB
      expect(freeMib, JSON.stringify({ setup, reserveMib })).toBeCloseTo(1_000 - headroomMib)
    }
  })

  it('a LevelState counts the headroom as reserve, so that it compacts before additions are refused', async () => {
    mockVolume({ totalMib: 100, freeMib: 50 })
    const tables = levelTables(tempDirectory(), { level: vi.fn(), tableBytes: MIB, reserveBytes: undefined })
    expect(await tables.space()).toEqual({ freeBytes: 50 * MIB, reserveBytes: 40 * MIB })
  })
})

it.each<[number, Omit<Setup, 'freeMib'>]>([
  [4, { totalMib: 100_000 }],
  [32, { totalMib: 100_000, hasLevelState: true }],
  [8, { totalMib: 4_000, hasLevelState: true }],
  [1, { totalMib: 128, hasLevelState: true }],
  [8, { totalMib: 100_000, hasLevelState: true, limits: { diskReserveBytes: 400 * MIB } }],
  [4, { totalMib: 100_000, hasLevelState: true, limits: { diskReserveBytes: 100 * MIB } }],
])("a LevelDB log's write buffer has %i MiB with %j", { tags: 'slow' }, async (bufferMib, setup) => {
  vi.mocked(openWithJournals).mockClear()
  await startNode({ ...setup, freeMib: setup.totalMib })
  expect(vi.mocked(openWithJournals).mock.calls[0]![2].writeBufferSize).toBe(bufferMib * MIB)
})
