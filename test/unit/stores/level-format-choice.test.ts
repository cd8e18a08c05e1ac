// Which LevelDB logs get batch records: the new ones of `levelStorage`.
import { cp } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { MemoryLevel } from 'memory-level'
import { expect, onTestFinished, test } from 'vitest'
import { createStateMachine, MemoryNetwork, RaftNode, type RaftStorage, restoreBackup } from '../../../src/index.js'
import { type LevelDatabase, LevelLogStore, levelStorage } from '../../../src/stores/level/index.js'
import { MemorySnapshotStore } from '../../../src/stores/memory/index.js'
import { commands } from '../../../src/testing/suites/log-fixture.js'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { countBatchRecords, countBatchRecordsIn, withFormat } from '../../tools/src/base/level-formats.js'

const MEMBER = { id: 'a', address: 'a' }

/** Starts a node, and has it write several entries together. */
async function startAndWrite(storage: RaftStorage, options: { maxVersion?: number; bootstrap?: undefined } = {}) {
  const node = new RaftNode({
    id: 'a',
    bootstrap: [MEMBER],
    transport: new MemoryNetwork().transport('a'),
    stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: string) => ++state.count }),
    logger: SILENT,
    ...storage,
    ...options,
  })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()
  await node.proposeMany(['x', 'y', 'z'])
  return node
}

/** Runs a node on the directory once, and returns the number of batch records that are there afterwards. */
async function run(directory: string, options: Parameters<typeof startAndWrite>[1] = {}): Promise<number> {
  await (await startAndWrite(levelStorage({ directory }), options)).stop()
  return await countBatchRecordsIn(directory)
}

test.each([{}, { maxVersion: 1 }])(
  'a new log of levelStorage has batch records, with the options %j',
  async (options) => {
    expect(await run(tempDirectory(), options)).toBeGreaterThan(0)
  },
)

test('a log that was created with one record per entry keeps that format under a node', async () => {
  const directory = tempDirectory()
  const store = withFormat(levelStorage({ directory }).logStore, { allowsBatchRecords: false })
  await store.open()
  await store.close()
  expect(await run(directory)).toBe(0)
})

test('the log of an earlier release keeps one record per entry', async () => {
  const directory = tempDirectory()
  await cp(fileURLToPath(new URL('../../golden/releases/dc1e10d/level', import.meta.url)), directory, {
    recursive: true,
  })
  const store = levelStorage({ directory }).logStore
  const { lastIndex, hardState } = await store.open()
  await store.write({ entries: commands(lastIndex + 1, lastIndex + 5, hardState.currentTerm) })
  await store.close()
  expect(await countBatchRecordsIn(directory)).toBe(0)
})

test('a new log has batch records even if a wrapper drops the options of open', async () => {
  const directory = tempDirectory()
  const storage = levelStorage({ directory })
  const open = storage.logStore.open.bind(storage.logStore)
  storage.logStore.open = () => open()
  await (await startAndWrite(storage)).stop()
  expect(await countBatchRecordsIn(directory)).toBeGreaterThan(0)
})

test("an application's database keeps one record per entry, even if it has the method openLog", async () => {
  const database = new MemoryLevel() as unknown as LevelDatabase
  database.openLog = () => database.open()
  await startAndWrite({ logStore: new LevelLogStore({ database }), snapshotStore: new MemorySnapshotStore() })
  expect(await countBatchRecords(database)).toBe(0)
})

test('the log of a restored backup has batch records', async () => {
  const directory = tempDirectory()
  const source = await startAndWrite(levelStorage({ directory: tempDirectory() }))
  await restoreBackup({ ...levelStorage({ directory }), member: MEMBER, backup: source.backup() })
  expect(await run(directory, { bootstrap: undefined })).toBeGreaterThan(0)
})
