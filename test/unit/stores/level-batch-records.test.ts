// LevelLogStore with batch records: truncation and compaction inside a record, damage, and reads.
import { describe, expect, test } from 'vitest'
import type { LogEntry } from '../../../src/core/types.js'
import type { LogStore } from '../../../src/interfaces/log-store.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { SimulationRandom } from '../../../src/testing/base/prng.js'
import { ALL, command, commands, configurationEntry } from '../../../src/testing/suites/log-fixture.js'
import { SEED } from '../../support/seed.js'
import { flipBit, WatchedDatabase } from '../../support/watched-database.js'
import { withFormat } from '../../tools/src/base/level-formats.js'

const CORRUPTION = { code: 'RAFT_CORRUPTION' }
const keyOf = (index: number) => `04${index.toString(16).padStart(16, '0')}`

/** Opens a log with one write for each list of entries; by default the records 1..10, 11..20 and 21..30. */
async function filled(writes: readonly (readonly LogEntry[])[] = [1, 11, 21].map((at) => commands(at, at + 9, 1))) {
  const database = Object.assign(new WatchedDatabase(), { allowsBatchRecords: true })
  const store = withFormat(new LevelLogStore({ database }), { allowsBatchRecords: true })
  await store.open()
  for (const entries of writes) await store.write({ entries })
  const keys = async () =>
    [...(await database.raw()).keys()].filter((key) => key.startsWith('04')).map((key) => Number(`0x${key.slice(2)}`))
  const damage = async (lastIndex: number) =>
    await database.putRaw(keyOf(lastIndex), flipBit((await database.raw()).get(keyOf(lastIndex))!, 300))
  return { database, store, keys, damage }
}

/** Restarts the store beside a snapshot that ends at `snapshotIndex`. */
async function reopen(store: LogStore, snapshotIndex = 0) {
  await store.close()
  return await store.open({ mayDiscard: async (index) => index <= snapshotIndex })
}

describe('truncation', () => {
  test.each([
    [11, [10, 12]],
    [12, [10, 11, 13]],
    [15, [10, 14, 16]],
    [20, [10, 19, 21]],
    [1, [2]],
    [30, [10, 20, 29, 31]],
  ])('replacing entries from %i is one database write, and leaves records that end at %j (H80)', async (from, ends) => {
    const { database, store, keys } = await filled()
    database.writes.length = 0
    await store.write({ entries: commands(from, from + 1, 2) })
    expect([database.writes.length, await keys()]).toEqual([1, ends])
    const expected = [...commands(1, from - 1, 1), ...commands(from, from + 1, 2)]
    expect(await store.read(1, ALL, ALL)).toEqual(expected)
    await reopen(store)
    expect(await store.read(1, ALL, ALL)).toEqual(expected)
  })

  test('a truncation at the start of a full batch record takes few turns of the event loop', async () => {
    const { database, store, keys } = await filled([commands(1, 256, 1)])
    const get = database.get.bind(database)
    let turns = 0
    let turn: Promise<unknown> | undefined
    database.get = async (key) => {
      await (turn ??= new Promise(setImmediate).then(() => {
        turns += 1
        turn = undefined
      }))
      return await get(key)
    }
    await store.write({ entries: commands(2, 3, 2) })
    expect(await keys()).toEqual([1, 3])
    expect(turns).toBeLessThan(16)
  })

  test('a truncation inside a batch record whose write fails leaves the record whole', async () => {
    const { database, store } = await filled()
    database.failure = { call: 'write', error: new Error('IO error') }
    await expect(store.write({ entries: commands(15, 16, 2) })).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
    await reopen(store)
    expect(await store.read(1, ALL, ALL)).toEqual(commands(1, 30, 1))
  })

  test('a truncation that cannot read the record to split fails with RAFT_STORAGE, and changes nothing (H88)', async () => {
    const { database, store } = await filled()
    const before = await database.raw()
    database.failure = { call: 'get', error: new Error('IO error') }
    await expect(store.write({ entries: commands(15, 16, 2) })).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
    expect(await database.raw()).toEqual(before)
  })

  test('a truncation inside a damaged batch record fails with RAFT_CORRUPTION, and changes nothing', async () => {
    const { database, store, damage } = await filled()
    await damage(20)
    const before = await database.raw()
    await expect(store.write({ entries: commands(15, 16, 2) })).rejects.toMatchObject(CORRUPTION)
    expect(await database.raw()).toEqual(before)
  })

  test.each([
    [0, 11],
    [14, 15],
  ])('a damaged batch record can be replaced whole, after a compaction to %i and from %i', async (base, from) => {
    const { store, damage } = await filled()
    await damage(20)
    await store.compact(base)
    await store.write({ entries: commands(from, from + 1, 2) })
    await reopen(store)
    expect(await store.read(base + 1, ALL, ALL)).toEqual([
      ...commands(base + 1, from - 1, 1),
      ...commands(from, from + 1, 2),
    ])
  })

  test('a reset to an index inside a batch record deletes that record', async () => {
    const { store, keys } = await filled()
    await store.write({ resetTo: { index: 15, term: 2 }, entries: commands(16, 17, 2) })
    expect(await keys()).toEqual([10, 17])
    expect(await reopen(store)).toMatchObject({ firstIndex: 16, lastIndex: 17 })
  })
})

