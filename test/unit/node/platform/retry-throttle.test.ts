// Tests how many temporary errors arrive without a timer. ../retry-loops.long.test.ts tests the calls that raise them.
import { type Clock, RaftError } from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { expect, test } from 'vitest'
import { rejectThrottled } from '../../../../src/node/platform/retry-throttle.js'
import { settle } from '../../../support/test-cluster.js'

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

test.each([
  [16, 'that runs, so that a caller keeps its attempts', 0.001],
  [100, 'that a test advances by 1 ms in between', 0],
])('of 100 refusals within 10 ms, %i arrive on a clock %s', async (count, _, stepMs) => {
  let now = 0
  const clock: Clock = { now: () => (now += stepMs), wallTime: () => now, schedule: () => ({ cancel() {} }) }
  const firstCount = await immediateCount(clock, 50)
  now += 1
  expect(firstCount + (await immediateCount(clock, 50))).toBe(count)
})
