// Which LevelDB logs get batch records: the new ones of `levelStorage`, unless `maxVersion` keeps a rollback possible.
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

test('a new log of levelStorage has batch records, and keeps writing them if maxVersion is set later', async () => {
  const directory = tempDirectory()
  const count = await run(directory)
  expect(count).toBeGreaterThan(0)
  expect(await run(directory, { maxVersion: 1 })).toBeGreaterThan(count)
})

test('a log that was created under maxVersion keeps one record per entry, also without that option', async () => {
  const directory = tempDirectory()
  expect([await run(directory, { maxVersion: 1 }), await run(directory)]).toEqual([0, 0])
})

test('the log of an earlier release keeps one record per entry', async () => {
  const directory = tempDirectory()
  await cp(fileURLToPath(new URL('../../golden/releases/dc1e10d/level', import.meta.url)), directory, {
    recursive: true,
  })
  const store = withFormat(levelStorage({ directory }).logStore, { allowsBatchRecords: true })
  const { lastIndex, hardState } = await store.open()
  await store.write({ entries: commands(lastIndex + 1, lastIndex + 5, hardState.currentTerm) })
  await store.close()
  expect(await countBatchRecordsIn(directory)).toBe(0)
})

test("a wrapper that drops the options of open can't defeat maxVersion", async () => {
  const directory = tempDirectory()
  const storage = levelStorage({ directory })
  const open = storage.logStore.open.bind(storage.logStore)
  storage.logStore.open = () => open()
  await (await startAndWrite(storage, { maxVersion: 1 })).stop()
  expect(await countBatchRecordsIn(directory)).toBe(0)
})

test("an application's database keeps one record per entry, even if it has the method openLog", async () => {
  const database = new MemoryLevel() as unknown as LevelDatabase
  database.openLog = () => database.open()
  await startAndWrite({ logStore: new LevelLogStore({ database }), snapshotStore: new MemorySnapshotStore() })
  expect(await countBatchRecords(database)).toBe(0)
})

test('a node with maxVersion that starts on a restored backup keeps one record per entry', async () => {
  const directory = tempDirectory()
  const source = await startAndWrite(levelStorage({ directory: tempDirectory() }))
  await restoreBackup({ ...levelStorage({ directory }), member: MEMBER, backup: source.backup() })
  expect(await run(directory, { bootstrap: undefined, maxVersion: 1 })).toBe(0)
})
