// Tests `update` and `transact` in large numbers, and while their database closes.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Driver, gate, lower, turn } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

const JSON_VALUES = { valueEncoding: 'json' }
const names = (count: number) => Array.from({ length: count }, (_, at) => String(at))
const increment = (count = 0) => count + 1

describe('concurrent update and transact calls', () => {
  it('ReplicatedLevel.update works, also nested, while unclosed iterators of another database have reached the limit on open views', async () => {
    lower('views', 2)
    const driver = await Driver.open()
    const db = driver.level<string, number>('db', JSON_VALUES)
    const leaky = driver.level('leaky')
    await Promise.all([leaky.keys().next(), leaky.keys().next()])
    const counts = await Promise.all(names(20).map((name) => db.update(name, () => db.update('total', increment))))
    expect([new Set(counts).size, driver.state.stats().openViews]).toEqual([20, 2])
  })

  it.each(['linearizable', 'local'] as const)(
    'concurrent ReplicatedLevel.transact calls with %s reads share a view, so they stay within the limit on open views',
    async (consistency) => {
      lower('views', 2)
      const driver = await Driver.open()
      const db = driver.level('db', { consistency })
      const claim = (key: string) =>
        db.transact(async (snapshot) => ((await db.has(key, { snapshot })) ? [] : [{ type: 'put', key, value: '' }]))
      await Promise.all(names(20).map(claim))
      expect([(await db.keys().all()).length, driver.state.stats().openViews]).toEqual([20, 0])
    },
  )

  it('a tracking read snapshot shares no view that is released, or that is older than a write', async () => {
    const driver = await Driver.open()
    const db = driver.level('db', { consistency: 'local' })
    await db.open()
    await db.snapshot({ track: true }).close()
    const older = db.snapshot({ track: true })
    expect(driver.state.stats().openViews).toBe(1)
    await db.put('key', 'new')
    const snapshots = [older, db.snapshot({ track: true })]
    expect(snapshots.map((snapshot) => db.getSync('key', { snapshot }))).toEqual([undefined, 'new'])
  })

  it('ReplicatedLevel.update calls of one key all succeed, even if their queue takes longer than timeoutMs', async () => {
    const driver = await Driver.open()
    const db = driver.level<string, number>('db', { ...JSON_VALUES, timeoutMs: 60_000 })
    let nowMs = performance.now()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
    onTestFinished(() => clock.mockRestore())
    driver.beforeProposal = () => (nowMs += 20_000)
    await Promise.all(names(10).map(() => db.update('count', increment)))
    expect(await db.get('count')).toBe(10)
  })

  it('a ReplicatedLevel.update that is queued after a retry that hangs fails after timeoutMs', async () => {
    const db = (await Driver.open()).level('db', { timeoutMs: 20 })
    const { opened, open } = gate()
    void db.update('key', () => 'first')
    const hanging = db.update('key', (value) => (value === undefined ? 'second' : opened.then(() => 'second')))
    const queued = errorOf(db.update('key', () => 'third'))
    expect(await queued).toMatchObject({ code: 'LEVEL_CONFLICT' })
    open()
    await Promise.allSettled([hanging])
  })
})

describe('close', () => {
  it.each(['database', 'sublevel'])(
    'closing a %s waits for the update and transact calls of its sublevels, with their retries and nested calls',
    async (kind) => {
      const driver = await Driver.open()
      const db = driver.level()
      const outer = db.sublevel('outer')
      const counts = outer.sublevel<string, number>('counts', JSON_VALUES)
      const calls = [
        counts.update('a', increment),
        counts.update('a', increment),
        counts.update('b', () => turn().then(() => counts.update('c', increment))),
        counts.transact(() => turn().then(() => [{ type: 'put', key: 'd', value: 1 }])),
      ]
      await (kind === 'database' ? db : outer).close()
      expect([await driver.level().values().all(), counts.status]).toEqual([['2', '1', '1', '1'], 'closed'])
      await Promise.all(calls)
    },
  )

  it('a ReplicatedLevel ends up open if open follows a close that waits for an update', async () => {
    const db = (await Driver.open()).level()
    await Promise.all([db.update('key', () => 'value'), db.close(), db.open()])
    expect(await db.get('key')).toBe('value')
  })

  it("closing a ReplicatedLevel from an update's own function rejects that update after timeoutMs", async () => {
    const db = (await Driver.open()).level('db', { timeoutMs: 20 })
    const error = await errorOf(db.update('key', () => db.close().then(() => 'value')))
    expect(error).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
  })
})
