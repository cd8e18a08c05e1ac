// The order, limits and timeouts of the calls that wait in a burst.
import { expect, it, vi } from 'vitest'
import { Pacer, type PaceOptions, weightOfCommand } from '../../../../src/cluster/engine/pacer.js'
import { RaftError } from '../../../../src/base/errors.js'
import { TestClock } from '../../../support/test-cluster.js'

const FULL = 4_096

/** Returns a pacer whose main lane is filled by one call. */
function blocked(options: PaceOptions = {}) {
  const clock = new TestClock()
  const pacer = new Pacer({ clock, outageMs: 5_000 })
  const first = { succeed: (): void => {}, fail: (_: Error): void => {}, vacate: (): void => {} }
  const hold = (vacate: () => void) =>
    new Promise<void>((succeed, fail) => Object.assign(first, { succeed, fail, vacate }))
  pacer.run(FULL, hold, options).catch(() => {})
  const started: string[] = []
  const call = (name: string, own?: PaceOptions, weight = 1): Promise<unknown> =>
    pacer.run(weight, async () => void started.push(name), own).catch((error: unknown) => error)
  return { clock, first, started, call }
}

it('a full lane of the pacer starts its calls in order, and delays no other lane', async () => {
  const { first, started, call } = blocked()
  const calls = [call('one'), call('two'), call('login', { lane: 'sessions' })]
  expect(started).toEqual(['login'])
  first.vacate()
  await Promise.all(calls)
  expect(started).toEqual(['login', 'one', 'two'])
})

it('a lane of the pacer has all capacity while the default lane is idle, and half while it is busy', async () => {
  const pacer = new Pacer({ clock: new TestClock(), outageMs: Number.POSITIVE_INFINITY })
  const started: string[] = []
  const hold = (lane: string, weight: number): void =>
    void pacer.run(weight, () => new Promise(() => started.push(lane)), { lane })
  await pacer.run(1, async () => {})
  for (const weight of [FULL / 2, 1]) hold('cache', weight)
  hold('', 1)
  hold('cache', 1)
  expect(started).toEqual(['cache', 'cache', ''])
})

it('a waiting call is never sent after its own timeout or abort', async () => {
  const { clock, first, started, call } = blocked()
  const controller = new AbortController()
  const calls = [call('late', { timeoutMs: 100 }), call('aborted', { signal: controller.signal }), call('patient')]
  controller.abort()
  await clock.run(100)
  first.succeed()
  const errors = ['RAFT_TIMEOUT', 'RAFT_ABORTED'].map((code) => ({ code, outcome: 'rejected' }))
  expect([await Promise.all(calls), started]).toMatchObject([[...errors, undefined], ['patient']])
})

it("one call's short timeout doesn't reject the calls that wait after it", async () => {
  const { first, call } = blocked({ timeoutMs: 1 })
  const next = call('next')
  first.fail(new RaftError('RAFT_TIMEOUT', 'too late'))
  expect(await next).toBeUndefined()
})

it('an outage rejects the waiting calls without a timeout of their own, even if no call in flight fails', async () => {
  const endless = { timeoutMs: Number.POSITIVE_INFINITY }
  const { clock, first, call } = blocked(endless)
  const calls = [call('default'), call('endless', endless)]
  await clock.run(5_000)
  first.succeed()
  expect(await Promise.all(calls)).toMatchObject([{ code: 'RAFT_TIMEOUT', outcome: 'rejected' }, undefined])
})

it("a process that was blocked for longer than a timeout doesn't take that for an outage", async () => {
  const { clock, first, call } = blocked()
  const schedule = clock.schedule.bind(clock)
  vi.spyOn(clock, 'schedule').mockImplementationOnce((_, fire) => schedule(clock.now() + 6_000, fire))
  const next = call('next')
  await clock.run(6_100)
  first.succeed()
  expect(await next).toBeUndefined()
})

it('the pacer refuses a call that would exceed the waiting weight of its lane', async () => {
  const { first, call } = blocked()
  const calls = [call('most', {}, 999_999), call('last'), call('refused')]
  first.succeed()
  expect(await Promise.all(calls)).toMatchObject([undefined, undefined, { code: 'RAFT_OVERLOADED' }])
})

it("a command's weight counts its nested bytes and strings", () => {
  expect(weightOfCommand({ jobs: [{ data: new Uint8Array(5_120) }, { data: 'x'.repeat(5_120) }] })).toBe(21)
})
