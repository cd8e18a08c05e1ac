// Keys with `ttlMs`.
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { View } from '../../../src/abstract-level/state/view.js'
import { Driver, smallDriver, turn } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

class Lister extends LevelState<'list', unknown> {
  protected override async execute(_: 'list', transaction: LevelTransaction) {
    const db = transaction.database('db')
    return [db.get('a'), await db.entries()]
  }
}

describe('keys that expire', () => {
  it('expired keys vanish together for reads and commands, before they are deleted step by step', async () => {
    const driver = await smallDriver(new Lister())
    const db = driver.level()
    const keys = [...'abcdefgh']
    await db.put('kept', '1')
    await db.batch(
      keys.map((key) => ({ type: 'put', key, value: '1' })),
      { ttlMs: 1_000 },
    )
    driver.now += 999
    await driver.drain()
    expect(await db.keys().all()).toEqual([...keys, 'kept'])
    driver.now += 1
    expect(await driver.apply('list')).toEqual([undefined, [['kept', '1']]])
    expect([await db.keys().all(), await db.has('h'), await db.get('h')]).toEqual([['kept'], false, undefined])
    const feed = db.changes()
    await db.put('kept', '2')
    await driver.drain()
    const deleted: string[] = []
    for await (const { operations } of feed) {
      if (deleted.push(...operations.flatMap(({ type, key }) => (type === 'del' ? key : []))) === keys.length) break
    }
    expect(deleted).toEqual(keys)
    expect((await driver.systemKeys()).filter((table) => table !== 'h')).toEqual([])
  })

  it('put replaces the expiry of a key, update keeps the expiry unless given ttlMs, and a ttlMs of Infinity removes it', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    for (const key of ['put', 'renewed', 'updated', 'updated again', 'updated forever']) {
      await db.put(key, '1', { ttlMs: 1_000 })
    }
    driver.now += 500
    await db.put('put', '2')
    await db.put('renewed', '1', { ttlMs: 1_000 })
    await db.update('updated', () => '2')
    await db.update('updated again', () => '2', { ttlMs: 1_000 })
    await db.update('updated forever', () => '2', { ttlMs: Number.POSITIVE_INFINITY })
    driver.now += 500
    await driver.drain()
    expect(await db.keys().all()).toEqual(['put', 'renewed', 'updated again', 'updated forever'])
    driver.now += 500
    await driver.drain()
    expect([await db.keys().all(), await driver.systemKeys()]).toEqual([['put', 'updated forever'], []])
  })

  it('an update does not undo a renewal of the expiry that came between its read and its write', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.put('session', '1', { ttlMs: 1_000 })
    let calls = 0
    await db.update('session', async () => {
      if (++calls === 1) await driver.level().put('session', '1', { ttlMs: 5_000 })
      return '2'
    })
    driver.now += 1_000
    await driver.drain()
    expect([calls, await db.get('session')]).toEqual([2, '2'])
  })

  it('an expiry survives a restart and a Raft snapshot, and the ttlMs of a large write counts from its commit', {
    tags: 'slow',
  }, async () => {
    const driver = await smallDriver()
    driver.beforeProposal = () => (driver.now += 100)
    await driver.level().put('big', 'x'.repeat(5_000), { ttlMs: 300 })
    await driver.commit()
    await driver.reopen()
    const copy = await Driver.open()
    await copy.restoreFrom(driver)
    for (const each of [copy, driver]) {
      each.now = driver.now + 299
      await each.drain()
      expect(await each.level().has('big')).toBe(true)
      each.now += 1
      await each.drain()
      expect([await each.level().has('big'), await each.systemKeys()]).toEqual([false, []])
    }
    expect(copy.state.digest().split('@')[0]).toBe(driver.state.digest().split('@')[0])
  })

  it('a linearizable read after an outage waits for a tick, and so returns no expired key', async () => {
    const driver = await smallDriver()
    driver.now = Date.now() - 60_000
    await driver.level().put('session', '1', { ttlMs: 1_000 })
    driver.now += 60_000
    expect(await driver.level().get('session')).toBeUndefined()
  })

  it("a key that a hook adds doesn't inherit the expiry of the write, and a chained batch takes ttlMs only per put", async () => {
    const driver = await smallDriver()
    const db = driver.level()
    const sublevel = db.sublevel('sub')
    for (const level of [db, sublevel]) {
      level.hooks.prewrite.add(
        ({ key }: any, batch: any) => key === 'a' && batch.add({ type: 'put', key: 'count', value: '1' }),
      )
    }
    await db.put('a', '1', { ttlMs: 1 })
    await sublevel.put('a', '1', { ttlMs: 1 })
    for (const level of [db, sublevel]) {
      await level
        .batch()
        .put('b', '1', { ttlMs: 1 } as object)
        .write()
      expect((await errorOf(level.batch().put('c', '1').write({ ttlMs: 1 }))).message).toMatch(/pass it to each put/)
    }
    driver.now += 1
    await driver.drain()
    expect(await db.keys().all()).toEqual(['!sub!count', 'count'])
  })

  it('a transaction does not see an expired key through the view that it shares with an earlier one', async () => {
    const driver = await smallDriver(new Lister())
    const db = driver.level()
    await db.put('a', '1', { ttlMs: 1 })
    const earlier = db.snapshot({ track: true })
    expect(await db.get('a', { snapshot: earlier })).toBe('1')
    driver.now += 1
    await driver.apply('list')
    expect(await db.get('a', { snapshot: db.snapshot({ track: true }) })).toBeUndefined()
  })

  // Feature pair: expiry, burst
  it.each(['keys', 'clear'])(
    '%s with a limit of 1 passes 1,000 expired keys in a few pages',
    { tags: 'slow' },
    async (call) => {
      const driver = await Driver.open()
      await driver.tick()
      const db = driver.level()
      await db.batch(Array.from({ length: 1_000 }, (_, at) => ({ type: 'put', key: `${at}`, value: '', ttlMs: 1 })))
      driver.now += 1
      for (const key of ['a', 'b']) await db.put(key, '')
      const pages = vi.spyOn(View.prototype, 'page')
      onTestFinished(() => pages.mockRestore())
      if (call === 'clear') await db.clear({ limit: 1 })
      expect(await db.keys({ limit: 1 }).all()).toEqual([call === 'clear' ? 'b' : 'a'])
      expect(pages.mock.calls.length).toBeLessThan(50)
    },
  )

  it('a database without expiring keys stores nothing extra', async () => {
    const driver = await smallDriver()
    await driver.level('sessions').put('a', '1', { ttlMs: 1_000 })
    const before = await driver.systemKeys()
    await driver.level().put('a', '1')
    expect([before, await driver.systemKeys()]).toEqual([['e', 't'], before])
  })

  it.each([0, -1, Number.NaN, '5', 1e15])('ttlMs of %s is refused', async (ttlMs) => {
    const db = (await smallDriver()).level()
    expect(await errorOf(db.put('a', '1', { ttlMs } as never))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  })

  it("reads that wait for overdue keys to expire share one proposal, which has their database's timeoutMs", async () => {
    const driver = await Driver.open()
    driver.now = 1_000
    await driver.tick()
    const db = driver.level('db', { timeoutMs: 123_000 })
    await db.put('a', '', { ttlMs: 1 })
    driver.now = 4e12
    const timeouts: unknown[] = []
    driver.beforeProposal = (options) => (timeouts.push(options?.timeoutMs), turn())
    const first = db.get('a')
    await Promise.resolve()
    expect([await Promise.all([first, db.get('a')]), timeouts]).toEqual([[undefined, undefined], [123_000]])
  })

  it.each([1, 9])(
    'a steady writer of %i expiring keys at a time deletes expired keys as fast as it adds keys',
    { tags: 'slow' },
    async (size) => {
      const driver = await smallDriver()
      const db = driver.level()
      for (let round = 0; round < 20; round += 1, driver.now += 10) {
        await db.batch(
          Array.from({ length: size }, (_, at) => ({ type: 'put', key: `${round}/${at}`, value: '', ttlMs: 1 })),
        )
      }
      const storedCount = (await driver.systemKeys()).filter((table) => table === 'e').length
      expect(storedCount).toBeLessThanOrEqual(3 * size + 3)
    },
  )

  // Feature pair: expiry, burst
  it('a write of one expiring key does not wait for a backlog of expired keys to be deleted', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.batch([...'abcdefghi'].map((key) => ({ type: 'put', key, value: '', ttlMs: 1 })))
    driver.now += 10
    await driver.tick()
    const { proposals } = driver
    await db.put('lease', '', { ttlMs: 1_000 })
    expect(driver.proposals).toBe(proposals + 1)
  })

  it.each([false, true])('a range (reverse: %s) reads the chunks of many expiring values together', async (reverse) => {
    const driver = await Driver.open()
    await driver.tick()
    const db = driver.level()
    // The chunks of keys that are prefixes of each other are in another order than the keys.
    const keys = ['a', 'a ', 'a0', ...'bcdefghijklmnopqrstuvwxyz']
    const entries = keys.map((key) => [key, key.padEnd(17_000, key)] as const)
    for (const [key, value] of entries) await db.put(key, value, { ttlMs: 1_000 })
    await driver.commit()
    const pages = vi.spyOn(View.prototype, 'page')
    onTestFinished(() => pages.mockRestore())
    expect(await db.iterator({ reverse }).all()).toEqual(reverse ? entries.toReversed() : entries)
    expect(pages.mock.calls.length).toBeLessThan(keys.length / 2)
  })
})