test('a compaction keeps a batch record until it covers all of its entries', async () => {
  const { store, keys } = await filled()
  await store.compact(19)
  expect(await keys()).toEqual([20, 30])
  expect(await reopen(store)).toMatchObject({ firstIndex: 20 })
  expect([await store.read(19, 21, ALL), await store.read(20, 21, ALL)]).toEqual([[], commands(20, 21, 1)])
  await store.compact(20)
  expect(await keys()).toEqual([30])
})

describe('damage', () => {
  const withConfiguration = [
    commands(1, 10, 1),
    [...commands(11, 12, 1), configurationEntry(13, 1), ...commands(14, 20, 1)],
    commands(21, 30, 1),
  ]

  test.each([
    ['the first entry', 10],
    ['a configuration', 20],
    ['the last entry', 30],
  ])('a damaged batch record with %s is discarded only if a snapshot covers all of it (H81)', async (_, lastIndex) => {
    const { database, store, damage } = await filled(withConfiguration)
    await damage(lastIndex)
    const before = await database.raw()
    await expect(reopen(store, lastIndex - 1)).rejects.toMatchObject(CORRUPTION)
    expect(await database.raw()).toEqual(before)
    expect(await reopen(store, lastIndex)).toMatchObject({ firstIndex: lastIndex + 1, lastIndex: 30 })
    expect(await store.read(lastIndex + 1, ALL, ALL)).toHaveLength(30 - lastIndex)
  })

  test('a missing first batch record is discarded only if a snapshot covers all that it may have held (H88)', async () => {
    const { database, store } = await filled([commands(1, 256, 1), commands(257, 300, 1)])
    await database.deleteRaw(keyOf(256))
    await expect(reopen(store, 255)).rejects.toMatchObject(CORRUPTION)
    expect(await reopen(store, 256)).toMatchObject({ firstIndex: 257, lastIndex: 300 })
  })

  test.each(['damaged', 'missing'])('a %s batch record fails only the reads of its own entries', async (fault) => {
    const { database, store, damage } = await filled()
    await (fault === 'damaged' ? damage(20) : database.deleteRaw(keyOf(20)))
    for (const [first, last] of [
      [1, 11],
      [15, 15],
      [20, 30],
    ] as const) {
      await expect(store.read(first, last, ALL), `${first}..${last}`).rejects.toMatchObject(CORRUPTION)
    }
    expect(await store.read(1, 10, ALL)).toEqual(commands(1, 10, 1))
    expect(await store.read(21, 30, ALL)).toEqual(commands(21, 30, 1))
  })

  test('a batch record that a truncation replaced is not returned if it comes back (H84)', async () => {
    const { database, store } = await filled()
    const replaced = (await database.raw()).get(keyOf(20))!
    await store.write({ entries: commands(15, 30, 2) })
    await database.putRaw(keyOf(20), replaced)
    await expect(store.read(11, 30, ALL)).rejects.toMatchObject(CORRUPTION)
  })

  test('a log does not open if its first batch record is under the wrong key (H82)', async () => {
    const { database, store } = await filled()
    await database.putRaw(keyOf(5), (await database.raw()).get(keyOf(10))!)
    await expect(reopen(store)).rejects.toThrow('its record is under the wrong index, 5')
  })
})

