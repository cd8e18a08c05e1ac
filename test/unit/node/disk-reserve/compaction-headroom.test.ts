// The space that a node with LevelDB leaves for compactions, and the size of its log's write buffer. The stores are
// real, but the volume's figures are mocked.
// @module-tag slow
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LevelState, ReplicatedLevel } from '../../../../src/abstract-level/index.js'
import type { Tables } from '../../../../src/abstract-level/state/database.js'
import { levelTables } from '../../../../src/abstract-level/state/level-tables.js'
import { createStateMachine, type Limits, MemoryNetwork, RaftNode } from '../../../../src/index.js'
import * as space from '../../../../src/stores/files/space.js'
import { levelStorage } from '../../../../src/stores/level/index.js'
import { openWithJournals } from '../../../../src/stores/level/skipped-journals.js'
import { walStorage } from '../../../../src/stores/wal/index.js'
import { SILENT } from '../../../support/fake-runtime.js'
import { tempDirectory } from '../../../support/temp-directory.js'

vi.mock('../../../../src/abstract-level/state/level-tables.js', { spy: true })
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
  /** The size that the state's files seem to have. */
  readonly stateMib?: number
  readonly limits?: Limits
}

function mockVolume({ totalMib, freeMib }: Volume): void {
  const volume = { totalBytes: totalMib * MIB, freeBytes: freeMib * MIB }
  const mock = vi.spyOn(space, 'volumeSpaceOf').mockResolvedValue(volume)
  onTestFinished(() => mock.mockRestore())
}

async function startNode({ store = 'levelStorage', hasLevelState = false, limits = {}, stateMib, ...volume }: Setup) {
  mockVolume(volume)
  const storage = STORES[store]({ directory: tempDirectory() })
  if (stateMib !== undefined) storage.logStore.stateFolders!.sizeBytes = async () => stateMib * MIB
  const inMemory = createStateMachine({ initialState: { text: 'x'.repeat(2 * MIB) }, apply: () => 'applied' })
  const machine = new LevelState()
  const node = new RaftNode<any, any>({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    stateMachine: hasLevelState ? machine : inMemory,
    logger: SILENT,
    limits,
    ...storage,
  })
  onTestFinished(() => node.stop())
  await node.start()
  return Object.assign(node, { machine })
}

