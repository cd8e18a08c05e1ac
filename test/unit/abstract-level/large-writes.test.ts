// Writes that don't fit in one log entry: their atomicity, and that nothing of them is left behind.
import { RaftError } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LEVEL_LIMITS } from '../../../src/abstract-level/limits.js'
import { CHUNKS } from '../../../src/abstract-level/state/system-keys.js'
import { View } from '../../../src/abstract-level/state/view.js'
import { tickCommand } from '../../../src/abstract-level/write-command.js'
import { Driver, lower, smallDriver } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

const text = (length: number, seed = 0) => Array.from({ length }, (_, at) => (at * 7 + seed) % 10).join('')
const rows = (count: number, value = text(100)) =>
  Array.from({ length: count }, (_, at) => ({ type: 'put' as const, key: `row/${String(at).padStart(2, '0')}`, value }))

describe('large writes', () => {
  it('a large batch becomes visible all at once, also across restarts and Raft snapshots at every step', {
    tags: 'slow',
  }, async () => {
    const driver = await smallDriver()
    const counts = new Set<number>()
    const look = async () => {
      await driver.commit()
      await driver.reopen()
      const copy = await Driver.open()
      await copy.restoreFrom(driver)
      for (const each of [driver, copy]) counts.add((await each.level().keys().all()).length)
    }
    driver.beforeProposal = look
    await driver.level().batch(rows(14))
    expect([...counts]).toEqual([0])
    counts.clear()
    do await look()
    while (await driver.tick())
    expect([...counts]).toEqual([14])
    expect(await driver.systemKeys()).toEqual([])
  })

  it('writes that follow a large batch overwrite its values, whether or not the batch has been merged', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.put('old', '1')
    await db.batch([...rows(12), { type: 'del', key: 'old' }])
    await db.batch([
      { type: 'put', key: 'row/11', value: 'later' },
      { type: 'del', key: 'row/10' },
    ])
    const read = () => db.getMany(['old', 'row/09', 'row/10', 'row/11'])
    const expected = [undefined, text(100), undefined, 'later']
    expect([await read(), driver.state.stats().uploads]).toEqual([expected, 1])
    await driver.drain()
    expect([await read(), driver.state.stats().uploads]).toEqual([expected, 0])
  })

  it('a clear that began before a large batch was merged keeps the expiring keys that are written later', {
    tags: 'slow',
  }, async () => {
    const driver = await smallDriver()
    lower('pageEntries', 2)
    const db = driver.level()
    await db.batch(rows(12))
    driver.beforeProposal = async () => {
      driver.beforeProposal = () => driver.commit()
      await driver.level().put('written later', '1', { ttlMs: 1_000 })
    }
    await driver.commit()
    await db.clear()
    expect(await db.keys().all()).toEqual(['written later'])
  })

  it('a large value is read back whole by every kind of read, and replacing it frees its chunks', async () => {
    const driver = await smallDriver()
    const db = driver.level('db', { consistency: 'local' })
    const value = text(5_000)
    await db.batch([
      { type: 'put', key: 'big', value: text(9_000, 1) },
      { type: 'put', key: 'big', value },
    ])
    await driver.drain()
    await driver.commit()
    const [[, reversed]] = (await db.iterator({ reverse: true }).all()) as [[string, string]]
    const found = [await db.get('big'), db.getSync('big'), reversed, driver.state.database('db').get('big')]
    expect(found).toEqual(Array(4).fill(value))
    await db.put('big', 'small')
    expect([await db.get('big'), await driver.systemKeys()]).toEqual(['small', []])
  })

  it('a large batch with a failed condition writes nothing, and update works on a large value', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.put('big', text(3_000))
    const snapshot = db.snapshot({ track: true })
    await db.get('big', { snapshot })
    expect(await db.update('big', (value) => `${value}!`)).toBe(`${text(3_000)}!`)
    expect(await errorOf(db.batch(rows(20), { ifUnchanged: snapshot }))).toMatchObject({ code: 'LEVEL_CONFLICT' })
    await db.del('big')
    await driver.drain()
    expect([await db.keys().all(), await driver.systemKeys()]).toEqual([[], []])
  })

  it('the parts of a large write whose writer stalls are deleted after the idle time, and the write counts as rejected', async () => {
    const driver = await smallDriver()
    driver.beforeProposal = () => {
      if (driver.proposals > 4) throw new RaftError('RAFT_TIMEOUT', 'no answer', { outcome: 'unknown' })
    }
    const error = await errorOf(driver.level().batch([...rows(3), { type: 'put', key: 'big', value: text(5_000) }]))
    expect(error).toMatchObject({ code: 'LEVEL_CONNECTION_LOST', outcome: 'rejected', retryable: true })
    driver.now += LEVEL_LIMITS.uploadIdleMs - 1
    await driver.drain()
    expect(await driver.systemKeys()).not.toEqual([])
    driver.now += 1
    await driver.drain()
    expect([await driver.systemKeys(), await driver.level().keys().all()]).toEqual([[], []])
  })

  it('a large write is sent again if its writer paused for longer than the idle time', async () => {
    const driver = await smallDriver()
    driver.beforeProposal = async () => {
      if (driver.proposals !== 3) return
      driver.now += LEVEL_LIMITS.uploadIdleMs
      await driver.tick()
    }
    await driver.level().batch(rows(20))
    await driver.drain()
    expect([(await driver.level().keys().all()).length, await driver.systemKeys()]).toEqual([20, []])
  })

  // Feature pair: large writes, full budget
  it('a large write that runs out of space is aborted immediately, and later writes succeed', async () => {
    const driver = await smallDriver()
    driver.beforeProposal = () => {
      if (driver.proposals === 3) throw new RaftError('RAFT_NO_SPACE', 'full')
    }
    const db = driver.level()
    const [error] = await Promise.all([errorOf(db.batch(rows(20))), db.del('other')])
    await driver.drain()
    expect([error.code, await driver.systemKeys()]).toEqual(['LEVEL_NO_SPACE', []])
  })

  it('only a tick that counts as adding data merges the values of a large write, and other ticks still expire keys', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    await db.put('expiring', '', { ttlMs: 1 })
    await db.batch(rows(12))
    driver.now += 1
    while (await driver.tick(false));
    expect([await driver.systemKeys(), (await db.keys().all()).length]).toEqual([Array(12).fill('s'), 12])
    expect([true, false].map((merges) => driver.state.addsData(tickCommand(merges)))).toEqual([true, false])
  })

  it('a write above the size limit, or with a key that fills a part of an upload, is refused without affecting other writes', async () => {
    const driver = await smallDriver()
    lower('writeBytes', 10_000)
    const db = driver.level()
    const tooLarge = [db.put('big', text(10_000)), db.put(text(2_000), 'value')].map(errorOf)
    await db.put('small', '1')
    expect((await Promise.all(tooLarge)).map(({ message }) => message)).toEqual([
      expect.stringMatching(/the limit is 10000: split/),
      expect.stringMatching(/a key of a large write takes 2003 bytes/),
    ])
    expect(await db.keys().all()).toEqual(['small'])
  })

  it('calls of has and hasMany read no chunk of a large value, and can be the condition of a write', async () => {
    const driver = await smallDriver()
    const db = driver.level()
    const large = 'x'.repeat(5_000)
    await db.put('large', large)
    await db.put('expiring', 'small', { ttlMs: 1_000 })
    await driver.drain()
    const snapshot = db.snapshot({ track: true })
    const reads = vi.spyOn(View.prototype, 'getMany')
    onTestFinished(() => reads.mockRestore())
    const keys = ['large', 'expiring', 'missing']
    expect(await db.hasMany(keys, { snapshot })).toEqual([true, true, false])
    for (const each of [db, driver.level('db', { consistency: 'local' })]) expect(await each.has('large')).toBe(true)
    expect(reads.mock.calls.flat(2).filter((key) => key.startsWith(CHUNKS))).toEqual([])
    expect(await Promise.all([db.has('large'), db.get('large')])).toEqual([true, large])
    await db.put('large', 'replaced', { ifUnchanged: snapshot })
    expect(await errorOf(db.put('a', '', { ifUnchanged: snapshot }))).toMatchObject({ code: 'LEVEL_CONFLICT' })
  })
})
