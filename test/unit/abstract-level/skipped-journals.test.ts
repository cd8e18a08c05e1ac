// Tests LevelState files that pass the library's verification, but then can't be read when LevelDB opens the database.
import { readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { has } from '../../support/facilities.js'
import { Driver } from '../../support/level-driver.js'
import { beforeLevelOpens, failNextChainedBatch, makeUnopenable } from '../../support/level-open-faults.js'
import { tempDirectory } from '../../support/temp-directory.js'

afterEach(() => void vi.restoreAllMocks())

function skipJournal(folder: string): void {
  beforeLevelOpens(() => makeUnopenable(join(folder, readdirSync(folder).find((name) => name.endsWith('.log'))!)))
}

/** Opens a state with the value `old` in a table, and `new` in the journal. */
async function openState() {
  const driver = await Driver.open()
  for (const value of ['old', 'new']) {
    await driver.reopen()
    await driver.level().put('k', value)
    await driver.commit()
  }
  return { driver, folder: join(driver.folder, 'db-0') }
}

test.runIf(has('linux'))(
  'a LevelState keeps its last commit even if LevelDB skips its journal file during a start that then fails',
  { tags: 'slow' },
  async () => {
    const { driver, folder } = await openState()
    skipJournal(folder)
    failNextChainedBatch()
    await expect(driver.reopen()).rejects.toThrow('No space left on device')
    expect(await driver.reopen()).toHaveLength(2)
    expect(await driver.level().get('k')).toBe('new')
  },
)

test("a LevelState is not replaced by an empty one when LevelDB can't access CURRENT for a moment", {
  tags: 'slow',
}, async () => {
  const { driver, folder } = await openState()
  const current = join(folder, 'CURRENT')
  const away = join(folder, 'away')
  beforeLevelOpens(() => renameSync(current, away))
  await expect(driver.reopen()).rejects.toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
  renameSync(away, current)
  await driver.reopen()
  expect(await driver.level().get('k')).toBe('new')
})

test.runIf(has('linux'))(
  "a LevelState's database that is reopened without its journal file serves no read until the skipped writes are recovered",
  async () => {
    const database = await GuardedLevel.open(tempDirectory(), { cacheBytes: 0, verifiedBytes: 0 })
    onTestFinished(() => database.close())
    await database.write([{ type: 'put', key: 'k', value: Buffer.from('new') }])
    const shortage = Object.assign(new Error('IO error: 000004.log: Too many open files'), { code: 'LEVEL_IO_ERROR' })
    vi.spyOn(Level.prototype as unknown as { _batch(): Promise<void> }, '_batch').mockRejectedValueOnce(shortage)
    skipJournal(database.location)
    const statuses: string[] = []
    const { batch } = Level.prototype
    vi.spyOn(Level.prototype, 'batch').mockImplementationOnce(function (this: Level) {
      statuses.push(database.reader.status)
      return Reflect.apply(batch, this, [])
    })
    await database.write([])
    expect([statuses, database.reader.getSync('k')?.toString()]).toEqual([['closed'], 'new'])
  },
)
