// LevelLogStore's guarantees beyond the LogStore contract: synced writes, a consistent log or RAFT_CORRUPTION at open,
// no calls after a failure, and bounded work.
import type { Level } from 'level'
import { MemoryLevel } from 'memory-level'
import { describe, expect, test } from 'vitest'
import type { LogEntry } from '../../../src/core/types.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { encodeCount } from '../../../src/stores/level/records.js'
import { ALL, command, commands, configurationEntry } from '../../../src/testing/suites/log-fixture.js'
import { flipBit, WatchedDatabase } from '../../support/watched-database.js'

const SCHEMA = '010000000000000000'
const HARD_STATE = '010000000000000001'
const IDENTITY = '010000000000000002'
const BOUNDS = '010000000000000003'
const run = (index: number) => `02${index.toString(16).padStart(16, '0')}`
const mark = (index: number) => `03${index.toString(16).padStart(16, '0')}`
const entryKey = (index: number) => `04${index.toString(16).padStart(16, '0')}`

const IO_ERROR = Object.assign(new Error('IO error: write: No space left on device'), { code: 'LEVEL_IO_ERROR' })

/** Entries 3..8 in two terms with a configuration at 5. */
async function filled(): Promise<WatchedDatabase> {
  const database = new WatchedDatabase()
  const store = new LevelLogStore({ database })
  await store.open()
  await store.write({
    hardState: { currentTerm: 2, votedFor: 'a' },
    identity: { clusterId: 'c', nonce: 'n', storeId: 's', bootCount: 1, leasePromiseMs: 0 },
    entries: [...commands(1, 4, 1), configurationEntry(5, 1), ...commands(6, 8, 2)],
  })
  await store.compact(2)
  await store.close()
  return database
}

const open = (database: WatchedDatabase) => new LevelLogStore({ database }).open()
const rejection = async (promise: Promise<unknown>) =>
  await promise.then(
    () => 'resolved',
    (error: unknown) => error,
  )

