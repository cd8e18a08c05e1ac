// Tests starting on a database that an earlier release wrote, and in which a LevelDB compaction bug
// (google/leveldb#320) has brought back old values.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LevelState } from 'helios-raft/abstract-level'
import { afterEach, describe, expect, it, vi } from 'vitest'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { addRecords, encodeSummary, receiptKey, seal, SUMMARY_KEY } from '../../../src/abstract-level/state/records.js'
import type { NodeOpenContext } from '../../../src/node/states-on-disk/open-context.js'
import { findMisorderedKeys } from '../../../src/stores/level/misordered-keys.js'
import { has } from '../../support/facilities.js'
import { Driver } from '../../support/level-driver.js'
import {
  compactAll,
  compactFirstTable,
  flush,
  openSmallLevel,
  type SmallLevel,
  TABLE_BYTES,
  tableFiller,
} from '../../support/split-tables.js'
import { beforeLevelOpens, makeUnopenable } from '../../support/level-open-faults.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'

const OLD = Buffer.from('old')
/** A key so long that its tombstone fills up a table file that already holds `ALMOST_FULL` bytes. */
const LONG_KEY = `k${randomBytes(48 * 1024).toString('base64')}`
const ALMOST_FULL = TABLE_BYTES - 32 * 1024

/** Commits as an earlier release does, without the protection against google/leveldb#320 in `fenced-database.ts`. */
function commitUnfenced(level: SmallLevel, writes: Record<string, Buffer | null>, index = 1): Promise<void> {
  const operations: Operation[] = [
    { type: 'put', key: '\x00', value: Buffer.of() },
    { type: 'put', key: SUMMARY_KEY, value: encodeSummary({ hash: 7, index }) },
    { type: 'put', key: receiptKey(index), value: Buffer.of(index) },
  ]
  for (const [key, value] of Object.entries(writes)) {
    addRecords(operations, `db\0${key}`, value && seal(`db\0${key}`, value))
  }
  return level.batch(operations)
}

/**
 * Creates a LevelState folder in which LevelDB wrongly returns the old value of `key`, although `writes` has replaced
 * that value.
 */
async function affectedFolder(
  key: string,
  writes: Record<string, Buffer | null>,
  after?: (level: SmallLevel) => unknown,
) {
  const folder = tempDirectory()
  const level = await openSmallLevel(join(folder, 'db-0'))
  for (const how of [flush, compactAll]) await commitUnfenced(level, { b: tableFiller() }).then(() => how(level))
  const snapshot = level.snapshot()
  await commitUnfenced(level, { [key]: OLD }).then(() => flush(level))
  await commitUnfenced(level, writes).then(() => compactFirstTable(level))
  await snapshot.close()
  await after?.(level)
  expect(await level.get(`\x05db\0${key}`)).toEqual(seal(`db\0${key}`, OLD))
  await level.close()
  return folder
}

/** Starts and stops a state, and returns the lines that it has logged. */
async function start(folder: string): Promise<object[]> {
  const lines: object[] = []
  const context: NodeOpenContext = {
    folder,
    reportCorruption() {},
    logProgress: (fields, message) => lines.push({ ...fields, message }),
  }
  const { disk } = new LevelState()
  await Promise.resolve(disk.open(context)).finally(() => disk.close())
  return lines
}

/**
 * Compacts the table file that holds the tombstone again. No LevelDB snapshot is open any more, so LevelDB drops the
 * tombstone.
 */
async function dropTombstone(level: SmallLevel): Promise<void> {
  const neighbour = '\x05db\0c'
  await level.put(neighbour, await level.get(neighbour))
  await level.compactRange(neighbour, neighbour)
}

const DELETION = { c: randomBytes(ALMOST_FULL), [LONG_KEY]: null }

afterEach(() => void vi.restoreAllMocks())

