// The limit on one change of a feed, with the smallest allowance: 16 MiB.
import type { ChangesOptions } from 'helios-raft/abstract-level'
import { beforeEach, expect, it, vi } from 'vitest'
import { stubHeapLimit } from '../../support/heap-limit.js'
import { Driver } from '../../support/level-driver.js'

vi.mock('node:v8', { spy: true })

const MIB = 1024 * 1024
const GAP = {
  code: 'LEVEL_FEED_GAP',
  message: expect.stringMatching(/16 MiB of heap.*--max-old-space-size, narrow the feed.*'buffer'.*read a snapshot/),
}
const CUSTOM = { name: 'custom', format: 'buffer', encode: (bytes: Buffer) => bytes, decode: (bytes: Buffer) => bytes }

beforeEach(() => stubHeapLimit(100))

/** Returns a database, and a function that opens a feed at its current position. */
async function opened() {
  const db = (await Driver.open()).level()
  await db.open()
  const after = await db.snapshot().cursor()
  const countOf = async (options: object): Promise<number | undefined> => {
    const { value } = await db.changes({ ...(options as ChangesOptions<string, string>), after }).next()
    return value?.operations.length
  }
  return { db, countOf }
}

/** Returns JSON of this size. */
const jsonOf = (sizeBytes: number): string => `"${'x'.repeat(sizeBytes - 2)}"`

it.each([
  { name: 'json', valueEncoding: 'json', weight: 16 },
  { name: 'a custom encoding', valueEncoding: CUSTOM, weight: 16 },
  { name: 'utf8', valueEncoding: 'utf8', weight: 4 },
  { name: 'hex', valueEncoding: 'hex', weight: 4 },
  { name: 'base64', valueEncoding: 'base64', weight: 4 },
])('a byte of a value counts $weight toward the limit of a change with $name', async ({ valueEncoding, weight }) => {
  // The stored key is `db`, a separator, and the key.
  const largestBytes = Math.floor((16 * MIB - 512 - 4 * 'db\0k'.length) / weight)
  const within = await opened()
  await within.db.put('k', jsonOf(largestBytes))
  expect(await within.countOf({ valueEncoding })).toBe(1)
  const beyond = await opened()
  await beyond.db.put('k', jsonOf(largestBytes + 1))
  await expect(beyond.countOf({ valueEncoding })).rejects.toMatchObject(GAP)
})

it('a value above the limit of a change ends only the waiting feeds that would decode it', async () => {
  const { db } = await opened()
  const [text, ...bytes] = ['utf8', 'buffer', 'view'].map((valueEncoding) => db.changes({ valueEncoding }).next())
  const refused = expect(text).rejects.toMatchObject(GAP)
  await db.put('k', 'x'.repeat(17 * MIB))
  await refused
  for (const { value } of await Promise.all(bytes)) expect(value?.operations).toHaveLength(1)
})

it('a change with too many writes ends a feed of buffers too, but not a narrower feed', async () => {
  const { db, countOf } = await opened()
  const keys = Array.from({ length: 31_000 }, (_, at) => String(10_000 + at))
  await db.batch(keys.map((key) => ({ type: 'put', key, value: '' })))
  // Each write counts 512 bytes, and 32 for its key.
  expect(await countOf({ valueEncoding: 'buffer', lt: keys[30_840] })).toBe(30_840)
  await expect(countOf({ valueEncoding: 'buffer', lt: keys[30_841] })).rejects.toMatchObject(GAP)
})