describe('the headroom for LevelDB compactions', () => {
  it.each<Setup>([
    { totalMib: 128, freeMib: 31 },
    { totalMib: 512, freeMib: 47 },
    { totalMib: 100_000, freeMib: 399, hasLevelState: true, stateMib: 1_000 },
    // The size is unknown.
    { totalMib: 100_000, freeMib: 399, hasLevelState: true, stateMib: 0 },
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
    { totalMib: 2_560, freeMib: 399 },
    { totalMib: 100_000, freeMib: 399 },
  ])('a node without LevelDB, or on a tiny or large volume, counts all free space: %j', async (setup) => {
    const node = await startNode(setup)
    expect(node.status().diskSpace!.freeBytes / MIB).toBeCloseTo(setup.freeMib)
  })

  it.each([
    { store: 'walStorage', stateMib: 1, headroomMib: 0 },
    { store: 'levelStorage', stateMib: 1, headroomMib: 0 },
    { store: 'walStorage', stateMib: 100, headroomMib: 125 + 2 * 16 - 128 },
    { store: 'levelStorage', stateMib: 100, headroomMib: 125 + 2 * (16 + 32) - 128 },
    { store: 'walStorage', stateMib: 1_000, headroomMib: 272 },
  ] as const)(
    'with $store on a large volume, a LevelState of $stateMib MiB has $headroomMib MiB of headroom from the start',
    async ({ headroomMib, ...setup }) => {
      const node = await startNode({ totalMib: 20_480, freeMib: 700, hasLevelState: true, ...setup })
      const { freeBytes, volumeFreeBytes } = node.status().diskSpace!
      expect([freeBytes / MIB, volumeFreeBytes / MIB]).toEqual([
        expect.closeTo(700 - headroomMib, 1),
        expect.closeTo(700, 1),
      ])
    },
  )

  it.each<[Setup, RegExp]>([
    [{ totalMib: 20_480, freeMib: 450 }, /lower limits.diskReserveBytes to 240.0 MiB/],
    [{ totalMib: 20_480, freeMib: 450, limits: { diskReserveBytes: 512 * MIB } }, /to 192.0 MiB/],
    [{ totalMib: 20_480, freeMib: 450, hasLevelState: true }, /^((?!lower).)*$/],
    [
      { totalMib: 20_480, freeMib: 1_700, hasLevelState: true, limits: { diskReserveBytes: 2_000 * MIB } },
      /to 1600.0 MiB/,
    ],
    [{ totalMib: 128, freeMib: 20 }, /has 20.0 MiB free; the node needs [\d.]+ MiB free((?!lower|delete).)*$/],
  ])('a refusal recommends no reserve whose last quarter is too small for a compaction: %j', async (setup, advice) => {
    const node = await startNode(setup)
    const db = setup.hasLevelState ? new ReplicatedLevel({ node, machine: node.machine }, 'db') : null
    await expect(db?.put('a', '1') ?? node.propose('add')).rejects.toThrow(advice)
  })

  it("a small LevelState's own work leaves as much space free as its node currently does", async () => {
    const limits = { diskReserveBytes: 600 * MIB }
    const node = await startNode({ totalMib: 20_480, freeMib: 700, hasLevelState: true, limits })
    node.reconfigure({ limits: { diskReserveBytes: -1 } })
    await node.waitFor(({ diskSpace }) => diskSpace!.freeBytes > 600 * MIB)
    const tables: Tables = vi.mocked(levelTables).mock.results.at(-1)!.value
    expect(await tables.space()).toEqual({ freeBytes: 700 * MIB, reserveBytes: 512 * MIB })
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
    expect(node.status().diskSpace!.volumeFreeBytes / MIB).toBeCloseTo(31)
  })

  it("a reserve that is lowered after startup leaves room to compact the log's enlarged write buffer", async () => {
    const cases: [Partial<Setup>, reserveMib: number, headroomMib: number][] = [
      [{}, 400, 100],
      [{ limits: { diskReserveBytes: 1_600 * MIB } }, 400, 100],
      [{ limits: { diskReserveBytes: 400 * MIB } }, 400, 0],
      [{}, 800, 0],
      [{ stateMib: 1 }, 400, 0],
      [{}, 0, 0],
      [{ store: 'walStorage' }, 400, 0],
      [{ hasLevelState: false }, 400, 0],
    ]
    for (const [setup, reserveMib, headroomMib] of cases) {
      const node = await startNode({
        totalMib: 100_000,
        freeMib: 1_000,
        hasLevelState: true,
        stateMib: 1_000,
        ...setup,
      })
      node.reconfigure({ limits: { diskReserveBytes: reserveMib * MIB } })
      const freeMib = node.status().diskSpace!.freeBytes / MIB
      expect(freeMib, JSON.stringify({ setup, reserveMib })).toBeCloseTo(1_000 - headroomMib)
    }
  })

  it('a LevelState counts the headroom as reserve, so that it compacts before additions are refused', async () => {
    await startNode({ totalMib: 100, freeMib: 50, hasLevelState: true })
    const tables: Tables = vi.mocked(levelTables).mock.results.at(-1)!.value
    expect(await tables.space()).toEqual({ freeBytes: 50 * MIB, reserveBytes: 40 * MIB })
  })
})

it.each<[number, number, Omit<Setup, 'freeMib'>]>([
  [10, 5, { totalMib: 100_000 }],
  [2, 2, { totalMib: 1_000 }],
  [4, 2, { totalMib: 100_000, limits: { diskReserveBytes: 2_000 * MIB } }],
  [4, 2, { totalMib: 100_000, limits: { diskReserveBytes: 0 } }],
  [32, 32, { totalMib: 100_000, hasLevelState: true }],
  [8, 8, { totalMib: 4_000, hasLevelState: true }],
  [1, 1, { totalMib: 128, hasLevelState: true }],
  [8, 8, { totalMib: 100_000, hasLevelState: true, limits: { diskReserveBytes: 400 * MIB } }],
  [4, 4, { totalMib: 100_000, hasLevelState: true, limits: { diskReserveBytes: 100 * MIB } }],
])('a LevelDB log has a write buffer of %i MiB and tables of %i MiB with %j', async (bufferMib, tableMib, setup) => {
  vi.mocked(openWithJournals).mockClear()
  await startNode({ ...setup, freeMib: setup.totalMib })
  const sizes = { writeBufferSize: bufferMib * MIB, maxFileSize: tableMib * MIB }
  expect(vi.mocked(openWithJournals).mock.calls[0]![2]).toMatchObject(sizes)
})
