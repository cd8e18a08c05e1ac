// Tracks which channel messages have arrived from each sender. Distinguishes a new batch from a duplicate or late one, and counts the gap
// before it.
import type { ChannelBatch } from '../../core/channel-messages.js'
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { CHANNEL_LIMITS } from './limits.js'

/** Maximum number of links tracked (LRU): four times the maximum cluster size. */
const MAX_LINKS = 256

export class Arrivals {
  /** Last sequence number received per channel, keyed by peer, peer incarnation (`boot`) and link. */
  readonly #links = new BoundedMap<string, Map<string, number>>(MAX_LINKS)

  /** Returns the number of messages missed just before this batch, or null if the batch contains nothing new. */
  missedBefore(from: NodeId, { boot, link, name, confirmed, first, items }: ChannelBatch): number | null {
    const key = `${from} ${boot} ${link}`
    const lasts = this.#links.get(key) ?? new BoundedMap<string, number>(CHANNEL_LIMITS.names)
    this.#links.set(key, lasts)
    // Messages acknowledged before this node restarted don't count as missed.
    const last = lasts.get(name) ?? confirmed
    const missed = first - 1 - last
    if (missed < 0 || missed + items.length === 0) return null
    lasts.set(name, first - 1 + items.length)
    return missed
  }
}
