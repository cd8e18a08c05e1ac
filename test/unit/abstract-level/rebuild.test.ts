// Tests the start on a database in which google/leveldb#320 has struck under an earlier release.
import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { LevelState } from 'helios-raft/abstract-level'
import { describe, expect, it } from 'vitest'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, encodeSummary, receiptKey, seal, SUMMARY_KEY } from '../../../src/abstract-level/state/records.js'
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
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'

const OLD = Buffer.from('old')
/** A key so long that its tombstone fills the table that `ALMOST_FULL` begins. */
const LONG_KEY = `k${randomBytes(48 * 1024).toString('base64')}`
const ALMOST_FULL = TABLE_BYTES - 32 * 1024

/** Commits as a release without the fence does. */
function commitUnfenced(level: SmallLevel, writes: Record<string, Buffer | null>, index = 1): Promise<void> {
  const operations: Operation[] = [
    { type: 'put', key: '\x00', value: Buffer.of() },
    { type: 'put', key: SUMMARY_KEY, value: encodeSummary({ hash: 7, index }) },
    { type: 'put', key: receiptKey(index), value: Buffer.of(index) },
  ]
  for (const [key, value] of Object.entries(writes))
    addRecords(operations, `db\0${key}`, value && seal(`db\0${key}`, value))
  return level.batch(operations)
}

/** Returns a state's folder in which LevelDB's lookup of `key` finds the value that `writes` has replaced. */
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

const databasesIn = (folder: string) => readdirSync(folder).filter((name) => name.startsWith('db-'))

describe('a LevelState of an earlier release', () => {
  it('a LevelState recovers the newest value if LevelDB has put an older one above it', async () => {
    const newest = tableFiller()
    const driver = await Driver.open(new LevelState(), await affectedFolder('k', { k: newest }))
    expect((await driver.reopen()).map(([index]) => index)).toEqual([1])
    const found = await driver.level<string, Buffer>('db', { valueEncoding: 'buffer' }).get('k')
    expect([found?.equals(newest), driver.state.digest()]).toEqual([true, '7@1'])
  })

  it('a LevelState keeps a key deleted if LevelDB has put its value above the deletion', async () => {
    const folder = await affectedFolder(LONG_KEY, { c: randomBytes(ALMOST_FULL), [LONG_KEY]: null })
    const db = (await Driver.open(new LevelState(), folder)).level()
    expect([await db.get(LONG_KEY), await db.keys().all()]).toEqual([undefined, ['b', 'c']])
  })

  it('a LevelState refuses to open, and keeps the database, if LevelDB has already undone a deletion', async () => {
    // Compact the table with the tombstone again, now that no snapshot keeps it.
    const dropTombstone = async (level: SmallLevel) => {
      const neighbour = '\x05db\0c'
      await level.put(neighbour, await level.get(neighbour))
      await level.compactRange(neighbour, neighbour)
    }
    const folder = await affectedFolder(LONG_KEY, { c: randomBytes(ALMOST_FULL), [LONG_KEY]: null }, dropTombstone)
    const { disk } = new LevelState()
    expect(await errorOf(Promise.resolve(disk.open({ folder, reportCorruption() {} })))).toMatchObject({
      code: 'LEVEL_CORRUPTION',
    })
    await disk.close()
    expect(readdirSync(folder)).toEqual(['db-0'])
  })

  it('a LevelState is rebuilt only after an earlier release has committed to it', async () => {
    const driver = await Driver.open()
    await driver.commit()
    await driver.reopen()
    await driver.state.disk.close()
    expect(databasesIn(driver.folder)).toEqual(['db-0'])
    const level = await openSmallLevel(join(driver.folder, 'db-0'))
    await commitUnfenced(level, { a: OLD }, 2).then(() => level.close())
    for (let start = 0; start < 2; start++) await driver.reopen()
    expect([databasesIn(driver.folder), await driver.level().get('a')]).toEqual([['db-1'], 'old'])
  })
})
