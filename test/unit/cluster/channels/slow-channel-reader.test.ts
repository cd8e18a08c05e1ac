// How long a link keeps messages, depending on whether its peer keeps reading.
import { expect, it } from 'vitest'
import type { ChannelBatch } from '../../../../src/core/channel-messages.js'
import { Link } from '../../../../src/node/channels/link.js'

/** Returns how many of 200 messages of 500 kB are sent, if the peer acknowledges a window in each of the first ticks. */
function sentWith(readingTicks: number, ticksPerWindow: number): number {
  const batches: ChannelBatch[] = []
  const link = new Link({ boot: 1, link: 1 }, (batch) => batches.push(batch))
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

it('keeps a burst for a peer that reads it within 30 s', () => expect(sentWith(400, 4)).toBe(200))
it('drops what a slower peer has left after 30 s', () => expect(sentWith(400, 10)).toBe(3 * 30))
it('drops the backlog 3 s after the peer has stopped reading', () => expect(sentWith(8, 4)).toBe(3 * 3))
