import { Level } from 'level'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ALL_KEYS, type Range } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, seal, VALUES } from '../../../src/abstract-level/state/records.js'
import { readPageFrom, type Records } from '../../../src/abstract-level/state/verified-reads.js'
import { tempDirectory } from '../../support/temp-directory.js'

/** Reads a page of three values, and returns the size of each batch that classic-level's native code produced. */
async function nativeBatches(valueBytes: number): Promise<number[]> {
  const level = new Level<string, Buffer>(tempDirectory('helios-pages-'), { valueEncoding: 'buffer' })
  onTestFinished(() => level.close())
  const operations: Operation[] = []
  for (const key of ['a', 'b', 'c']) addRecords(operations, key, seal(key, new Uint8Array(valueBytes)))
  await level.batch(operations)
  const batches: number[] = []
  const iterate = (range: Range): Records => {
    const iterator = level.iterator(Object.assign({ highWaterMarkBytes: 1_000_000 }, range))
    let hasEnded = !range.gte.startsWith(VALUES)
    return {
      seek: (target) => iterator.seek(target),
      async nextv(size) {
        const entries = await iterator.nextv(size)
        if (!hasEnded) batches.push(entries.length)
        // After a short batch, classic-level knows that the range has ended, and doesn't call its native code.
        hasEnded ||= entries.length < size
        return entries
      },
    }
  }
  const { entries } = await readPageFrom(iterate, ALL_KEYS, 10)
  expect(entries.map(([key]) => key)).toEqual(['a', 'b', 'c'])
  return batches
}

describe('readPageFrom', () => {
  it('a page of large values ends with an empty batch, so that the closed iterator holds no copy of them', async () => {
    expect(await nativeBatches(20_000)).toEqual([3, 0])
  })

  it('a page of small values is read in one batch', async () => {
    expect(await nativeBatches(100)).toEqual([3])
  })
})
