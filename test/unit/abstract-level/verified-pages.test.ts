import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ALL_KEYS, type Range } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, checksumRecordOf, CHECKSUMS, seal, VALUES } from '../../../src/abstract-level/state/records.js'
import {
  LARGE_VALUE_BYTES,
  type LevelIterator,
  readPage,
  readPageFrom,
  type Records,
} from '../../../src/abstract-level/state/verified-pages.js'
import { Driver } from '../../support/level-driver.js'
import { flush, openSmallLevel } from '../../support/split-tables.js'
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
  const { entries } = await readPageFrom(iterate, { range: ALL_KEYS, count: 10 }, iterate)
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

describe('a read of keys', () => {
  const SMALL = 10
  const LARGE = LARGE_VALUE_BYTES
  const KEYS = { range: ALL_KEYS, count: 10, keysOnly: true }

  async function levelWith(sizes: Record<string, number>) {
    const level = await openSmallLevel(tempDirectory())
    onTestFinished(() => level.close())
    const operations: Operation[] = []
    for (const [key, size] of Object.entries(sizes)) addRecords(operations, key, seal(key, new Uint8Array(size)))
    await level.batch(operations)
    return level
  }

  /** Returns a function that tells the size of the largest value that LevelDB's iterators have returned. */
  function watchValues(): () => number {
    let largest = 0
    const { iterator: open } = Level.prototype
    const spy = vi.spyOn(Level.prototype, 'iterator').mockImplementation(function (this: Level, options) {
      const iterator: LevelIterator = Reflect.apply(open, this, [options]) as never
      const nextv = iterator.nextv.bind(iterator)
      iterator.nextv = async (size: number) => {
        const records = await nextv(size)
        for (const [, value] of records) largest = Math.max(largest, value?.length ?? 0)
        return records
      }
      return iterator as never
    })
    onTestFinished(() => spy.mockRestore())
    return () => largest
  }

  it.each([false, true])('keys() with reverse: %s reads no large value among small ones', async (reverse) => {
    const driver = await Driver.open()
    const db = driver.level()
    const sizes = Object.entries({ a: LARGE, b: SMALL, c: LARGE, d: LARGE, e: SMALL, f: LARGE })
    await db.batch(sizes.map(([key, size]) => ({ type: 'put', key, value: 'x'.repeat(size) })))
    await driver.commit()
    await db.batch().del('c').put('cc', '').write()
    const largest = watchValues()
    const keys = ['a', 'b', 'cc', 'd', 'e', 'f']
    expect(await db.keys({ reverse }).all()).toEqual(reverse ? keys.toReversed() : keys)
    expect(largest()).toBeLessThan(LARGE)
  })

  it.each(['iterator', 'snapshot'])(
    'a long-lived db.%s() returns its old keys without reading large values',
    async (kind) => {
      const driver = await Driver.open()
      const db = driver.level()
      await db.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: 'x'.repeat(LARGE) })))
      await driver.commit()
      const largest = watchValues()
      const iterator = db.keys(kind === 'snapshot' ? { snapshot: db.snapshot() } : {})
      for (const key of ['a', 'b', 'c']) {
        await db.batch().del(key).put(`new ${key}`, '').write()
        await driver.commit()
      }
      expect(await iterator.all()).toEqual(['a', 'b', 'c'])
      expect(largest()).toBeLessThan(LARGE)
    },
  )

  const large = seal('x', new Uint8Array(LARGE))
  it.each<[string, Operation[]]>([
    ['a value record is hidden', [{ type: 'del', key: `${VALUES}b` }]],
    ['a checksum record is hidden', [{ type: 'del', key: `${CHECKSUMS}b` }]],
    ['a deleted value record is back', [{ type: 'put', key: `${VALUES}x`, value: large }]],
    ['a deleted checksum record is back', [{ type: 'put', key: `${CHECKSUMS}x`, value: checksumRecordOf(large) }]],
    [
      "a checksum record's key has changed",
      [
        { type: 'del', key: `${CHECKSUMS}c` },
        { type: 'put', key: `${CHECKSUMS}x`, value: checksumRecordOf(large) },
      ],
    ],
  ])('a read of the keys of large values fails if %s', async (_, damage) => {
    const level = await levelWith({ a: LARGE, b: LARGE, c: LARGE })
    await level.batch(damage)
    await expect(readPage(level, undefined, KEYS)).rejects.toMatchObject({ code: 'LEVEL_CORRUPTION' })
  })

  it('a read of keys fails if one bit in a compressed block changes the keys of both a value and its checksum record', async () => {
    const key = 'a key that Snappy stores only once'
    const level = new Level<string, Buffer>(tempDirectory(), { valueEncoding: 'buffer' })
    onTestFinished(() => level.close())
    const operations: Operation[] = []
    addRecords(operations, key, seal(key, new Uint8Array(SMALL)))
    await level.batch(operations)
    await flush(level as never)
    await level.close()
    const table = join(level.location, readdirSync(level.location).find((name) => name.endsWith('.ldb'))!)
    const bytes = readFileSync(table)
    bytes[bytes.indexOf('Snappy')]! ^= 1
    writeFileSync(table, bytes)
    await level.open()
    expect(await level.keys().all()).toEqual([VALUES, CHECKSUMS].map((each) => each + key.replace('S', 'R')))
    await expect(readPage(level, undefined, KEYS)).rejects.toMatchObject({ code: 'LEVEL_CORRUPTION' })
  })
})
