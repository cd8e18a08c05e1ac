// Tests what keeps `clear` and commits of many keys cheap.
import { Level } from 'level'
import { describe, expect, it, onTestFinished } from 'vitest'
import { clearRange } from '../../../src/abstract-level/client/clear.js'
import { ALL_KEYS } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { OPERATIONS_PER_TURN, writeEncoded } from '../../../src/abstract-level/state/encoded-writes.js'
import { addRecords, seal, VALUES } from '../../../src/abstract-level/state/records.js'
import { readDeletions } from '../../../src/abstract-level/state/verified-reads.js'
import { storeOfState } from '../../../src/abstract-level/state/level-state.js'
import { encodeBatch, type Pair } from '../../../src/abstract-level/write-command.js'
import { Driver, turn } from '../../support/level-driver.js'
import { tempDirectory } from '../../support/temp-directory.js'

const keysOf = (count: number, prefix = 'k'): string[] => Array.from({ length: count }, (_, at) => prefix + (1e5 + at))
const putsOf = (keys: string[]): Operation[] => keys.map((key) => ({ type: 'put', key, value: Buffer.of(1) }))

async function openLevel(): Promise<Level<string, Buffer>> {
  const level = new Level<string, Buffer>(tempDirectory(), { valueEncoding: 'buffer' })
  onTestFinished(() => level.close())
  await level.open()
  return level
}

describe('writeEncoded', () => {
  it.each([0, 1])(
    'batches with %i more operations than fit in one event loop turn are each written whole, and once',
    { tags: 'slow' },
    async (extra) => {
      const level = await openLevel()
      const first = keysOf(OPERATIONS_PER_TURN + extra, 'a')
      const second = keysOf(OPERATIONS_PER_TURN + extra, 'b')
      await writeEncoded(level, putsOf(first), {})
      await level.del(first[0]!)
      await writeEncoded(level, [...putsOf(second.slice(1)), { type: 'del', key: first[1]! }], {})
      expect(await level.keys().all()).toEqual([...first.slice(2), ...second.slice(1)])
    },
  )

  it('a batch of many operations lets the event loop turn, and is refused if the database closes meanwhile', async () => {
    const level = await openLevel()
    const writing = writeEncoded(level, putsOf(keysOf(3 * OPERATIONS_PER_TURN)), {})
    const closing = turn().then(() => level.close())
    await expect(writing).rejects.toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
    await closing
    await level.open()
    expect(await level.keys().all()).toEqual([])
  })
})

describe('readDeletions', () => {
  it('readDeletions reports all of many deletions, each with the size of its own value or of a near neighbour', {
    tags: 'slow',
  }, async () => {
    const level = await openLevel()
    const keys = keysOf(5_000)
    const puts: Operation[] = []
    const deletions: Operation[] = []
    for (const [at, key] of keys.entries()) {
      addRecords(puts, key, seal(key, new Uint8Array(at >> 4)))
      addRecords(deletions, key, null)
    }
    await writeEncoded(level, puts, {})
    const found = []
    for await (const slice of readDeletions(level, deletions)) found.push(...slice)
    expect(found).toEqual(keys.map((key, at) => [VALUES + key, 4 + (at >> 4)]))
  })
})

describe('clearRange', () => {
  it.each([
    [1_024, 1_024 / 2 + 8],
    [Number.POSITIVE_INFINITY, 256 * 1024],
  ])(
    'with commandBytes %d, clear deletes every key in few batches of at most %i bytes',
    { tags: 'slow' },
    async (commandBytes, most) => {
      const driver = await Driver.open()
      const keys = keysOf(2_000, 'k'.repeat(150))
      await driver.level().batch(keys.map((key) => ({ type: 'put', key, value: '' })))
      const view = storeOfState.get(driver.state)!.clientView(ALL_KEYS)
      const batches: (readonly Pair[])[] = []
      const source = { ready: () => Promise.resolve(view), close: () => view.close() }
      await clearRange(source, { range: ALL_KEYS, limit: -1, commandBytes }, async (each) => void batches.push(each))
      expect(batches.flat()).toEqual(keys.map((key) => [`db\0${key}`, null]))
      expect(batches.length).toBeLessThan(keys.length / 2)
      const sizes = batches.map((writes) => encodeBatch({ conditions: [], writes }).length)
      expect(Math.max(...sizes)).toBeLessThanOrEqual(most)
    },
  )
})
