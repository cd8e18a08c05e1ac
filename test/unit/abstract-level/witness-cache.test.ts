// Tests that remembered witnesses save reads, are never outdated, and reveal damage as the stored ones do.
import { Level } from 'level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ALL_KEYS, contains, type Range } from '../../../src/abstract-level/keys.js'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { addRecords, checksumIn, seal, VALUES, type Witness } from '../../../src/abstract-level/state/records.js'
import {
  MAX_CACHED_BYTES,
  MAX_CACHED_PAGE_ENTRIES,
  WitnessCache,
} from '../../../src/abstract-level/state/witness-cache.js'
import { Driver, gate } from '../../support/level-driver.js'

const witnessFor = (key: string): Witness => ({ key, checksum: 1, sizeBytes: 4 })
const done = async (): Promise<void> => {}

function cacheWith(...keys: string[]): WitnessCache {
  const cache = new WitnessCache()
  cache.add(ALL_KEYS, keys.map(witnessFor), cache.epoch)
  return cache
}

describe('WitnessCache', () => {
  it.each([1, 2, 3])('random reads and commits (seed %i) get either no witnesses or the current ones', async (seed) => {
    let state = seed
    const random = (below: number) => (state = (state * 48_271) % 2_147_483_647) % below
    const randomKey = () => String(random(60))
    const model = new Map<string, Witness>()
    const cache = new WitnessCache()
    let hits = 0
    for (let step = 0; step < 2_000; step++) {
      if (random(4) === 0) {
        const key = randomKey()
        const sealed = random(4) === 0 ? null : seal(key, new Uint8Array(random(9)).fill(step))
        const operations: Operation[] = []
        addRecords(operations, key, sealed)
        await cache.commit(operations, done)
        if (sealed === null) model.delete(key)
        else model.set(key, { key, checksum: checksumIn(sealed), sizeBytes: sealed.length })
      }
      const [gte, lt] = [randomKey(), randomKey()].sort() as [string, string]
      const [range, count]: [Range, number] = [{ gte, lt, reverse: random(2) === 0 }, 1 + random(20)]
      const keys = [...model.keys()].filter((key) => contains(range, key)).sort()
      const all = (range.reverse ? keys.reverse() : keys).map((key) => model.get(key)!)
      const found = cache.get(range, count)
      if (found === null) cache.add(range, all, cache.epoch)
      else hits += 1
      expect(found ?? cache.get(range, count)).toEqual({ witnesses: all.slice(0, count), isAll: all.length < count })
    }
    expect(hits).toBeGreaterThan(500)
  })

  it('nothing is returned during a commit, and nothing is kept from a read that overlapped one', async () => {
    const [full, empty] = [cacheWith('a'), new WitnessCache()]
    const before = empty.epoch
    const written = gate()
    const commits = [full, empty].map((cache) => cache.commit([], () => written.opened))
    const during = empty.epoch
    expect(full.get(ALL_KEYS, 1)).toBeNull()
    empty.add(ALL_KEYS, [], during)
    written.open()
    await Promise.all(commits)
    for (const epoch of [before, during]) empty.add(ALL_KEYS, [], epoch)
    expect([full.get(ALL_KEYS, 1)?.witnesses, empty.get(ALL_KEYS, 1)]).toEqual([[witnessFor('a')], null])
  })

  it('a failed commit empties the cache', async () => {
    const cache = cacheWith('a')
    await expect(cache.commit([], () => Promise.reject(new Error('full')))).rejects.toThrow('full')
    await cache.commit([], done)
    expect(cache.get(ALL_KEYS, 1)).toBeNull()
  })

  it.each([0, 1])('a page %i above its limit is left out of the cache only if it is above', (extra) => {
    const keys = Array.from({ length: MAX_CACHED_PAGE_ENTRIES + extra }, (_, at) => String(1e4 + at))
    expect(cacheWith(...keys).get(ALL_KEYS, 1) === null).toBe(extra > 0)
  })

  it('a large commit keeps the cache, except for what its operations change', async () => {
    const [kept, changed] = [cacheWith('a'), cacheWith('a')]
    const unrelated = Array(20_000).fill({ type: 'del', key: VALUES })
    await kept.commit(unrelated, done)
    await changed.commit([...unrelated, { type: 'del', key: `${WITNESSES}a` }], done)
    expect([kept, changed].map((cache) => cache.get(ALL_KEYS, 1) === null)).toEqual([false, true])
  })

  it('the cache is emptied when it exceeds its size', () => {
    expect(cacheWith('k'.repeat(MAX_CACHED_BYTES - 1_000)).get(ALL_KEYS, 1)).not.toBeNull()
    expect(cacheWith('k'.repeat(MAX_CACHED_BYTES)).get(ALL_KEYS, 1)).toBeNull()
  })
})

describe('a range that was read before', () => {
  async function openRead() {
    const driver = await Driver.open()
    const db = driver.level('db', { consistency: 'local' })
    const write = (key: string, value: string) => db.put(key, value).then(() => driver.commit())
    for (const key of ['a', 'b']) await write(key, 'old')
    const iterators = vi.spyOn(Level.prototype, 'iterator')
    onTestFinished(() => iterators.mockRestore())
    await db.iterator().all()
    const level = iterators.mock.contexts[0] as Level<string, Buffer>
    iterators.mockClear()
    return { db, write, level, iterators }
  }

  it('a range that was read before takes one LevelDB iterator, also after a key was overwritten', async () => {
    const { db, write, iterators } = await openRead()
    await write('b', 'new')
    expect(await db.values().all()).toEqual(['old', 'new'])
    expect(iterators).toHaveBeenCalledTimes(1)
  })

  it('an iterator from before a commit returns the old value of a range that was read before', async () => {
    const { db, write } = await openRead()
    const iterator = db.values()
    await write('b', 'new')
    expect([await iterator.all(), await db.values().all()]).toEqual([
      ['old', 'old'],
      ['old', 'new'],
    ])
  })

  const record = (key: string, value: Buffer): Operation => ({ type: 'put', key: `${VALUES}db\0${key}`, value })
  it.each<[string, Operation]>([
    ['is hidden', { type: 'del', key: `${VALUES}db\0a` }],
    ['has its older version', record('b', seal('db\0b', Buffer.from('old')))],
    ['is damaged', record('b', seal('db\0b', Buffer.from('new')).fill(0, 6))],
    ['is back from deletion', record('c', seal('db\0c', Buffer.from('old')))],
  ])('a range that was read before fails if a value %s', async (_, damage) => {
    const { db, write, level } = await openRead()
    await write('b', 'new')
    await level.batch([damage])
    await expect(db.iterator().all()).rejects.toMatchObject({ code: 'LEVEL_CORRUPTION' })
  })
})
