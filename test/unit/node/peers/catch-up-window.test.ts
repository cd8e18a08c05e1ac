import { expect, it } from 'vitest'
import { CatchUpWindow } from '../../../../src/node/peers/catch-up-window.js'
import { TestClock } from '../../../support/test-cluster.js'

it('a catch-up window does not time a resent message, whose acknowledgement may belong to the first copy', () => {
  const clock = new TestClock()
  const window = new CatchUpWindow({ clock, appendedBytes: () => 0, countPeers: () => 1 }, 8_192)
  const roundTripOf = (end: number, tookMs: number) => {
    window.sent(end, 1_000)
    clock.jump(tookMs)
    window.acknowledged(end)
    return window.roundTripMs
  }
  expect(roundTripOf(1_000, 300)).toBe(300)
  window.sent(2_000, 1_000)
  window.lost()
  expect(roundTripOf(2_000, 2)).toBe(300)
  expect(roundTripOf(3_000, 310)).toBe(310)
})