describe('LevelLogStore writes', () => {
  test('LevelLogStore syncs every database write (H79)', async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    await store.write({ hardState: { currentTerm: 3, votedFor: null } })
    await store.write({ entries: [command(7, 3)] })
    await store.write({ resetTo: { index: 20, term: 3 } })
    await store.write({ entries: commands(21, 25, 3) })
    await store.compact(23)
    await store.close()
    expect(database.writes.length).toBeGreaterThanOrEqual(8)
    expect(new Set(database.writes.map((options) => JSON.stringify(options)))).toEqual(new Set(['{"sync":true}']))
  })

  test('each LevelLogStore.write is a single database batch (H80)', async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    const before = database.writes.length
    const hardState = { currentTerm: 5, votedFor: null }
    await store.write({ hardState, resetTo: { index: 6, term: 2 }, entries: commands(7, 9, 5) })
    expect(database.writes.length).toBe(before + 1)
  })

  test('after a failed write, LevelLogStore rejects every call even if the database has recovered (H78)', async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    database.failure = { call: 'write', error: IO_ERROR }
    const failed = await rejection(store.write({ entries: [command(9, 2)] }))
    expect(failed).toMatchObject({ code: 'RAFT_STORAGE', outcome: 'unknown', cause: IO_ERROR })
    expect(String(failed)).toContain('/somewhere/node-1')
    expect(String(failed)).toContain('No space left on device')
    const writes = database.writes.length
    const calls = [
      () => store.write({ entries: [command(9, 2)] }),
      () => store.write({ hardState: { currentTerm: 9, votedFor: null } }),
      () => store.read(3, 8, ALL),
      () => store.compact(5),
    ]
    for (const call of calls) expect(await rejection(call())).toMatchObject({ code: 'RAFT_STORAGE', cause: failed })
    expect(database.writes.length).toBe(writes)
    await store.close()
    expect((await store.open()).lastIndex).toBe(8)
  })

  test('LevelLogStore rejects an invalid batch and remains usable', async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    const before = await database.raw()
    const bad = [
      { entries: [command(10, 2)] },
      { entries: [command(9, 2), { ...command(10, 2), type: 'other' as LogEntry['type'] }] },
      { hardState: { currentTerm: -1, votedFor: null } },
      { hardState: { currentTerm: 2 ** 53, votedFor: null } },
      { hardState: { currentTerm: 3, votedFor: 'lone \ud800 surrogate' } },
      { hardState: { currentTerm: 3, votedFor: 'x'.repeat(65_536) } },
    ]
    for (const batch of bad) expect(await rejection(store.write(batch))).toMatchObject({ code: 'RAFT_INVARIANT' })
    expect(await database.raw()).toEqual(before)
    await store.write({ entries: [command(9, 2)] })
    expect(await store.read(9, 9, ALL)).toEqual([command(9, 2)])
  })

  test('LevelLogStore calls before open() or after close() fail with RAFT_STOPPED', async () => {
    const store = new LevelLogStore({ database: new WatchedDatabase() })
    expect(await rejection(store.read(1, 1, 1))).toMatchObject({ code: 'RAFT_STOPPED' })
    await store.open()
    await store.close()
    expect(await rejection(store.write({}))).toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

describe('LevelLogStore at open', () => {
  const records: readonly (readonly [string, string])[] = [
    ['the schema', SCHEMA],
    ['the hard state', HARD_STATE],
    ['the identity', IDENTITY],
    ['the bounds', BOUNDS],
    ['a term run', run(6)],
    ['a configuration mark', mark(5)],
    ['the first entry', entryKey(3)],
    ['the last entry', entryKey(8)],
    ['a configuration entry', entryKey(5)],
  ]

  test.each(records)(
    'LevelLogStore.open fails with RAFT_CORRUPTION after any bit flip in the database record that stores %s',
    { tags: 'slow' },
    async (_, key) => {
      const database = await filled()
      const value = (await database.raw()).get(key) ?? ''
      expect(value).not.toBe('')
      for (let bit = 0; bit < value.length * 4; bit++) {
        await database.putRaw(key, flipBit(value, bit))
        const error = await rejection(open(database))
        expect(error, `bit ${bit}`).toMatchObject({ code: 'RAFT_CORRUPTION' })
        expect(String(error)).toContain('/somewhere/node-1')
        expect(String(error)).toContain('Leave this node off')
      }
      await database.putRaw(key, value)
      expect((await open(database)).lastIndex).toBe(8)
    },
  )

  test.each(records)(
    'LevelLogStore.open fails with RAFT_CORRUPTION if the database record that stores %s is too short or too long',
    async (_, key) => {
      const database = await filled()
      const value = (await database.raw()).get(key) ?? ''
      for (const changed of ['', value.slice(0, 2), value.slice(0, -2), `${value}00`]) {
        await database.putRaw(key, changed)
        expect(await rejection(open(database)), `'${changed}'`).toMatchObject({ code: 'RAFT_CORRUPTION' })
      }
    },
  )

  // A missing configuration mark can't be detected without reading the whole log, because its entry looks like any
  // other.
  test.each(records.filter(([name]) => name !== 'a configuration mark'))(
    'LevelLogStore.open fails with RAFT_CORRUPTION, instead of returning an empty log, if the database record that stores %s is missing (H88)',
    async (_, key) => {
      const database = await filled()
      await database.deleteRaw(key)
      const error = await rejection(open(database))
      // A missing second term run is detected from the term of the last entry.
      expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    },
  )

  test('LevelLogStore.open fails with RAFT_CORRUPTION if the values of two database keys have been swapped (H82)', async () => {
    const pairs = [
      [entryKey(3), entryKey(8)],
      [run(3), run(6)],
      [HARD_STATE, IDENTITY],
    ] as const
    for (const [one, other] of pairs) {
      const database = await filled()
      const raw = await database.raw()
      await database.putRaw(one, raw.get(other) ?? '')
      await database.putRaw(other, raw.get(one) ?? '')
      expect(await rejection(open(database)), `${one} and ${other}`).toMatchObject({ code: 'RAFT_CORRUPTION' })
    }
  })

  test("LevelLogStore.open fails with RAFT_CORRUPTION if the database holds an entry beyond the log's recorded last index (H84)", async () => {
    const database = await filled()
    await database.putRaw(entryKey(12), (await database.raw()).get(entryKey(8)) ?? '')
    const error = await rejection(open(database))
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain('but an entry of index 12 follows')
  })

  test('LevelLogStore.open fails with RAFT_VERSION if the database has a newer schema version than this release supports (H89)', async () => {
    const database = await filled()
    const key = Buffer.from(SCHEMA, 'hex')
    await database.putRaw(SCHEMA, Buffer.from(encodeCount(key, 3)).toString('hex'))
    const error = await rejection(open(database))
    expect(error).toMatchObject({ code: 'RAFT_VERSION' })
    expect(String(error)).toContain('schema version 3; this release reads up to 2')
  })

  test("LevelLogStore refuses a database with another application's data and leaves it unchanged", async () => {
    const database = new WatchedDatabase()
    await database.putRaw('6162', '63')
    expect(await rejection(open(database))).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(await database.raw()).toEqual(new Map([['6162', '63']]))
  })

  test('LevelLogStore.open fails with RAFT_STORAGE on a read error, instead of treating the unreadable record as missing (H88)', async () => {
    for (const call of ['get', 'nextv'] as const) {
      const database = await filled()
      database.failure = { call, error: IO_ERROR }
      expect(await rejection(open(database)), call).toMatchObject({ code: 'RAFT_STORAGE', cause: IO_ERROR })
      expect(database.openIterators).toBe(0)
      expect((await open(database)).lastIndex).toBe(8)
    }
  })

  test('LEVEL_CORRUPTION and LEVEL_LOCKED are mapped to RAFT_CORRUPTION and RAFT_LOCKED (H85)', async () => {
    const expected = {
      LEVEL_CORRUPTION: 'RAFT_CORRUPTION',
      LEVEL_LOCKED: 'RAFT_LOCKED',
      LEVEL_IO_ERROR: 'RAFT_STORAGE',
    }
    for (const [level, code] of Object.entries(expected)) {
      const database = new WatchedDatabase()
      const cause = Object.assign(new Error('inner'), { code: level })
      database.failure = {
        call: 'open',
        error: Object.assign(new Error('not open', { cause }), { code: 'LEVEL_DATABASE_NOT_OPEN' }),
      }
      const error = await rejection(open(database))
      expect(error).toMatchObject({ code })
      expect(String(error)).toContain('/somewhere/node-1')
    }
  })

  test('LevelLogStore.open fails with RAFT_CORRUPTION if its records have valid checksums but say that terms decrease along the log (H84)', async () => {
    const database = await filled()
    const key = Buffer.from(run(5), 'hex')
    await database.putRaw(run(5), Buffer.from(encodeCount(key, 9)).toString('hex'))
    const error = await rejection(open(database))
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain("the run of term 2 from 6 doesn't follow term 9 at 5")
  })

  test('opening a second LevelLogStore on the same database fails with RAFT_LOCKED until the first store is closed (H85)', async () => {
    const database = new WatchedDatabase()
    const first = new LevelLogStore({ database })
    await first.open()
    expect(await rejection(open(database))).toMatchObject({ code: 'RAFT_LOCKED' })
    await first.close()
    expect((await open(database)).firstIndex).toBe(1)
  })

  test('LevelLogStore.open reads a bounded number of records, however long the log is', async () => {
    const database = new WatchedDatabase()
    const store = new LevelLogStore({ database })
    await store.open()
    await store.write({ entries: [configurationEntry(1, 1), ...commands(2, 5000, 1)] })
    await store.close()
    database.recordsRead = 0
    expect((await open(database)).lastIndex).toBe(5000)
    expect(database.recordsRead).toBeLessThan(12)
  })

  test('entries left by an interrupted compaction are ignored, and removed by the next compaction', async () => {
    const database = await filled()
    const raw = await database.raw()
    await database.putRaw(entryKey(1), raw.get(entryKey(3)) ?? '')
    await database.putRaw(entryKey(2), raw.get(entryKey(3)) ?? '')
    const store = new LevelLogStore({ database })
    expect((await store.open()).firstIndex).toBe(3)
    expect(await store.read(2, 8, ALL)).toEqual([])
    await store.compact(3)
    const keys = [...(await database.raw()).keys()].filter((key) => key.startsWith('04'))
    expect(keys).toEqual([4, 5, 6, 7, 8].map(entryKey))
  })

  test('compaction deletes every compacted entry, for a long prefix and after a reset to a lower index', async () => {
    const database = new WatchedDatabase()
    const store = new LevelLogStore({ database })
    const stored = async () => [...(await database.raw()).keys()].filter((key) => key.startsWith('04'))
    await store.open()
    await store.write({ entries: commands(1, 2500, 1) })
    await store.compact(2400)
    expect(await stored()).toHaveLength(100)
    await store.write({ resetTo: { index: 2, term: 1 }, entries: commands(3, 8, 2) })
    await store.compact(7)
    expect(await stored()).toEqual([entryKey(8)])
  })

  test("LevelLogStore.compact throws RAFT_STORAGE if deleting the old entries fails, but the log's new first index is still persisted", async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    database.failure = { call: 'clear', error: IO_ERROR }
    expect(await rejection(store.compact(5))).toMatchObject({ code: 'RAFT_STORAGE', cause: IO_ERROR })
    expect(await rejection(store.write({ entries: [command(9, 2)] }))).toMatchObject({ code: 'RAFT_STORAGE' })
    await store.close()
    expect((await store.open()).firstIndex).toBe(6)
    await store.compact(6)
    const keys = [...(await database.raw()).keys()].filter((key) => key.startsWith('04'))
    expect(keys).toEqual([entryKey(7), entryKey(8)])
  })

  test('resetting a LevelLogStore to a lower index also removes stale entries left by an interrupted compaction (H84)', async () => {
    const database = await filled()
    await database.putRaw(entryKey(2), (await database.raw()).get(entryKey(3)) ?? '')
    const store = new LevelLogStore({ database })
    await store.open()
    await store.write({ resetTo: { index: 1, term: 1 } })
    await store.close()
    const reopened = new LevelLogStore({ database })
    expect((await reopened.open()).lastIndex).toBe(1)
  })
})

describe('LevelLogStore reads', () => {
  test('reading a corrupt entry in the middle of the log fails with RAFT_CORRUPTION and its index (H81)', async () => {
    const database = await filled()
    const raw = await database.raw()
    await database.putRaw(entryKey(6), flipBit(raw.get(entryKey(6)) ?? '', 300))
    const store = new LevelLogStore({ database })
    await store.open()
    const error = await rejection(store.read(3, 8, ALL))
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain('The entry of index 6')
    expect(await store.read(3, 5, ALL)).toHaveLength(3)
  })

  test('a missing entry in the middle of the log fails the read with RAFT_CORRUPTION instead of ending it (H88)', async () => {
    const database = await filled()
    await database.deleteRaw(entryKey(6))
    const store = new LevelLogStore({ database })
    await store.open()
    expect(await rejection(store.read(3, 8, ALL))).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(await rejection(store.read(6, 6, ALL))).toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  test('a database read error becomes RAFT_STORAGE, and every iterator is closed (H90)', async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    database.failure = { call: 'nextv', error: IO_ERROR }
    expect(await rejection(store.read(3, 8, ALL))).toMatchObject({ code: 'RAFT_STORAGE', cause: IO_ERROR })
    await store.read(3, 8, 0)
    await store.read(3, 8, ALL)
    await store.compact(4)
    await store.write({ resetTo: { index: 10, term: 2 } })
    expect(database.openIterators).toBe(0)
  })
})

describe('LevelLogStore reads during an unsynced write', () => {
  test("a read during a write that replaces the log's tail returns either all old or all new entries, never a mix", async () => {
    const database = await filled()
    const store = new LevelLogStore({ database })
    await store.open()
    let sync = (): void => {}
    let page = (): void => {}
    database.synced = new Promise((synced) => (sync = synced))
    const longer = commands(8, 12, 3)
    const written = store.write({ entries: longer })
    while (database.writes.length === 0) await new Promise(setImmediate)
    await new Promise(setImmediate)
    database.paged = new Promise((paged) => (page = paged))
    const read = store.read(6, 20, ALL)
    sync()
    await written
    page()
    const before = commands(6, 8, 2)
    const after = [...commands(6, 7, 2), ...longer]
    expect([before, after]).toContainEqual(await read)
  })
})

describe('LevelLogStore options', () => {
  test("LevelLogStore rejects a database option that is not a Level database or lacks Level's implicitSnapshots feature, and says what is missing", () => {
    expect(() => new LevelLogStore({ database: {} as never })).toThrow("has no method 'open'")
    expect(() => new LevelLogStore({ database: undefined as never })).toThrow("has no method 'open'")
    const database = Object.assign(new WatchedDatabase(), { supports: { implicitSnapshots: false } })
    expect(() => new LevelLogStore({ database })).toThrow('no implicit snapshots')
  })

  test("LevelLogStore accepts a database with custom encodings and its package's own types", async () => {
    const database = new MemoryLevel<string, unknown>({ valueEncoding: 'json' })
    const store = new LevelLogStore({ database })
    await store.open()
    await store.write({ entries: commands(1, 3, 1) })
    expect(await store.read(1, 3, ALL)).toEqual(commands(1, 3, 1))
    await store.close()
    const typed: (database: Level<Uint8Array, Uint8Array>) => LevelLogStore = (level) =>
      new LevelLogStore({ database: level })
    expect(typed).toBeTypeOf('function')
  })
})

test.each([64, 65, 4_096])('each entry of %i bytes that LevelLogStore reads has a buffer of its own', async (size) => {
  const store = new LevelLogStore({ database: new WatchedDatabase() })
  await store.open()
  await store.write({ entries: commands(1, 3, 1).map((entry) => ({ ...entry, data: new Uint8Array(size) })) })
  const entries = await store.read(1, 3, ALL)
  await store.close()
  expect(entries.map(({ data }) => data.buffer.byteLength)).toEqual([size, size, size])
})
