// The operations that the LevelDB log store adds to each durable write.
import { expect, test } from 'vitest'
import { CountedBatch } from '../../../src/stores/level/counted-batch.js'
import { BYTES } from '../../../src/stores/level/database.js'
import { keyOf, TABLE } from '../../../src/stores/level/keys.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import type { ReopeningLevel } from '../../../src/stores/level/reopening-level.js'
import { tempDirectory } from '../../support/temp-directory.js'

/** Returns the keys that the write with this number deletes, in hex. */
async function deletionsOf(number: number, isCompacting: boolean): Promise<string[]> {
  const keys: string[] = []
  const _del = (key: Uint8Array) => keys.push(Buffer.from(key).toString('hex'))
  const batch = { _clear() {}, _put() {}, _del, _write() {} }
  const journal = { isCompacting, commit: (write: (number: number) => unknown) => write(number) }
  const level = { write: (work: (opened: object) => unknown) => work({ level: { status: 'open' }, batch, journal }) }
  await new CountedBatch(level as unknown as ReopeningLevel).write({ sync: true })
  return keys
}

test('only during a compaction, each write of the log ends with a lower key than the last, so that LevelDB finishes level 0', async () => {
  const [first] = await deletionsOf(255, true)
  const [second] = await deletionsOf(256, true)
  const lastEntry = Buffer.from(keyOf(TABLE.entry, Number.MAX_SAFE_INTEGER)).toString('hex')
  expect([lastEntry < second!, second! < first!]).toEqual([true, true])
  expect(await deletionsOf(257, false)).toEqual([])
})

test('a LevelDB write repeats no operation of the previous one, and is rejected once the database is closed', async () => {
  const database = new LevelDirectory(tempDirectory('helios-batch-'))
  await database.open()
  const first = database.batch()
  const second = database.batch()
  const late = database.batch()
  const key = keyOf(TABLE.entry, 1)
  first.put(key, Uint8Array.of(1), BYTES)
  await first.write({ sync: true })
  await database.clear(BYTES)
  await second.write({ sync: true })
  expect(await database.get(key, BYTES)).toBeUndefined()
  await database.close()
  await expect(late.write({ sync: true })).rejects.toThrow('not open')
})
