// The pages of GET /kv come from cached sorted keys. They must be as current as a scan, and much cheaper.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { type KeyRange, OrderedKeys } from '../../src/http/ordered-keys.js'
import { Database } from '../../src/state-machine/database.js'
import type { KeyPart } from '../../src/state-machine/key-table.js'
import { type KvEntry, NEVER } from '../../src/state-machine/stored-value.js'
import { httpAppOf, SingleNode } from './single-node.js'

const noPause = async (): Promise<void> => {}
const entryOf = (index: number, expireAt = NEVER): KvEntry => ({ value: 'v', expireAt, index })
const arbKey = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\u00ff'), maxLength: 3 })
const arbRange = fc.record({
  prefix: arbKey.map((key) => key.slice(2)),
  after: fc.option(arbKey),
  limit: fc.integer({ min: 1, max: 6 }),
})

/** The keys of a page and the one that follows them, with their modification indexes. */
function pageByScan(entries: Iterable<readonly [string, KvEntry]>, { prefix, after, limit }: KeyRange) {
  return [...entries]
    .filter(([key]) => key.startsWith(prefix) && (after === null || key > after))
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .slice(0, limit + 1)
    .map(([key, { index }]) => [key, index])
}

async function pageFrom(orderedKeys: OrderedKeys, parts: readonly KeyPart[], range: KeyRange, now: number) {
  const found = await orderedKeys.first({ parts, now }, range, noPause)
  return found.slice(0, range.limit + 1).map(([key, { index }]) => [key, index])
}

it('OrderedKeys finds the unexpired keys of any range, whichever ranges it searched before', async () => {
  const arbKeys = fc.uniqueArray(arbKey, { maxLength: 60, size: 'max' })
  await fc.assert(
    fc.property(arbKeys, fc.array(arbRange, { minLength: 5 }), async (keys, ranges) => {
      const entries = keys.map((key, at) => [key, entryOf(at, at % 5 === 0 ? 10 : NEVER)] as const)
      const parts = [0, 1, 2].map((part) => new Map(entries.filter((_, at) => at % 3 === part)))
      const unexpired = entries.filter(([, { expireAt }]) => expireAt === NEVER)
      const orderedKeys = new OrderedKeys()
      for (const range of ranges) {
        expect(await pageFrom(orderedKeys, parts, range, 10)).toEqual(pageByScan(unexpired, range))
      }
    }),
  )
})

it('a page shows every earlier write and deletion, also in maps whose sorted keys were cached', async () => {
  const database = new Database(0)
  const model = new Map<string, KvEntry>()
  const orderedKeys = new OrderedKeys()
  const put = (key: string, index: number): void => {
    database.put(key, entryOf(index))
    model.set(key, entryOf(index))
  }
  // Enough keys that a new one nearly always joins an existing map.
  for (let at = 0; at < 20_000; at++) put(`k${at}`, 1)
  const range = { prefix: 'k1999', after: null, limit: 100 }
  for (let round = 0; round < 5; round++) {
    // The second search of a map sorts it, and the third uses the cache.
    for (let search = 0; search < 3; search++) {
      expect(await pageFrom(orderedKeys, database.capture(), range, 0)).toEqual(pageByScan(model, range))
    }
    put(`k1999:${round}`, 2)
    put('k19999', 3 + round)
    database.delete(`k1999${round}`)
    model.delete(`k1999${round}`)
  }
})

it('listing all keys with GET /kv reads each key a few times, not once per page', async () => {
  const keyCount = 20_000
  const node = new SingleNode()
  const app = httpAppOf(node)
  const database = node.machine.state.database(0)
  for (let at = 0; at < keyCount; at++) database.put(`user:${at}`, entryOf(1))
  let readCount = 0
  const counted = (part: KeyPart): KeyPart =>
    new Proxy(part, {
      get(target, name) {
        if (name === 'size') return target.size
        // Every method but `get` iterates over the map.
        readCount += name === 'get' ? 1 : target.size
        return Reflect.get(target, name).bind(target)
      },
    })
  vi.spyOn(database, 'capture').mockReturnValue(database.capture().map(counted))

  const listed = new Set<string>()
  for (let path: string | null = '/kv'; path !== null;) {
    const response = await app.request(`http://127.0.0.1:8080${path}`)
    const page = (await response.json()) as { keys: { key: string }[]; next: string | null }
    for (const { key } of page.keys) listed.add(key)
    path = page.next
  }
  expect(listed.size).toBe(keyCount)
  expect(readCount).toBeGreaterThan(keyCount)
  // A scan for each of the 200 pages would read each key 200 times.
  expect(readCount).toBeLessThan(15 * keyCount)
})
