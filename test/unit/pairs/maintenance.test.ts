// The ticks that expire keys, and the history of a Level database, under wrong clocks and in bursts.
// @module-tag slow
import { expect, it, onTestFinished, vi } from 'vitest'
import { storeOfState } from '../../../src/abstract-level/state/level-state.js'
import { Maintenance } from '../../../src/abstract-level/state/maintenance.js'
import { lower } from '../../support/level-driver.js'
import { Application, HOUR_MS, IDS, range } from './application.js'

function spyOnTicks() {
  const ticks = vi.spyOn(Maintenance.prototype, 'tick')
  onTestFinished(() => ticks.mockRestore())
  return ticks
}

// Feature pair: expiry, skewed clock
it.each([
  { since: 'its start', atStartMs: HOUR_MS, count: 0 },
  { since: 'its first tick', atStartMs: 0, count: 1 },
])('50 reads of a member whose clock is fast since $since add $count log entries', async ({ atStartMs, count }) => {
  const app = await Application.start()
  app.skewMs.b = atStartMs
  await app.deploy(['b'])
  const db = await app.level('b')
  await app.settled(db.put('code', '1', { ttlMs: 60_000 }))
  await app.run(100)
  app.skewMs.b = HOUR_MS
  const ticks = spyOnTicks()
  for (const _ of range(50)) expect(await app.settled(db.get('code'))).toBe('1')
  await app.run(35_000)
  expect(ticks).toHaveBeenCalledTimes(count)
})

// Feature pair: expiry, skewed clock
it.each([-HOUR_MS, 0])('after a full outage, a member whose clock is off by %i ms reads no expired key', async (ms) => {
  const app = await Application.start()
  await app.settled((await app.level('a')).put('code', '1', { ttlMs: 30_000 }))
  await app.stop()
  app.clock.jump(60_000)
  app.skewMs.c = ms
  // Hold back the maintenance, so that only the read's own tick can expire the key.
  const { tick } = Maintenance.prototype
  spyOnTicks().mockImplementation(function (this: Maintenance, merges, host) {
    return host === undefined ? new Promise(() => {}) : tick.call(this, merges, host)
  })
  for (const id of ['a', 'b']) await app.open(id)
  await app.until(() => app.leader.node.status().ready)
  await app.open('c')
  expect(await app.settled((await app.level('c')).get('code'))).toBeUndefined()
})

// Feature pair: expiry, burst
it('while slow members delete many expired keys, followers tick once each, and the leader pauses between ticks', async () => {
  const app = await Application.start()
  await app.settled(
    (await app.level('a')).batch(range(60).map((at) => ({ type: 'put', key: `${at}`, value: '', ttlMs: 1_000 }))),
  )
  await app.run(500)
  lower('stepKeys', 3)
  const { tick } = Maintenance.prototype
  const starts = new Map<Maintenance, number[]>()
  spyOnTicks().mockImplementation(async function (this: Maintenance, ...given) {
    // The leader's first tick is so late that the followers step in.
    const delayMs = starts.size === 0 ? 1_200 : 100
    starts.set(this, [...(starts.get(this) ?? []), app.clock.now()])
    await new Promise<void>((resolve) => app.clock.schedule(app.clock.now() + delayMs, resolve))
    return tick.apply(this, given)
  })
  await app.until(() => storeOfState.get(app.state('b'))!.catalog.header?.firstExpiry === null)
  const [leader = [], ...followers] = starts.values()
  expect(followers.map(({ length }) => length)).toEqual([1, 1])
  expect(Math.min(...leader.slice(1).map((at, before) => at - leader[before]!))).toBeGreaterThanOrEqual(200)
})

it('every member logs the start of a history once, and stats has its size until it is removed', async () => {
  const app = await Application.start()
  const logs = IDS.map((id) => vi.spyOn(storeOfState.get(app.state(id))!, 'log'))
  const db = await app.level('b')
  await db.changes().return()
  await app.run(100)
  for (const _ of range(5)) await app.settled(db.put('k', 'x'.repeat(10_000)))
  await app.settled(db.clear())
  const line = [
    { database: 'db', retentionBytes: 2 ** 28 },
    expect.stringContaining('History for change feeds started'),
  ]
  expect(logs.map(({ mock }) => mock.calls)).toEqual([[line], [line], [line]])
  await app.deploy(['c'])
  expect(app.state('c').stats().historyBytes / 50_000).toBeCloseTo(1, 1)
  await app.level('a', { retentionBytes: 0 })
  await app.until(() => app.state('c').stats().historyBytes === 0)
})

it("followers delete many expired keys promptly if the leader's process proposes no ticks", async () => {
  const app = await Application.start()
  Object.defineProperty(storeOfState.get(app.state('a')), 'isReachable', { get: () => false, set() {} })
  await app.settled(
    (await app.level('b')).batch(range(90).map((at) => ({ type: 'put', key: `${at}`, value: '', ttlMs: 1_000 }))),
  )
  lower('stepKeys', 3)
  const began = app.clock.now()
  await app.until(() => storeOfState.get(app.state('b'))!.catalog.header?.firstExpiry === null, 60_000)
  expect(app.clock.now() - began).toBeLessThan(5_000)
})
