// Files of a LevelDB log that pass verification, and then fail while LevelDB itself opens the database.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { levelStorage } from '../../../src/stores/level/index.js'
import { ALL, commands } from '../../../src/testing/suites/log-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'

const VOTE = { currentTerm: 2, votedFor: 'b' }
const ENTRIES = [...commands(1, 3, 1), ...commands(4, 5, 2)]
const native = Level.prototype as unknown as { _open(options: unknown): Promise<void>; _chainedBatch(): unknown }

afterEach(() => void vi.restoreAllMocks())

/** Creates a closed log with an old vote and old entries in a table, and their replacements in the journal. */
async function closedLog() {
  const directory = tempDirectory()
  const folder = join(directory, 'log')
  const store = levelStorage({ directory }).logStore
  onTestFinished(() => store.close())
  await store.open()
  await store.write({ hardState: { currentTerm: 1, votedFor: 'a' }, entries: commands(1, 9, 1) })
  await store.close()
  await store.open()
  await store.write({ hardState: VOTE, entries: ENTRIES.slice(3) })
  await store.close()
  return { store, folder, journal: join(folder, readdirSync(folder).find((name) => name.endsWith('.log'))!) }
}

function beforeLevelOpens(fault: () => void): void {
  const { _open } = native
  vi.spyOn(native, '_open').mockImplementationOnce(function (this: unknown, options) {
    fault()
    return _open.call(this, options)
  })
}

function makeUnopenable(path: string): void {
  rmSync(path)
  symlinkSync(`${path}.missing`, path)
}

function makeUnreadable(path: string): void {
  rmSync(path)
  mkdirSync(path)
}

test.runIf(process.platform === 'linux').each([
  ['open', makeUnopenable],
  ['read', makeUnreadable],
])(
  "a LevelDB log keeps its last vote and entries when LevelDB can't %s the journal during recovery",
  async (_, fault) => {
    const { store, journal } = await closedLog()
    beforeLevelOpens(() => fault(journal))
    for (let start = 0; start < 2; start++) {
      expect(await store.open()).toMatchObject({ hardState: VOTE, lastIndex: 5 })
      expect(await store.read(1, 9, ALL)).toEqual(ENTRIES)
      await store.close()
    }
  },
)

test.runIf(process.platform === 'linux')(
  "a LevelDB log fails with RAFT_CORRUPTION if the writes of a skipped journal can't be stored again",
  async () => {
    const { store, journal } = await closedLog()
    beforeLevelOpens(() => makeUnopenable(journal))
    vi.spyOn(native, '_chainedBatch').mockImplementationOnce(() => {
      throw new Error('No space left on device')
    })
    await expect(store.open()).rejects.toMatchObject({
      code: 'RAFT_CORRUPTION',
      message: expect.stringContaining('No space left on device'),
    })
  },
)

test('opening a LevelDB log writes nothing again if LevelDB has replayed the journal', async () => {
  const { store, folder } = await closedLog()
  await store.open()
  const journals = readdirSync(folder).filter((name) => name.endsWith('.log'))
  expect(journals.map((name) => readFileSync(join(folder, name)).length)).toEqual([0])
})

test("a LevelDB log is not replaced by an empty one when LevelDB can't access CURRENT for a moment", async () => {
  const { store, folder } = await closedLog()
  const [current, away] = [join(folder, 'CURRENT'), join(folder, 'away')]
  beforeLevelOpens(() => renameSync(current, away))
  await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  renameSync(away, current)
  expect(await store.open()).toMatchObject({ hardState: VOTE, lastIndex: 5 })
})
