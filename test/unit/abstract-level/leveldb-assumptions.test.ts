// Pins what `fenced-database.ts` and `pinned-scan.ts` assume about classic-level and its LevelDB.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { PinnedScan } from '../../../src/abstract-level/state/pinned-scan.js'
import { ALL_KEYS } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, seal } from '../../../src/abstract-level/state/records.js'
import {
  compactAll,
  compactFirstTable,
  flush,
  openSmallLevel,
  type SmallLevel,
  tableFiller,
} from '../../support/split-tables.js'
import { tempDirectory } from '../../support/temp-directory.js'

async function openLevel() {
  const level = await openSmallLevel(tempDirectory())
  onTestFinished(() => level.close())
  return level
}

function write(level: SmallLevel, key: string, value: string | null): Promise<void> {
  const operations: Operation[] = []
  addRecords(operations, key, value === null ? null : seal(key, Buffer.from(value)))
  return level.batch(operations)
}

describe('classic-level', () => {
  it('the installed classic-level is the version whose native code was reviewed for LevelDB snapshot, flush and iterator behaviour', () => {
    const requireFromLevel = createRequire(createRequire(import.meta.url).resolve('level'))
    expect(requireFromLevel('classic-level/package.json').version).toBe('3.0.0')
  })

  it.each([
    ['an old value if a snapshot', 'held', 3],
    ['an old value if an iterator', 'iterator', 3],
    ['the new value if only a PinnedScan', 'scan', tableFiller().length],
  ])(
    'a LevelDB lookup returns %s was open while two versions of the key were compacted',
    { tags: 'slow' },
    async (_, holder, length) => {
      const level = await openLevel()
      const put = (key: string, value: Buffer) =>
        level.batch().put('\x00', Buffer.of()).put(key, value).put('z', Buffer.of()).write()
      for (const compact of [flush, compactAll]) await put('b', tableFiller()).then(() => compact(level))
      if (holder === 'held') level.snapshot()
      else if (holder === 'iterator') level.iterator()
      else void new PinnedScan(level, undefined, ALL_KEYS)
      await put('k', Buffer.from('old')).then(() => flush(level))
      await put('k', tableFiller()).then(() => compactFirstTable(level))
      expect(level.getSync('k')).toHaveLength(length)
      expect((await level.values({ gte: 'k', limit: 1 }).all())[0]).toHaveLength(tableFiller().length)
    },
  )

  it('LevelDB begins to flush a full memtable only at the next write', { tags: 'slow' }, async () => {
    const level = await openLevel()
    const newestJournal = () => readdirSync(level.location).findLast((name) => name.endsWith('.log'))
    const first = newestJournal()
    await level.put('a', Buffer.alloc(5 * 1024 * 1024))
    expect(newestJournal()).toBe(first)
    await level.put('b', Buffer.of())
    expect(newestJournal()).not.toBe(first)
  })

  it('a LevelDB iterator still returns the data of its LevelDB snapshot after that snapshot is closed and every key is deleted and compacted', async () => {
    const level = await openLevel()
    await write(level, 'in table', 'old').then(() => flush(level))
    await write(level, 'in memtable', 'old')
    const snapshot = level.snapshot()
    await write(level, 'in table', 'new')
    const scan = new PinnedScan(level, snapshot, ALL_KEYS)
    await snapshot.close()
    for (const key of ['in table', 'in memtable']) await write(level, key, null).then(() => compactAll(level))
    const { entries } = await scan.page({ range: ALL_KEYS, count: 10 })
    expect(entries).toEqual(['in memtable', 'in table'].map((key) => [key, seal(key, Buffer.from('old'))]))
  })

  it("a PinnedScan fails on an unreadable table file, although LevelDB's iterator reports no error before the end of its range", async () => {
    const level = await openLevel()
    for (const key of ['a', 'b', 'c', 'd']) await write(level, key, 'old')
    await flush(level)
    await write(level, 'a', 'new').then(() => flush(level))
    await level.close()
    const newest = join(level.location, readdirSync(level.location).findLast((name) => name.endsWith('.ldb'))!)
    writeFileSync(newest, readFileSync(newest).fill(0))
    await level.open()
    const page = new PinnedScan(level, undefined, ALL_KEYS).page({ range: ALL_KEYS, count: 1 })
    await expect(page).rejects.toMatchObject({ code: 'LEVEL_CORRUPTION' })
  })
})
