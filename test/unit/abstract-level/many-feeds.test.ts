// Many change feeds together do a bounded amount of work in each turn of the event loop.
// @module-tag slow
import { LevelState } from 'helios-raft/abstract-level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ChangeReader } from '../../../src/abstract-level/client/change-reader.js'
import { RangeIndex } from '../../../src/abstract-level/client/range-index.js'
import { Driver, lower, turn } from '../../support/level-driver.js'

// Without a node, a database would wait for a microtask instead of a turn.
vi.mock('../../../src/base/timers.js', async (original) => ({
  ...(await original<typeof import('../../../src/base/timers.js')>()),
  microtask: (callback: () => void) => void setImmediate(callback),
}))

/** Resolves with the most calls that `spy` gets in one turn, until `work` has settled. */
async function mostCallsPerTurn(spy: { mock: { calls: unknown[] } }, work: Promise<unknown>): Promise<number> {
  let most = 0
  let isDone = false
  const done = work.finally(() => (isDone = true))
  while (!isDone) {
    const before = spy.mock.calls.length
    await turn()
    most = Math.max(most, spy.mock.calls.length - before)
  }
  await done
  return most
}

async function watchedDatabase(state?: LevelState) {
  onTestFinished(() => void vi.restoreAllMocks())
  const driver = await Driver.open(state)
  await driver.tick()
  const db = driver.level()
  await db.open()
  const snapshot = db.snapshot()
  const after = await snapshot.cursor()
  await snapshot.close()
  return { driver, db, after }
}

describe('many change feeds', () => {
  it('feeds on one large value decode it in separate event loop turns', async () => {
    lower('feedTurnBytes', 1_000)
    const { db } = await watchedDatabase()
    const decode = vi.fn((text: string) => text.length)
    const valueEncoding = { name: 'length', format: 'utf8', encode: String, decode } as const
    const changes = Promise.all(Array.from({ length: 20 }, () => db.changes<string, number>({ valueEncoding }).next()))
    await turn()
    expect(await mostCallsPerTurn(decode, Promise.all([db.put('a', 'x'.repeat(1_000)), changes]))).toBeLessThan(3)
    for (const { value } of await changes) expect(value?.operations).toEqual([{ type: 'put', key: 'a', value: 1_000 }])
  })

  it('a feed that resumes from the history unpacks only a few changes ahead of its consumer', async () => {
    const { db, after } = await watchedDatabase(new LevelState({ feedBytes: 0 }))
    const batch = Array.from({ length: 200 }, (_, at) => ({ type: 'put', key: `${at}`, value: '' }) as const)
    for (let left = 30; left > 0; left--) await db.batch(batch)
    const unpacked = vi.spyOn(ChangeReader.prototype, 'slicesOf')
    const feed = db.changes({ after })
    const indexes = new Set([(await feed.next()).value?.index])
    expect(unpacked.mock.calls.length).toBeLessThan(7)
    for (let left = 29; left > 0; left--) indexes.add((await feed.next()).value?.index)
    expect(indexes.size).toBe(30)
  })

  // Feature pair: feeds, burst
  it('feeds that resume together read the changes in memory in separate event loop turns', async () => {
    lower('feedTurnBytes', 1_000)
    const { db, after } = await watchedDatabase()
    for (const key of ['a', 'b', 'c']) await db.put(key, 'x'.repeat(1_000))
    const next = vi.spyOn(ChangeReader.prototype, 'next')
    const changes = Promise.all(Array.from({ length: 20 }, () => db.changes({ after, key: 'c' }).next()))
    expect(await mostCallsPerTurn(next, changes)).toBeLessThan(4)
    for (const { value } of await changes) expect(value?.operations).toMatchObject([{ key: 'c' }])
  })

  it('feeds that resume together read the history on disk one at a time', async () => {
    const { driver, db, after } = await watchedDatabase(new LevelState({ feedBytes: 0 }))
    for (const key of ['a', 'b', 'c']) await db.put(key, '')
    await driver.commit()
    const changes = Promise.all(Array.from({ length: 20 }, () => db.changes({ after, key: 'c' }).next()))
    const openViews = new Set<number>()
    for (
      let isDone = false;
      !isDone;
      isDone = await Promise.race([changes.then(() => true), turn().then(() => false)])
    ) {
      openViews.add(driver.state.stats().openViews)
    }
    expect(Math.max(...openViews)).toBe(1)
  })

  // Feature pair: feeds, burst
  it('a batch that many feeds wait for is passed to them over several event loop turns', async () => {
    const { db } = await watchedDatabase()
    const changes = Promise.all(Array.from({ length: 128 }, () => db.changes().next()))
    await turn()
    const matching = vi.spyOn(RangeIndex.prototype, 'matching')
    const batch = db.batch(Array.from({ length: 300 }, (_, at) => ({ type: 'del', key: String(at) })))
    expect(await mostCallsPerTurn(matching, Promise.all([batch, changes]))).toBeLessThan(300)
    for (const { value } of await changes) expect(value?.operations).toHaveLength(300)
  })
})
