// Tests how long a channel buffers messages for a peer, depending on whether that peer keeps reading.
import { expect, it, vi } from 'vitest'
import type { ChannelBatch } from '../../../../src/core/channel-messages.js'
import { CHANNEL_LIMITS } from '../../../../src/node/channels/limits.js'
import { Link } from '../../../../src/node/channels/link.js'

/**
 * Queues 200 messages of 500 kB, and returns how many are sent rather than dropped. The peer acknowledges once every
 * `ticksPerWindow` ticks, and pauses after tick `readingTicks`.
 */
function sentWith(readingTicks: number, ticksPerWindow: number): number {
  const batches: ChannelBatch[] = []
  const link = new Link({ boot: 1, nextNumber: () => 1, transmit: (batch) => batches.push(batch), onUncounted() {} })
  const data = new Uint8Array(500_000)
  for (let at = 0; at < 200; at++) link.post({ name: 'news', data, tick: 0 }, true)
  for (let tick = 1; tick <= 1_000; tick++) {
    link.expire(tick)
    link.pump(1_000_000)
    const { first, items, ...last } = batches.at(-1)!
    const isReading = (tick <= readingTicks && tick % ticksPerWindow === 0) || tick > 400
    if (isReading) link.confirm({ ...last, type: 'channelReceipt', last: first + items.length - 1 })
  }
  return batches.length
}

it('a channel delivers a whole burst to a peer that reads it within 30 s', () => expect(sentWith(400, 4)).toBe(200))
it('a channel drops the messages that a slow peer has not read after 30 s', () =>
  expect(sentWith(400, 10)).toBe(3 * 30))
it("a channel drops a peer's backlog 3 s after the peer stops reading", () => expect(sentWith(8, 4)).toBe(3 * 3))

it('a link reports that it lost count only once it drops messages on more channels than it can count', () => {
  const onUncounted = vi.fn()
  const link = new Link({ boot: 1, nextNumber: () => 1, transmit() {}, onUncounted })
  for (let at = 0; at <= CHANNEL_LIMITS.names; at++) {
    expect(onUncounted).not.toHaveBeenCalled()
    link.post({ name: `${at}`, data: Uint8Array.of(1), tick: 0 })
    link.expire(1_000)
  }
  expect(onUncounted).toHaveBeenCalledOnce()
})
