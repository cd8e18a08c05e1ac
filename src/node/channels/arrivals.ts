// Tracks which channel messages have arrived from each sender. Distinguishes a new batch from a duplicate or late one, and counts the gap
// before it.
import type { ChannelBatch } from '../../core/channel-messages.js'
import type { NodeId } from '../../core/types.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { CHANNEL_LIMITS } from './limits.js'

/** Maximum number of links remembered; the most recently used are kept. Four times as many as a cluster has members. */
const MAX_LINKS = 256

export class Arrivals {
  /** The last number of each channel, for each link of each run of a peer. */
  readonly #links = new BoundedMap<string, Map<string, number>>(MAX_LINKS)

  /** How many messages were missed right before this batch; null if it brings nothing new. */
  missedBefore(from: NodeId, { boot, link, name, confirmed, first, items }: ChannelBatch): number | null {
    const key = `${from} ${boot} ${link}`
    const lasts = this.#links.get(key) ?? new BoundedMap<string, number>(CHANNEL_LIMITS.names)
    this.#links.set(key, lasts)
    // What an earlier run of this node confirmed was not missed.
    const last = lasts.get(name) ?? confirmed
    const missed = first - 1 - last
    if (missed < 0 || missed + items.length === 0) return null
    lasts.set(name, first - 1 + items.length)
    return missed
  }
}
