// The operations that the LevelDB log store adds to each durable write.
import { expect, test } from 'vitest'
import { CountedBatch } from '../../../src/stores/level/counted-batch.js'
import { keyOf, TABLE } from '../../../src/stores/level/keys.js'
import type { ReopeningLevel } from '../../../src/stores/level/reopening-level.js'

/** Returns the keys that the write with this number deletes, in hex. */
async function deletionsOf(number: number, isCompacting: boolean): Promise<string[]> {
  const keys: string[] = []
  const batch = { put() {}, del: (key: Uint8Array) => keys.push(Buffer.from(key).toString('hex')), write() {} }
  const journal = { isCompacting, commit: (write: (number: number) => unknown) => write(number) }
  const level = { write: (work: (opened: object) => unknown) => work({ level: { batch: () => batch }, journal }) }
  await new CountedBatch(level as unknown as ReopeningLevel).write({ sync: true })
  return keys
}

test('only during a compaction, each write of the log ends with a lower key than the last, so that LevelDB finishes level 0', async () => {
  const [[first], [second]] = [await deletionsOf(255, true), await deletionsOf(256, true)]
  const lastEntry = Buffer.from(keyOf(TABLE.entry, Number.MAX_SAFE_INTEGER)).toString('hex')
  expect([lastEntry < second!, second! < first!]).toEqual([true, true])
  expect(await deletionsOf(257, false)).toEqual([])
})
