// Change feeds on a LevelState in format 2: ranges, the history on disk, progress, and a process that is cut off.
// @module-tag slow
import { Readable } from 'node:stream'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { RaftError } from 'helios-raft'
import { type LevelChange, LevelState } from 'helios-raft/abstract-level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ChangeReader } from '../../../src/abstract-level/client/change-reader.js'
import { captureTimers } from '../../support/capture-timers.js'
import { Driver, gate, smallDriver, turn } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

type Feed = AsyncGenerator<LevelChange<string, string>, void>

const next = async (feed: Feed) => (await feed.next()).value as LevelChange<string, string>

async function keysOf(feed: Feed, count: number): Promise<string[]> {
  const keys: string[] = []
  for await (const { operations } of feed) if (keys.push(...operations.map(({ key }) => key)) >= count) break
  return keys
}

async function cursorOf(driver: Driver, retentionBytes?: number): Promise<string> {
  const db = driver.level('db', { retentionBytes })
  await db.open()
  return db.snapshot().cursor()
}

vi.mock('../../../src/node/platform/system-clock.js', async (original) => {
  const actual = await original<typeof import('../../../src/node/platform/system-clock.js')>()
  return { ...actual, systemClock: { ...actual.systemClock } }
})

describe('feeds with a history', () => {
  it('a feed reports only its key or range, also within a sublevel', async () => {
    const db = (await smallDriver()).level()
    const sublevel = db.sublevel('sub')
    const feeds = [
      keysOf(db.changes({ key: 'b' }), 2),
      keysOf(db.changes({ gt: 'b', lte: 'c' }), 2),
      keysOf(db.changes({ sublevel, gte: 'b', lt: 'c' }), 3),
    ]
    await turn()
    for (const key of ['a', 'b', 'bb', 'c', 'cc', 'b']) await Promise.all([db.put(key, ''), sublevel.put(key, '')])
    expect(await Promise.all(feeds)).toEqual([
      ['b', 'b'],
      ['bb', 'c'],
      ['b', 'bb', 'b'],
    ])
    expect(() => db.changes({ key: 'a', lt: 'b' })).toThrow(/both a key and a range/)
  })

  it('a cursor resumes after a restart, and on a member that installed a Raft snapshot, whatever other databases write', async () => {
    const driver = await smallDriver()
    await driver.level('other').put('before', '')
    const first = await cursorOf(driver)
    await driver.level().put('a', '')
    await driver.level('other').put('between', '')
    const second = await cursorOf(driver)
    await driver.level('other').put('after', '')
    await driver.level().put('b', '')
    await driver.commit()
    await driver.reopen()
    const copy = await Driver.open()
    const waiting = keysOf(copy.level().changes({ after: '0-0' }), 1).catch((error) => error.code)
    await copy.restoreFrom(driver)
    for (const each of [driver, copy]) {
      expect(await keysOf(each.level().changes({ after: first }), 2)).toEqual(['a', 'b'])
      expect(await keysOf(each.level().changes({ after: second }), 1)).toEqual(['b'])
    }
    expect(await waiting).toBe('LEVEL_FEED_GAP')
  })

  it("the first cursors of a database survive a restart, although writes came before its history's start", async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.open()
    const snapshot = db.snapshot()
    await db.put('a', '')
    await driver.level('other').put('between', '')
    const after = await snapshot.cursor()
    await db.put('b', '')
    await driver.commit()
    await driver.reopen()
    const { cursor } = await next(db.changes({ after }))
    expect([await keysOf(db.changes({ after }), 2), await keysOf(db.changes({ after: cursor }), 1)]).toEqual([
      ['a', 'b'],
      ['b'],
    ])
  })

  it.each(['before', 'after'])(
    'a feed opened %s a Raft snapshot that lacks the start of the history catches up instead of reporting a gap',
    async (when) => {
      const leader = await smallDriver()
      const follower = await Driver.open()
      const db = leader.level()
      await db.open()
      const snapshot = db.snapshot()
      await turn()
      await leader.level().put('a', '')
      const early = []
      for await (const chunk of leader.state.snapshot()) early.push(chunk)
      const after = await snapshot.cursor()
      const open = () => keysOf(follower.level().changes({ after }), 1)
      const waiting = when === 'before' ? open() : undefined
      await turn()
      follower.beforeBarrier = () => ((follower.beforeBarrier = () => undefined), follower.restoreFrom(leader))
      await follower.state.restore(Readable.from(early))
      expect(await (waiting ?? open())).toEqual(['a'])
    },
  )

  it('a waiting feed continues through a Raft snapshot that its node installs', async () => {
    const leader = await smallDriver()
    const follower = await Driver.open()
    await cursorOf(leader)
    await follower.restoreFrom(leader)
    const keys = keysOf(follower.level().changes(), 2)
    await turn()
    for (const key of ['a', 'b']) await leader.level().put(key, '')
    await follower.restoreFrom(leader)
    expect(await keys).toEqual(['a', 'b'])
  })

  it('a cursor from a history that a restored backup has lost causes a gap', async () => {
    const lost = await smallDriver()
    const restored = await smallDriver()
    for (const driver of [lost, restored]) await cursorOf(driver)
    await lost.level('other').put('lost', '')
    const between = await cursorOf(lost)
    await lost.level().put('lost', '')
    for (const key of ['new', 'newer', 'newest']) await restored.level().put(key, '')
    await restored.commit()
    await restored.reopen()
    for (const after of [between, await cursorOf(lost)]) {
      expect(await errorOf(restored.level().changes({ after }).next())).toMatchObject({ code: 'LEVEL_FEED_GAP' })
    }
  })

  // Feature pair: feeds, full budget
  it('a history keeps at least retentionBytes, shrinks when that is lowered, and is deleted at 0', async () => {
    const driver = await smallDriver(new LevelState({ feedBytes: 0 }))
    const cursors = [await cursorOf(driver, 2_000)]
    for (let at = 0; at < 30; at += 1) {
      await driver.level().put(`key/${at}`, 'x'.repeat(100))
      cursors.push(await cursorOf(driver))
    }
    const resumes = (at: number) =>
      next(driver.level().changes({ after: cursors[at] })).then(
        () => true,
        () => false,
      )
    // Each change counts as about 210 bytes.
    expect([await resumes(19), await resumes(20), (await driver.systemKeys()).length]).toEqual([false, true, 10])
    await cursorOf(driver, 100)
    await driver.drain()
    expect(await driver.systemKeys()).toEqual(['h'])
    await cursorOf(driver, 0)
    expect(await driver.systemKeys()).toEqual([])
  })

  it('a large write is one change, for live and resumed feeds, and is evicted with its parts', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    const after = await cursorOf(driver)
    const live = [next(db.changes()), next(db.changes({ key: 'big' }))]
    const big = { type: 'put', key: 'big', value: 'xyz'.repeat(2_000) } as const
    await db.batch([{ type: 'put', key: 'twice', value: '1' }, big, { type: 'del', key: 'twice' }])
    await db.put('big', 'replaced')
    await driver.drain()
    const all = [{ type: 'del', key: 'twice' }, big]
    const changes = await Promise.all([...live, next(db.changes({ after }))])
    expect(changes.map(({ operations }) => operations)).toEqual([all, [big], all])
    await cursorOf(driver, 0)
    expect(await driver.systemKeys()).toEqual([])
  })

  it('a large write that began before the history is sent again, so that feeds get it', async () => {
    const driver = await smallDriver()
    let change: Promise<LevelChange<string, string>> | undefined
    driver.beforeProposal = async () => {
      if (driver.proposals !== 3) return
      change = next(driver.level().changes({ after: await cursorOf(driver) }))
    }
    await driver.level().put('big', 'x'.repeat(5_000))
    expect((await change!).operations).toEqual([{ type: 'put', key: 'big', value: 'x'.repeat(5_000) }])
  })

  it('a feed yields the changes before a large write that no history has, and then a gap that names the remedy', async () => {
    const driver = await smallDriver()
    const db = driver.level('db', { retentionBytes: 0 })
    const feed = db.changes()
    await db.put('small', '')
    await db.put('big', 'x'.repeat(5_000))
    expect((await next(feed)).operations).toMatchObject([{ key: 'small' }])
    expect(await errorOf(feed.next())).toMatchObject({
      code: 'LEVEL_FEED_GAP',
      message: expect.stringMatching(/large write.*retentionBytes/),
    })
  })

  it('an idle feed does not keep its last change in memory', async () => {
    const db = (await smallDriver()).level()
    const feed = db.changes()
    const taken = next(feed).then(({ operations }) => new WeakRef(operations))
    await db.put('a', '')
    const operations = await taken
    void feed.next()
    await turn()
    setFlagsFromString('--expose-gc')
    runInNewContext('gc')()
    expect(operations.deref()).toBeUndefined()
    await feed.return()
  })

  it('a feed whose consumer stalls loses no change', async () => {
    const driver = await smallDriver(new LevelState({ feedBytes: 1_000 }))
    driver.commandBytes = 2 ** 20
    const db = driver.level()
    const feed = db.changes()
    const first = next(feed)
    const keys = Array.from({ length: 12 }, (_, at) => `key/${at}`)
    for (const key of keys) await db.put(key, 'x'.repeat(200_000))
    await first
    expect(await keysOf(feed, 11)).toEqual(keys.slice(1))
  })

  it('an idle feed with progress yields a cursor that outlives the history of its last change', async () => {
    const driver = await smallDriver(new LevelState({ feedBytes: 0 }))
    const fire = captureTimers()
    const db = driver.level()
    const start = await cursorOf(driver, 500)
    const progress = next(db.changes({ key: 'watched', progress: true }))
    await turn()
    for (let at = 0; at < 20; at += 1) await db.put('other', '')
    await fire()
    const { cursor, operations } = await progress
    for (const key of ['other', 'watched']) await db.put(key, '')
    expect([operations, await keysOf(db.changes({ key: 'watched', after: cursor }), 1)]).toEqual([[], ['watched']])
    expect(await errorOf(db.changes({ after: start }).next())).toMatchObject({ code: 'LEVEL_FEED_GAP' })
  })

  it('a feed with progress yields a cursor although a later change is still being read', async () => {
    const driver = await smallDriver()
    const fire = captureTimers()
    const db = driver.level()
    await cursorOf(driver)
    const feed = db.changes({ key: 'watched', progress: true })
    const progress = next(feed)
    await turn()
    await db.put('other', '')
    await turn()
    const { index } = driver
    const reading = gate()
    const read = ChangeReader.prototype.next
    const spy = vi.spyOn(ChangeReader.prototype, 'next').mockImplementationOnce(async function (this: ChangeReader) {
      await reading.opened
      return read.call(this)
    })
    onTestFinished(() => spy.mockRestore())
    await db.put('watched', '')
    await fire()
    await turn()
    reading.open()
    const { cursor, ...rest } = await progress
    expect(rest).toEqual({ index, operations: [] })
    for (const each of [feed, db.changes({ after: cursor })]) expect(await keysOf(each, 1)).toEqual(['watched'])
  })

  it('a waiting feed fails once its process cannot reach a majority', async () => {
    const driver = await smallDriver()
    const fire = captureTimers()
    const failure = errorOf(driver.level('db', { consistency: 'local' }).changes().next())
    await fire()
    await turn()
    driver.beforeBarrier = () => Promise.reject(new RaftError('RAFT_TIMEOUT', 'no leader'))
    await fire()
    expect(await failure).toMatchObject({ code: 'LEVEL_CONNECTION_LOST', retryable: true })
  })
})
