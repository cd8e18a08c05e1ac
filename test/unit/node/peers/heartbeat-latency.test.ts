import { expect, test } from 'vitest'
import { HeartbeatLatency } from '../../../../src/node/peers/heartbeat-latency.js'

test("HeartbeatLatency reports a peer's shortest recent heartbeat response time, and discards old samples", () => {
  const times = new HeartbeatLatency()
  const after = (sentAt: number, now: number): number | null => {
    times.answered('b', sentAt, now)
    return times.shortestMs('b', now)
  }
  expect(times.shortestMs('b', 0)).toBe(null)
  expect(after(1_000, 1_008)).toBe(8)
  expect(after(1_100, 1_102)).toBe(2)
  expect(after(1_200, 1_220)).toBe(2)
  // The previous window still counts at first, then expires.
  expect(after(7_000, 7_030)).toBe(2)
  expect(after(12_100, 12_140)).toBe(30)
  expect(times.shortestMs('b', 21_000)).toBe(30)
  expect(times.shortestMs('b', 22_140)).toBe(null)
  expect(after(30_000, 30_050)).toBe(50)
})

test('HeartbeatLatency ignores responses to messages sent before this node restarted', () => {
  const times = new HeartbeatLatency()
  times.answered('b', 500, 20)
  times.answered('b', -1, 20)
  expect(times.shortestMs('b', 20)).toBe(null)
})
