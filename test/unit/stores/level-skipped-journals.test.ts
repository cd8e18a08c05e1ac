// Tests a LevelDB log whose files pass the store's verification, but then can't be accessed when LevelDB itself opens
// the database.
import { readdirSync, readFileSync, renameSync, truncateSync } from 'node:fs'
import { link, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { LevelLogStore, levelStorage } from '../../../src/stores/level/index.js'
import { ALL, commands } from '../../../src/testing/suites/log-fixture.js'
import { has } from '../../support/facilities.js'
import {
  beforeLevelOpens,
  failNextChainedBatch,
  makeUnopenable,
  makeUnreadable,
} from '../../support/level-open-faults.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>()
  return { ...real, link: vi.fn(real.link), unlink: vi.fn(real.unlink) }
})

const VOTE = { currentTerm: 2, votedFor: 'b' }
const ENTRIES = [...commands(1, 3, 1), ...commands(4, 5, 2)]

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

test.runIf(has('linux')).each([
  ['open', makeUnopenable],
  ['read', makeUnreadable],
])(
  "a LevelDB log keeps its last vote and entries when LevelDB can't %s the journal during recovery",
  { tags: 'slow' },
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

/** Returns a closed log after a failed `open()`, during which LevelDB skipped and deleted the journal. */
async function interruptedLog(prepare?: () => unknown) {
  const log = await closedLog()
  prepare?.()
  beforeLevelOpens(() => makeUnopenable(log.journal))
  failNextChainedBatch()
  await expect(log.store.open()).rejects.toMatchObject({
    code: 'RAFT_STORAGE',
    message: expect.stringContaining('No space left on device'),
  })
  expect(readdirSync(log.folder).map((name) => join(log.folder, name))).not.toContain(log.journal)
  return log
}

const keptIn = (folder: string) => readdirSync(folder).filter((name) => name.endsWith('.kept'))

test.runIf(has('linux')).each([
  ['with', () => undefined],
  ['without', () => vi.mocked(link).mockRejectedValueOnce(Object.assign(new Error('link'), { code: 'EPERM' }))],
])(
  'a LevelDB log recovers the writes of a journal that LevelDB skipped, even after two interrupted starts, %s hard links',
  { tags: 'slow' },
  async (_, prepare) => {
    const { store, folder } = await interruptedLog(prepare)
    failNextChainedBatch()
    await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
    for (const readOnly of [true, false, false]) {
      expect(await store.open({ readOnly })).toMatchObject({ hardState: VOTE, lastIndex: 5 })
      expect(await store.read(1, 9, ALL)).toEqual(ENTRIES)
      expect(keptIn(folder)).toHaveLength(readOnly ? 1 : 0)
      await store.close()
    }
  },
)

test.runIf(has('linux'))(
  'a LevelDB log fails with RAFT_CORRUPTION if the backup copy of a skipped journal has lost writes',
  { tags: 'slow' },
  async () => {
    const { store, folder } = await interruptedLog()
    truncateSync(join(folder, keptIn(folder)[0]!), 10)
    await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  },
)

test.each([
  ['a journal', 1],
  ['a table', 2],
])(
  'a leftover backup copy of a LevelDB journal does not undo a vote that an earlier release has since stored in %s',
  { tags: 'slow' },
  async (_, starts) => {
    const { store, folder } = await closedLog()
    beforeLevelOpens(() => vi.mocked(unlink).mockRejectedValueOnce(new Error('killed')))
    await expect(store.open()).rejects.toThrow('killed')
    expect(keptIn(folder)).toHaveLength(1)
    const hardState = { currentTerm: 3, votedFor: 'c' }
    for (let start = 0; start < starts; start++) {
      const earlier = new LevelLogStore({ database: new Level(folder) })
      await earlier.open()
      if (start === 0) await earlier.write({ hardState })
      await earlier.close()
    }
    expect(await store.open()).toMatchObject({ hardState })
    expect(keptIn(folder)).toEqual([])
  },
)

test("opening a LevelDB log doesn't rewrite the journal's contents if LevelDB has replayed that journal itself", async () => {
  const { store, folder } = await closedLog()
  await store.open()
  const journals = readdirSync(folder).filter((name) => name.endsWith('.log'))
  expect(journals.map((name) => readFileSync(join(folder, name)).length)).toEqual([0])
})

test("a LevelDB log is not replaced by an empty one when LevelDB can't access CURRENT for a moment", async () => {
  const { store, folder } = await closedLog()
  const current = join(folder, 'CURRENT')
  const away = join(folder, 'away')
  beforeLevelOpens(() => renameSync(current, away))
  await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  renameSync(away, current)
  expect(await store.open()).toMatchObject({ hardState: VOTE, lastIndex: 5 })
})
