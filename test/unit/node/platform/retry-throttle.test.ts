// Tests how many temporary errors arrive without a timer. ../retry-loops.long.test.ts tests the calls that raise them.
import { type Clock, RaftError } from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { expect, test } from 'vitest'
import { endThrottleWindow, rejectThrottled } from '../../../../src/node/platform/retry-throttle.js'
import { systemClock } from '../../../../src/node/platform/system-clock.js'
import { settle, TestClock } from '../../../support/test-cluster.js'

const REFUSAL = new RaftError('RAFT_OVERLOADED', 'the queue is full')

/** Raises `count` errors, and returns how many of them arrive while no timer fires. */
async function immediateCount(clock: Clock, count: number): Promise<number> {
  let arrivedCount = 0
  for (let at = 0; at < count; at++) rejectThrottled(clock, REFUSAL).catch(() => (arrivedCount += 1))
  await settle()
  return arrivedCount
}

test.each([999, 1_000, 1_001])('of %i refusals, up to 1,000 arrive on a clock that does not advance', async (count) => {
  expect(await immediateCount(new ManualClock(), count)).toBe(Math.min(count, 1_000))
})

test('bursts of 1,000 refusals that are 10 ms apart are never delayed', async () => {
  const clock = new ManualClock()
  for (let burst = 0; burst < 3; burst++) {
    expect(await immediateCount(clock, 1_000)).toBe(1_000)
    clock.advance(10)
  }
})

test('a retry loop gets 16 immediate refusals per window, until none has been delayed for a second', async () => {
  const clock = new ManualClock()
  const counts: number[] = []
  for (const pauseMs of [0, 10, 999, 999, 1_000]) {
    clock.advance(pauseMs)
    counts.push(await immediateCount(clock, 1_001))
  }
  expect(counts).toEqual([1_000, 16, 16, 16, 1_000])
})

test('a burst of refusals ends once it has blocked the timers of a running clock for 10 ms', async () => {
  let now = 0
  const clock: Clock = { now: () => now, wallTime: () => now, schedule: () => ({ cancel() {} }) }
  expect(await immediateCount(clock, 100)).toBe(100)
  now = 10
  expect(await immediateCount(clock, 100)).toBe(0)
})

test('the system clock gets no burst of refusals, so that a retry loop yields before its attempts are used up', async () => {
  endThrottleWindow(systemClock)
  let arrivedCount = 0
  for (let at = 0; at < 17; at++) rejectThrottled(systemClock, REFUSAL).catch(() => (arrivedCount += 1))
  await Promise.resolve()
  expect(arrivedCount).toBe(16)
  endThrottleWindow(systemClock)
})

test('a ManualClock that a test advances by a fraction of a millisecond after each refusal still gets the burst', async () => {
  const clock = new ManualClock()
  for (let count = 0; count < 50; count++) {
    expect(await immediateCount(clock, 1)).toBe(1)
    clock.advance(0.1)
  }
})

/** Delays the errors of `count` callers. Each takes 1 ms to handle its error, and fails again if it `retries`. */
async function delayedCallers({ count, retries }: { readonly count: number; readonly retries: boolean }) {
  const clock = new TestClock()
  const arrived: number[] = []
  await immediateCount(clock, 1_000)
  const call = (caller: number): void =>
    void rejectThrottled(clock, REFUSAL).catch(() => {
      arrived.push(caller)
      clock.jump(1)
      if (retries) void rejectThrottled(clock, REFUSAL).catch(() => undefined)
    })
  for (let caller = 0; caller < count; caller++) call(caller)
  return { clock, arrived }
}

test('callers that retry and fail again get their errors in order, in slices between which timers run', async () => {
  const { clock, arrived } = await delayedCallers({ count: 40, retries: true })
  await clock.run(10)
  expect(arrived).toEqual([0, 1, 2])
  await clock.run(1_000)
  expect(arrived).toEqual([...Array(40).keys()])
})

test('each window delivers a sixteenth of a long backlog, however slow the retries are', async () => {
  const { clock, arrived } = await delayedCallers({ count: 144, retries: true })
  await clock.run(10)
  expect(arrived).toHaveLength(9)
})

test('callers that do not retry all get their errors at the end of the window', async () => {
  const { clock, arrived } = await delayedCallers({ count: 100, retries: false })
  await clock.run(10)
  expect(arrived).toHaveLength(100)
})
