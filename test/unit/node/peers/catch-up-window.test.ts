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

/** Returns a function that sends one message, has it acknowledged after `tookMs`, and returns the new window size. */
function exchangesAmong(peerCount: number) {
  const clock = new TestClock()
  const window = new CatchUpWindow({ clock, appendedBytes: () => 0, countPeers: () => peerCount }, 8_192)
  // Drains are due at multiples of four seconds.
  clock.jump(4_000 - (clock.now() % 4_000))
  let end = 0
  return (bytes: number, tookMs: number) => {
    end += bytes
    window.sent(end, bytes)
    clock.jump(tookMs)
    window.acknowledged(end)
    return window.sizeBytes
  }
}

it('a window that a longer round trip has shrunk to its minimum grows again before the next drain, unless other peers catch up too', () => {
  const sizesAmong = (peerCount: number) => {
    const exchange = exchangesAmong(peerCount)
    exchange(8_192, 10)
    return [exchange(4_096, 400), exchange(4_096, 400)]
  }
  expect(sizesAmong(1)).toEqual([4_096, expect.toSatisfy((bytes) => bytes > 4_096)])
  expect(sizesAmong(2)).toEqual([4_096, 4_096])
})

it('a drain does not shrink a growing catch-up window, even after a wait that looked like a queue', () => {
  const exchange = exchangesAmong(2)
  for (let left = 11; left > 0; left--) exchange(100_000, 300)
  exchange(100_000, 400)
  // This round trip spans the start of the drain, and shows a gain.
  expect(exchange(400_000, 500)).toBeGreaterThan(300_000)
})

it('peers that start to catch up together share the initial window, down to 8 KiB each', () => {
  let peerCount = 1
  const context = { clock: new TestClock(), appendedBytes: () => 0, countPeers: () => peerCount }
  // A window exists while its peer is still down, before the number of peers is known.
  const window = new CatchUpWindow(context, 32_768)
  const sizes = [1, 2, 20].map((count) => {
    peerCount = count
    return window.sizeBytes
  })
  expect(sizes).toEqual([32_768, 16_384, 8_192])
})

it("two messages fit into a peer's share of the initial window, so that the window can grow", () => {
  const context = { clock: new TestClock(), appendedBytes: () => 0, countPeers: () => 4 }
  expect(new CatchUpWindow(context, 32_768).messageBytes).toBe(4_096)
})
