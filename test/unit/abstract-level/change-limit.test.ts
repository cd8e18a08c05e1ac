// The limit on the changes of feeds, with the smallest allowance, 16 MiB, and by default in a full heap.
import { getHeapStatistics } from 'node:v8'
import type { ChangesOptions } from 'helios-raft/abstract-level'
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { captureTimers } from '../../support/capture-timers.js'
import { stubHeapLimit } from '../../support/heap-limit.js'
import { Driver, turn } from '../../support/level-driver.js'

vi.mock('node:v8', { spy: true })
vi.mock('../../../src/node/platform/system-clock.js', async (original) => {
  const actual = await original<typeof import('../../../src/node/platform/system-clock.js')>()
  return { ...actual, systemClock: { ...actual.systemClock } }
})

const MIB = 1024 * 1024
const GAP = {
  code: 'LEVEL_FEED_GAP',
  message: expect.stringMatching(/16 MiB of heap.*--max-old-space-size, narrow the feed.*'buffer'.*read a snapshot/),
}
const CUSTOM = { name: 'custom', format: 'buffer', encode: (bytes: Buffer) => bytes, decode: (bytes: Buffer) => bytes }

beforeEach(() => {
  stubHeapLimit(100)
  stubUsedHeap(99)
})

/** Returns a database, and a function that opens a feed at its current position. */
async function opened() {
  const db = (await Driver.open()).level()
  await db.open()
  const after = await db.snapshot().cursor()
  const countOf = async (options: object): Promise<number | undefined> => {
    const changes = db.changes({ ...(options as ChangesOptions<string, string>), after })
    for await (const { operations } of changes) return operations.length
    return undefined
  }
  return { db, after, countOf }
}

/** Opens a feed until the end of the test, because what it holds counts for all feeds of the process. */
function feedOf(db: Awaited<ReturnType<typeof opened>>['db'], options: ChangesOptions<string, unknown>) {
  const feed = db.changes(options)
  onTestFinished(async () => void (await feed.return()))
  return feed
}

function stubUsedHeap(usedMib: number): void {
  vi.mocked(getHeapStatistics).mockReturnValue({ ...getHeapStatistics(), used_heap_size: usedMib * MIB })
}

/** Returns JSON of this size. */
const jsonOf = (sizeBytes: number): string => `"${'x'.repeat(sizeBytes - 2)}"`

it.each([
  { name: 'json', valueEncoding: 'json', weight: 16 },
  { name: 'a custom encoding', valueEncoding: CUSTOM, weight: 16 },
  { name: 'utf8', valueEncoding: 'utf8', weight: 2 },
  { name: 'hex', valueEncoding: 'hex', weight: 2 },
  { name: 'base64', valueEncoding: 'base64', weight: 2 },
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
  const [text, ...bytes] = ['utf8', 'buffer', 'view'].map((valueEncoding) => feedOf(db, { valueEncoding }).next())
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

/** Returns a database with changes that each count 6 MiB, and a function that opens a feed before them. */
async function withLargeChanges(count: number) {
  const { db, after } = await opened()
  for (let written = 0; written < count; written += 1) await db.put('k', jsonOf((6 * MIB) / 16))
  return (signal?: AbortSignal) => feedOf(db, { after, valueEncoding: 'json', signal })
}

const DELIVERED = { done: false }

it('a feed delivers any number of changes in a full heap, if each fits into the allowance with the previous one', async () => {
  const feed = (await withLargeChanges(5))()
  for (let count = 0; count < 5; count += 1) expect(await feed.next()).toMatchObject(DELIVERED)
})

it('feeds that together exceed the allowance are refused in a full heap, until another one has ended', async () => {
  const open = await withLargeChanges(1)
  const first = open()
  for (const feed of [first, open()]) expect(await feed.next()).toMatchObject(DELIVERED)
  await expect(open().next()).rejects.toMatchObject(GAP)
  await first.return()
  expect(await open().next()).toMatchObject(DELIVERED)
})

it('a feed that is aborted after it has yielded a change no longer counts, although it is never resumed', async () => {
  const open = await withLargeChanges(1)
  const controller = new AbortController()
  for (const feed of [open(controller.signal), open()]) expect(await feed.next()).toMatchObject(DELIVERED)
  controller.abort()
  expect(await open().next()).toMatchObject(DELIVERED)
})

it('a change no longer counts once its feed has yielded progress after it', async () => {
  const fire = captureTimers()
  const { db, after } = await opened()
  const value = jsonOf((12 * MIB) / 16)
  const feed = feedOf(db, { after, key: 'k', valueEncoding: 'json', progress: true })
  await db.put('k', value)
  await feed.next()
  const progress = feed.next()
  await db.put('other', '')
  await turn()
  await fire()
  expect(await progress).toMatchObject({ value: { operations: [] } })
  await db.put('k', value)
  expect((await feed.next()).value?.operations).toHaveLength(1)
})

it('the change that a feed yielded last counts toward the allowance while the next one is decoded', async () => {
  const open = await withLargeChanges(2)
  const first = open()
  for (const feed of [first, open()]) expect(await feed.next()).toMatchObject(DELIVERED)
  await expect(first.next()).rejects.toMatchObject(GAP)
})

it('feeds that together exceed the allowance are all served while the heap has space', async () => {
  const open = await withLargeChanges(1)
  stubUsedHeap(10)
  for (let count = 0; count < 10; count += 1) expect(await open().next()).toMatchObject(DELIVERED)
})

it('a small change is delivered although the feeds exceed the allowance in a full heap', async () => {
  const open = await withLargeChanges(1)
  stubUsedHeap(10)
  for (let count = 0; count < 3; count += 1) await open().next()
  stubUsedHeap(99)
  const { db, countOf } = await opened()
  await db.put('k', 'small')
  expect(await countOf({})).toBe(1)
})

it('a batch beyond the allowance is delivered while the heap has space, but not a value that may need more', async () => {
  stubUsedHeap(10)
  const batch = await opened()
  await batch.db.batch(Array.from({ length: 40 }, (_, at) => ({ type: 'put', key: `${at}`, value: jsonOf(100_000) })))
  expect(await batch.countOf({ valueEncoding: 'json' })).toBe(40)
  const single = await opened()
  await single.db.put('k', jsonOf(4_000_000))
  await expect(single.countOf({ valueEncoding: 'json' })).rejects.toMatchObject(GAP)
})
