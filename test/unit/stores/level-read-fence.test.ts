// Tests that LevelLogStore avoids the bug google/leveldb#320: no iterator may still be open when LevelDB could flush a
// write that was made after the iterator was created.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { decodeEntry } from '../../../src/codec/entry-codec.js'
import { BYTES, type LevelDatabase } from '../../../src/stores/level/database.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { keyOf, TABLE } from '../../../src/stores/level/keys.js'
import { ALL, command, commands } from '../../../src/testing/suites/log-fixture.js'
import { compactAll, compactFirstTable, flush, openSmallLevel, tableFiller } from '../../support/split-tables.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { WatchedDatabase } from '../../support/watched-database.js'

function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => {}
  const opened = new Promise<void>((resolve) => (open = resolve))
  return { opened, open }
}

/** Opens a store with 600 entries, on a database whose `compactRange` never ends. */
async function filledStore({ firstBytes = 1 } = {}) {
  const database = Object.assign(new WatchedDatabase(), { compactRange: vi.fn(() => gate().opened) })
  const store = new LevelLogStore({ database })
  await store.open()
  await store.write({ entries: [{ ...command(1, 1), data: new Uint8Array(firstBytes) }, ...commands(2, 600, 1)] })
  database.writes.length = 0
  /** Begins a read whose iterator stays open until the returned function is called. */
  const holdRead = (): (() => Promise<unknown>) => {
    const page = gate()
    database.paged = page.opened
    const read = store.read(2, 3, ALL)
    return async () => {
      page.open()
      expect(await read).toEqual(commands(2, 3, 1))
    }
  }
  return { database, store, holdRead }
}

/** Compacting an entry of this size makes the store reclaim space. */
const RECLAIMED = { firstBytes: 32 * 1024 * 1024 }

test.each<[string, (store: LevelLogStore) => Promise<void>]>([
  ['an append', (store) => store.write({ entries: [command(601, 1)] })],
  ['a commit position', (store) => store.noteCommitted({ index: 1, term: 1 })],
  ['a compaction', (store) => store.compact(1)],
])(
  "a LevelLogStore read may overlap one write, but a second write (%s) waits until the read's iterator is closed",
  async (_, call) => {
    const { database, store, holdRead } = await filledStore()
    const endRead = holdRead()
    await store.write({ hardState: { currentTerm: 2, votedFor: 'b' } })

    const second = call(store)
    await nextTurn()
    expect(database.writes).toHaveLength(1)

    await Promise.all([endRead(), second])
    expect(database.writes).toHaveLength(2)
  },
)

test('LevelLogStore begins to reclaim space only once the iterators of its reads are closed', {
  tags: 'slow',
}, async () => {
  const { database, store, holdRead } = await filledStore(RECLAIMED)
  let endRead = async (): Promise<unknown> => undefined
  const clear = database.clear.bind(database)
  database.clear = async (range) => {
    await clear(range)
    endRead = holdRead()
  }

  await store.compact(1)
  await nextTurn()
  expect(database.compactRange).not.toHaveBeenCalled()

  await endRead()
  await nextTurn()
  expect(database.compactRange).toHaveBeenCalledOnce()
})

test('LevelLogStore reclaims space after each compaction of a long log, even with no write in between', async () => {
  const compactRange = vi.fn(async () => undefined)
  const database = Object.assign(new WatchedDatabase(), { compactRange, sizeBytes: async () => 100 * 1024 * 1024 })
  const store = new LevelLogStore({ database })
  await store.open()
  await store.write({ entries: commands(1, 100, 1) })
  const calls: number[] = []
  for (const index of [1, 2, 60]) {
    await store.compact(index)
    await nextTurn()
    calls.push(compactRange.mock.calls.length)
  }
  expect(calls).toEqual([1, 1, 2])
})

test.each([
  [128, 1],
  [100_000, 0],
])('on a volume of %i MiB, LevelLogStore reclaims 5 MiB of deleted entries %i times', async (volumeMib, count) => {
  const compactRange = vi.fn(async () => undefined)
  const space = async () => ({ freeBytes: 0, totalBytes: volumeMib * 1024 * 1024 })
  const storePlace = { warnings: [], lost: new Promise<never>(() => undefined), space }
  const store = new LevelLogStore({ database: Object.assign(new WatchedDatabase(), { compactRange, storePlace }) })
  await store.open()
  await store.write({ entries: [{ ...command(1, 1), data: new Uint8Array(5 * 1024 * 1024) }] })
  await store.compact(1)
  await nextTurn()
  expect(compactRange).toHaveBeenCalledTimes(count)
})

test('no read overlaps a write while LevelLogStore reclaims space, because LevelDB may then flush at any moment', {
  tags: 'slow',
}, async () => {
  const { database, store, holdRead } = await filledStore(RECLAIMED)
  await store.compact(1)
  expect(database.compactRange).toHaveBeenCalledOnce()
  database.writes.length = 0
  const sync = gate()
  database.synced = sync.opened

  const endRead = holdRead()
  const write = store.write({ hardState: { currentTerm: 2, votedFor: 'b' } })
  await nextTurn()
  expect(database.writes).toHaveLength(0)
  await endRead()

  const read = store.read(2, 2, ALL)
  await nextTurn()
  expect([database.writes.length, database.openIterators]).toEqual([1, 0])
  sync.open()
  await write
  expect(await read).toEqual([command(2, 1)])
})

test('a LevelLogStore read of several pages returns no mix of old and new entries if a write replaces them between two pages', async () => {
  const { database, store } = await filledStore()
  const iterator = database.iterator.bind(database)
  vi.spyOn(database, 'iterator').mockImplementationOnce((range) => {
    const firstPage = iterator(range)
    const close = async () => {
      await firstPage.close()
      await store.write({ entries: commands(100, 600, 2) })
    }
    return { nextv: () => firstPage.nextv(256), close }
  })
  expect(await store.read(2, 600, ALL)).toEqual([...commands(2, 99, 1), ...commands(100, 600, 2)])
})

test("a LevelLogStore opens and reads the right entries from an earlier release's database, in which a LevelDB bug made a truncated entry hide its replacement", {
  tags: 'slow',
}, async () => {
  const level = await openSmallLevel(tempDirectory())
  const database = level as unknown as LevelDatabase
  const store = new LevelLogStore({ database })
  await store.open()
  onTestFinished(() => store.close())
  const write = async (index: number, term: number, data: Uint8Array) => {
    await store.write({ entries: [{ ...command(index, term), data }] })
    await level.batch().put('\x00', Buffer.of()).put('z', Buffer.of()).write()
  }
  for (const compact of [flush, compactAll]) await write(1, 1, tableFiller()).then(() => compact(level))
  level.snapshot()
  await write(2, 1, Uint8Array.of(1)).then(() => flush(level))
  await write(2, 2, tableFiller()).then(() => compactFirstTable(level))
  const found = await database.get(keyOf(TABLE.entry, 2), BYTES)
  expect(decodeEntry(found!, 2, (reason) => new Error(reason)).term).toBe(1)
  await store.close()

  expect(await store.open()).toMatchObject({ lastIndex: 2 })
  expect((await store.read(1, 2, ALL)).map(({ term }) => term)).toEqual([1, 2])
})
