// Pins what `fenced-database.ts` and `pinned-scan.ts` assume about classic-level and its LevelDB.
import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { describe, expect, it, onTestFinished } from 'vitest'
import { PinnedScan } from '../../../src/abstract-level/state/pinned-scan.js'
import { ALL_KEYS } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, seal } from '../../../src/abstract-level/state/records.js'
import { compactAll, compactFirstTable, flush, openSmallLevel, tableFiller } from '../../support/split-tables.js'
import { tempDirectory } from '../../support/temp-directory.js'

async function openLevel() {
  const level = await openSmallLevel(tempDirectory())
  onTestFinished(() => level.close())
  return level
}

describe('classic-level', () => {
  it('classic-level is the release whose native code was read for snapshots, flushes and iterators', () => {
    const require = createRequire(createRequire(import.meta.url).resolve('level'))
    expect(require('classic-level/package.json').version).toBe('3.0.0')
  })

  it.each([
    ['an old value if a snapshot', 'held', 3],
    ['an old value if an iterator', 'iterator', 3],
    ['the new value if only a PinnedScan', 'scan', tableFiller().length],
  ])('a LevelDB lookup returns %s was open while two versions were compacted', async (_, holder, length) => {
    const level = await openLevel()
    const write = (key: string, value: Buffer) =>
      level.batch().put('\x00', Buffer.of()).put(key, value).put('z', Buffer.of()).write()
    for (const compact of [flush, compactAll]) await write('b', tableFiller()).then(() => compact(level))
    if (holder === 'held') level.snapshot()
    else if (holder === 'iterator') level.iterator()
    else void new PinnedScan(level, undefined, ALL_KEYS)
    await write('k', Buffer.from('old')).then(() => flush(level))
    await write('k', tableFiller()).then(() => compactFirstTable(level))
    expect(level.getSync('k')).toHaveLength(length)
    expect((await level.values({ gte: 'k', limit: 1 }).all())[0]).toHaveLength(tableFiller().length)
  })

  it('LevelDB begins to flush a full memtable only at the next write', async () => {
    const level = await openLevel()
    const newestJournal = () => readdirSync(level.location).findLast((name) => name.endsWith('.log'))
    const first = newestJournal()
    await level.put('a', Buffer.alloc(5 * 1024 * 1024))
    expect(newestJournal()).toBe(first)
    await level.put('b', Buffer.of())
    expect(newestJournal()).not.toBe(first)
  })

  it("a LevelDB iterator keeps its snapshot's content after that is closed, and every key is deleted and compacted", async () => {
    const level = await openLevel()
    const write = (key: string, value: string | null) => {
      const operations: Operation[] = []
      addRecords(operations, key, value === null ? null : seal(key, Buffer.from(value)))
      return level.batch(operations)
    }
    await write('in table', 'old').then(() => flush(level))
    await write('in memtable', 'old')
    const snapshot = level.snapshot()
    await write('in table', 'new')
    const scan = new PinnedScan(level, snapshot, ALL_KEYS)
    await snapshot.close()
    for (const key of ['in table', 'in memtable']) await write(key, null).then(() => compactAll(level))
    const { entries } = await scan.page(ALL_KEYS, 10)
    expect(entries).toEqual(['in memtable', 'in table'].map((key) => [key, seal(key, Buffer.from('old'))]))
  })
})
