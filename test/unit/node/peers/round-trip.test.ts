import { describe, expect, it } from 'vitest'
import { RoundTrip } from '../../../../src/node/peers/round-trip.js'

/** Sends messages one at a time, with the response times `times` (ms), and returns the resulting window. */
function windowAfter(roundTrip: RoundTrip, startMs: number, times: readonly number[]): number {
  let nowMs = startMs
  for (const [end, time] of times.entries()) {
    roundTrip.sent(end, { nowMs, isAlone: true })
    nowMs += time
    roundTrip.answered(end, nowMs)
  }
  return roundTrip.window(nowMs)
}

describe('RoundTrip', () => {
  it.each([
    { times: [], window: 1 },
    { times: [24], window: 1 },
    { times: [25], window: 2 },
    { times: [110], window: 5 },
    { times: [110, 60, 300], window: 3 },
  ])(
    'the flow control window for a follower is $window in-flight messages after measured round-trip times of $times ms',
    ({ times, window }) => {
      expect(windowAfter(new RoundTrip(), 0, times)).toBe(window)
    },
  )

  it('the round-trip estimator samples only a message sent while no other was in flight, and never a message that may have been resent', () => {
    const roundTrip = new RoundTrip()
    roundTrip.sent(10, { nowMs: 0, isAlone: true })
    roundTrip.sent(20, { nowMs: 90, isAlone: false })
    roundTrip.answered(9, 95)
    expect(roundTrip.window(95)).toBe(1)
    roundTrip.answered(20, 100)
    expect(roundTrip.window(100)).toBe(5)
    roundTrip.sent(30, { nowMs: 200, isAlone: true })
    roundTrip.cancelTiming()
    roundTrip.answered(30, 201)
    expect(roundTrip.window(201)).toBe(5)
  })

  it("a follower's flow control window grows only after ten seconds of longer round trips, but shrinks immediately after a shorter round trip", () => {
    const roundTrip = new RoundTrip()
    expect(windowAfter(roundTrip, 0, [1])).toBe(1)
    expect(windowAfter(roundTrip, 1_000, Array<number>(90).fill(100))).toBe(1)
    expect(windowAfter(roundTrip, 10_001, [100])).toBe(5)
    expect(windowAfter(roundTrip, 10_200, [30])).toBe(2)
  })

  it.each([1, 20, 30, 50, 110])(
    "a follower's flow control window is not inflated by queueing delay when the follower takes %i ms to process each message",
    (workMs) => {
      const roundTrip = new RoundTrip()
      const inflight: { readonly end: number; readonly doneMs: number }[] = []
      let nowMs = 0
      let end = 0
      let freeMs = 0
      let widest = 0
      while (nowMs < 300_000) {
        while (inflight.length < roundTrip.window(nowMs)) {
          end += 1
          roundTrip.sent(end, { nowMs, isAlone: inflight.length === 0 })
          freeMs = Math.max(freeMs, nowMs) + workMs
          inflight.push({ end, doneMs: freeMs + 1 })
        }
        widest = Math.max(widest, inflight.length)
        const first = inflight.shift()
        nowMs = first?.doneMs ?? nowMs
        roundTrip.answered(first?.end ?? 0, nowMs)
      }
      expect(widest).toBeLessThanOrEqual(2 + workMs / 25)
    },
  )
})
