// Tracks which channel messages have arrived from each sender. Distinguishes a new batch from a duplicate or late one, and counts the gap
// before it.
import type { ChannelBatch } from '../../core/channel-messages.js'
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { CHANNEL_LIMITS } from './limits.js'

/** Maximum number of senders tracked (LRU): four times the maximum cluster size. */
const MAX_SENDERS = 256

interface NewestLink {
  readonly link: number
  /** Last sequence number received per channel. */
  readonly lasts: Map<string, number>
}

export class Arrivals {
  /** Keyed by peer and peer incarnation (`boot`). */
  readonly #senders = new BoundedMap<string, NewestLink>(MAX_SENDERS)

  /** Returns the number of messages missed just before this batch, or null if the batch contains nothing new. */
  missedBefore(from: NodeId, { boot, link, name, confirmed, first, items }: ChannelBatch): number | null {
    const key = `${from} ${boot}`
    const newest = this.#senders.get(key)
    // A late batch of a replaced link may be a duplicate, and would arrive out of order.
    if (newest !== undefined && link < newest.link) return null
    const lasts = newest?.link === link ? newest.lasts : new BoundedMap<string, number>(CHANNEL_LIMITS.names)
    this.#senders.set(key, { link, lasts })
    // Messages acknowledged before this node restarted don't count as missed.
    const last = lasts.get(name) ?? confirmed
    const missed = first - 1 - last
    if (missed < 0 || missed + items.length === 0) return null
    lasts.set(name, first - 1 + items.length)
    return missed
  }
}