describe('reads', () => {
  test('a read inside a batch record stops at its last index or at maxBytes, and returns at least one entry', async () => {
    const { store } = await filled()
    expect(await store.read(13, 17, ALL)).toEqual(commands(13, 17, 1))
    expect(await store.read(19, 30, 3 * 12)).toEqual(commands(19, 21, 1))
    expect(await store.read(13, 17, 0)).toEqual([command(13, 1)])
  })

  test.each([1, 2 ** 53 - 257])('the first entry of a full batch record from index %i is found', async (first) => {
    const { store, keys } = await filled([])
    await store.write({ resetTo: { index: first - 1, term: 0 }, entries: commands(first, first + 255, 1) })
    expect(await keys()).toEqual([first + 255])
    await reopen(store)
    expect(await store.read(first, first, ALL)).toEqual([command(first, 1)])
  })

  test.each([1, 64, 65, 4_096])('each entry of %i bytes from a batch record has a buffer of its own', async (size) => {
    const { store, keys } = await filled([commands(1, 3, 1, size)])
    expect(await keys()).toEqual([3])
    expect((await store.read(1, 3, ALL)).map(({ data }) => data.buffer.byteLength)).toEqual([size, size, size])
  })

  test('a read before the point where a concurrent write splits its batch record returns its entries', async () => {
    const { database, store } = await filled()
    let sync = (): void => {}
    database.synced = new Promise((resolve) => (sync = resolve))
    database.writes.length = 0
    const written = store.write({ entries: commands(15, 16, 2) })
    while (database.writes.length === 0) await new Promise(setImmediate)
    expect(await store.read(9, 14, ALL)).toEqual(commands(9, 14, 1))
    const across = store.read(9, 30, ALL)
    sync()
    await written
    expect(await across).toEqual([...commands(9, 14, 1), ...commands(15, 16, 2)])
  })
})

test(`a log with batch records equals an array after random appends, truncations, compactions and restarts (seed ${SEED})`, {
  tags: 'slow',
}, async () => {
  const random = new SimulationRandom(BigInt(SEED))
  const { store, keys } = await filled([])
  let log: LogEntry[] = []
  let baseIndex = 0
  for (let term = 1; term <= 150; term++) {
    const lastIndex = baseIndex + log.length
    const from = random.chance(0.5) ? lastIndex + 1 : random.integer(baseIndex + 1, lastIndex + 1)
    const count = random.pick([1, 2, 7, 255, 256, 257, 600])
    const entries = commands(from, from + count - 1, term, count < 10 ? random.pick([0, 20_000]) : 2)
    await store.write({ entries })
    log = [...log.slice(0, from - baseIndex - 1), ...entries]
    if (random.chance(0.4)) {
      baseIndex += log.splice(0, random.integer(0, log.length - 1)).length
      await store.compact(baseIndex)
    }
    if (random.chance(0.2)) await reopen(store)
    const skipped = random.integer(0, log.length - 1)
    const found = await store.read(baseIndex + 1 + skipped, ALL, ALL)
    const summary = ({ index, term, data }: LogEntry) => `${index} ${term} ${data.length} ${data.at(-1)}`
    expect(found.map(summary).join()).toBe(log.slice(skipped).map(summary).join())
    expect((await keys()).at(-1)).toBe(baseIndex + log.length)
  }
})