describe('a LevelState of an earlier release', () => {
  it("a LevelState recovers a key's newest value if a LevelDB compaction has left an older value shadowing it", async () => {
    const newest = tableFiller()
    const driver = await Driver.open(new LevelState(), await affectedFolder('k', { k: newest }))
    expect((await driver.reopen()).map(([index]) => index)).toEqual([1])
    const found = await driver.level<string, Buffer>('db', { valueEncoding: 'buffer' }).get('k')
    expect([found?.equals(newest), driver.state.digest()]).toEqual([true, '7@1'])
  })

  it("a LevelState keeps a key deleted if a LevelDB compaction has left the key's old value shadowing the tombstone", async () => {
    const folder = await affectedFolder(LONG_KEY, DELETION)
    const db = (await Driver.open(new LevelState(), folder)).level()
    expect([await db.get(LONG_KEY), await db.keys().all()]).toEqual([undefined, ['b', 'c']])
  })

  it('a LevelState refuses to open, and leaves the database in place, if a deleted key has reappeared and its tombstone is gone', async () => {
    const folder = await affectedFolder(LONG_KEY, DELETION, dropTombstone)
    for (let count = 0; count < 2; count++) {
      expect(await errorOf(start(folder))).toMatchObject({ code: 'LEVEL_CORRUPTION' })
    }
    expect(readdirSync(folder)).toEqual(['db-0'])
  })

  it('a LevelState repairs a key whose versions are split across adjacent table files, before a compaction can expose the old version', async () => {
    const folder = tempDirectory()
    const location = join(folder, 'db-0')
    const level = await openSmallLevel(location)
    await commitUnfenced(level, { k: OLD }).then(() => flush(level))
    level.snapshot()
    await commitUnfenced(level, { k: tableFiller() }).then(() => compactAll(level))
    await level.close()
    expect(await findMisorderedKeys(location, () => {})).toEqual([{ key: Buffer.from('\x05db\0k'), isDeleted: false }])
    expect((await start(folder)).at(-1)).toMatchObject({ repairedKeyCount: 1 })
    await level.open()
    await compactFirstTable(level)
    expect(await level.get('\x05db\0k').finally(() => level.close())).toHaveLength(tableFiller().length + 4)
  })

  it.each([1, 2])('if write number %i of a repair fails, the next start completes the repair', async (failing) => {
    const folder = await affectedFolder(LONG_KEY, DELETION)
    const { write } = GuardedLevel.prototype
    let count = 0
    vi.spyOn(GuardedLevel.prototype, 'write').mockImplementation(function (this: GuardedLevel, operations) {
      return ++count === failing ? Promise.reject(new Error('killed')) : write.call(this, operations)
    })
    await expect(start(folder)).rejects.toThrow('killed')
    expect(await start(folder)).toHaveLength(3)
    expect(await (await Driver.open(new LevelState(), folder)).level().get(LONG_KEY)).toBeUndefined()
  })

  it.runIf(has('linux'))(
    'a repair keeps the new value of a deleted and rewritten key, even if LevelDB skips the journal that holds the value',
    async () => {
      const folder = await affectedFolder(LONG_KEY, DELETION)
      const location = join(folder, 'db-0')
      const level = await openSmallLevel(location)
      await commitUnfenced(level, { [LONG_KEY]: Buffer.from('new') }).then(() => level.close())
      beforeLevelOpens(() =>
        makeUnopenable(join(location, readdirSync(location).find((name) => name.endsWith('.log'))!)),
      )
      expect(await (await Driver.open(new LevelState(), folder)).level().get(LONG_KEY)).toBe('new')
    },
  )

  it('the scan for keys to repair reports the path of a damaged table file that a normal start would not have verified', async () => {
    const folder = await affectedFolder('k', { k: tableFiller() })
    const location = join(folder, 'db-0')
    const tables = readdirSync(location)
      .filter((name) => name.endsWith('.ldb'))
      .map((name) => join(location, name))
    const path = tables.find((table) => readFileSync(table).length > TABLE_BYTES)!
    writeFileSync(path, readFileSync(path).fill(0, TABLE_BYTES / 2, TABLE_BYTES / 2 + 8))
    await expect(findMisorderedKeys(location, () => {})).rejects.toMatchObject({ code: 'RAFT_CORRUPTION', path })
  })

  it("a LevelState's database is verified once, without being copied, and only if an earlier release has written to it", async () => {
    const driver = await Driver.open()
    await driver.commit()
    await driver.state.disk.close()
    expect(await start(driver.folder)).toEqual([])
    const level = await openSmallLevel(join(driver.folder, 'db-0'))
    await commitUnfenced(level, { a: OLD }, 2).then(() => level.close())
    expect(await start(driver.folder)).toEqual([
      { message: 'Checking the tables of an earlier release', doneBytes: 0 },
      { message: 'Verifying the records of an earlier release', doneBytes: 0 },
      { message: 'State of an earlier release verified', repairedKeyCount: 0 },
    ])
    expect(await start(driver.folder)).toEqual([])
    await driver.reopen()
    expect([readdirSync(driver.folder), await driver.level().get('a')]).toEqual([['db-0'], 'old'])
  })
})
