// One reader of a channel, with a bounded buffer of unread messages. On overflow the oldest are dropped and counted as
// missed, so a slow reader blocks neither the senders nor the other readers.
import { msgpackCodec } from '../../codec/msgpack.js'
import type { Channels, Receiver } from '../../node/layer-access.js'
import { CHANNEL_LIMITS, weightOf } from '../../node/channels/limits.js'
import { Queue } from '../../base/queue.js'
import { Stream } from '../engine/stream.js'
import type { Delivery } from './types.js'

/** Placeholder for the message when only a loss is reported. No value encodes to zero bytes. */
const NOTHING = new Uint8Array(0)

interface Unread {
  readonly from: string
  readonly data: Uint8Array
  readonly missed: number
}

export class ChannelListener<M> extends Stream<Delivery<M>> implements Receiver {
  readonly #leave: () => void
  #unread = new Queue<Unread>()
  #unreadBytes = 0
  /**
   * Whether a burst is in progress: messages have arrived for a waiting reader, which hasn't had a chance to run yet.
   * This happens when the reader's own process sends in a loop.
   */
  #isBurst = false
  /** The unread bytes of the last burst, which don't count toward the buffer's usual limit. */
  #burstBytes = 0
  /** Number of messages dropped from the buffer since the last read, by sender. */
  readonly #dropped = new Map<string, number>()
  /** Loss notices to deliver before the next message. */
  #losses: Delivery<M>[] = []

  constructor(channels: Pick<Channels, 'listen'>, name: string, signal: AbortSignal | undefined) {
    super()
    this.#leave = channels.listen(name, this)
    this.endOnAbort(signal)
  }

  take(from: string, items: readonly Uint8Array[], missed: number): void {
    this.#isBurst ||= this.wake !== null
    for (const [at, data] of (items.length === 0 ? [NOTHING] : items).entries()) {
      this.#unread.push({ from, data, missed: at === 0 ? missed : 0 })
      this.#unreadBytes += weightOf(data)
    }
    const { burstBytes, waitingBytes } = CHANNEL_LIMITS
    const maxBytes = this.#isBurst ? burstBytes : waitingBytes + this.#burstBytes
    while (this.#unreadBytes > maxBytes) this.#dropOldest()
    this.wake?.()
  }

  protected release(): void {
    this.#unread = new Queue()
    this.#leave()
  }

  #shift(): Unread | undefined {
    const oldest = this.#unread.shift()
    if (oldest !== undefined) this.#unreadBytes -= weightOf(oldest.data)
    return oldest
  }

  #dropOldest(): void {
    const oldest = this.#shift()
    if (oldest === undefined) return
    const { from, data, missed } = oldest
    this.#dropped.set(from, (this.#dropped.get(from) ?? 0) + missed + (data === NOTHING ? 0 : 1))
  }

  protected read(): Delivery<M> | null {
    if (this.#losses.length > 0) return this.#losses.pop() ?? null
    this.#burstBytes = this.#isBurst ? this.#unreadBytes : Math.min(this.#burstBytes, this.#unreadBytes)
    this.#isBurst = false
    const oldest = this.#shift()
    if (oldest === undefined) return null
    const { from, data } = oldest
    const missed = oldest.missed + (this.#dropped.get(from) ?? 0)
    if (this.#dropped.size > 0) {
      // Report other senders' losses after this message. If they came first, a reader that always lags would receive
      // nothing but loss notices.
      this.#dropped.delete(from)
      this.#losses = [...this.#dropped].map(([sender, count]) => ({ from: sender, missed: count }))
      this.#dropped.clear()
    }
    if (data === NOTHING) return { from, missed }
    try {
      return { from, message: msgpackCodec.decode(data) as M, missed }
    } catch {
      // No release sends undecodable bytes, but they must not break the application's loop. Count the message as
      // missed.
      return { from, missed: missed + 1 }
    }
  }
}
