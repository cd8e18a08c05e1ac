// The stream of channel messages from this node to one peer. Assigns sequence numbers, limits the bytes in flight to a
// window, and queues a bounded backlog. Nothing is retransmitted. A message dropped here leaves a gap in the sequence,
// just like one lost in transit. After too many channels, the counters restart under a new link number.
import type { ChannelBatch, ChannelReceipt } from '../../core/channel-messages.js'
import { Queue } from '../../base/queue.js'
import { CHANNEL_LIMITS, weightOf } from './limits.js'

/**
 * Bytes sent between two requests for a receipt (acknowledgement). This is a fraction of the send window, so that the
 * sender doesn't stall waiting for a receipt.
 */
const RECEIPT_EVERY_BYTES = CHANNEL_LIMITS.windowBytes / 8
/** Framing overhead of a batch (excluding its name and items) and of each item, in bytes. */
const BATCH_OVERHEAD_BYTES = 64
const ITEM_OVERHEAD_BYTES = 4

/** A queued message, shared by the links to all peers. */
export interface QueuedMessage {
  readonly name: string
  readonly data: Uint8Array
  /** Tick count at the time the message was posted. */
  readonly tick: number
}

/** Sequence counters of one channel. Sequence numbers start at 1. */
interface Count {
  /** Sequence number of the last message that was sent or dropped. */
  gone: number
  /** Last acknowledged sequence number: the peer has received every message up to it, or knows that it missed it. */
  confirmed: number
}

export interface LinkOwner {
  readonly boot: number
  /** Returns a link number above all earlier ones. */
  nextNumber(): number
  transmit(batch: ChannelBatch): void
  /** Called when messages were dropped on more channels than the link can count, so the peer won't learn of them all. */
  onUncounted(): void
}

export class Link {
  readonly #owner: LinkOwner
  #number: number
  readonly #counts = new Map<string, Count>()
  readonly #waiting = new Queue<QueuedMessage>()
  #waitingBytes = 0
  #sentBytes = 0
  #confirmedBytes = 0
  #askedAtBytes = 0
  #isAnswering = true
  /** The number of acknowledged bytes, and the tick at which it last grew. */
  #progress = { bytes: 0, tick: Number.NEGATIVE_INFINITY }
  /** Whether messages have expired since the peer last acknowledged any. */
  #isStalled = false

  constructor(owner: LinkOwner) {
    this.#owner = owner
    this.#number = owner.nextNumber()
  }

  /** Whether the queue is empty and the peer has acknowledged every message. */
  get isSettled(): boolean {
    return this.#waiting.size === 0 && this.#unconfirmed().length === 0
  }

  /** Queues a message. @param isConnected - whether the peer is connected, which allows a larger burst */
  post(posted: QueuedMessage, isConnected = false): void {
    this.#waiting.push(posted)
    this.#waitingBytes += weightOf(posted.data)
    const maxBytes = isConnected && !this.#isStalled ? CHANNEL_LIMITS.burstBytes : CHANNEL_LIMITS.waitingBytes
    while (this.#waitingBytes > maxBytes) this.#shift()
  }

  /** Drops the queued messages that have waited too long. A peer that keeps acknowledging messages gets more time. */
  expire(tick: number): void {
    const { waitingTicks, burstTicks } = CHANNEL_LIMITS
    if (this.#confirmedBytes > this.#progress.bytes) this.#progress = { bytes: this.#confirmedBytes, tick }
    const isReading = tick - this.#progress.tick <= waitingTicks
    const oldest = tick - (isReading ? burstTicks : waitingTicks)
    if (isReading) this.#isStalled = false
    while ((this.#waiting.first?.tick ?? oldest) < oldest) {
      this.#shift()
      this.#isStalled = !isReading
    }
  }

  /** Sends queued messages, as far as the window allows. @param maxBytes - limit for the name and items of a batch */
  pump(maxBytes: number): void {
    while (this.#sentBytes - this.#confirmedBytes < CHANNEL_LIMITS.windowBytes) {
      const name = this.#waiting.first?.name
      if (name === undefined) return
      // Restarting the counters before the peer has acknowledged them would hide a loss.
      if (this.#isOneTooMany(name) && this.#unconfirmed().length > 0) return
      const first = this.#countOf(name).gone + 1
      const items: Uint8Array[] = []
      let bytes = 2 * name.length
      for (let next = this.#waiting.first; next?.name === name; next = this.#waiting.first) {
        const withNext = bytes + ITEM_OVERHEAD_BYTES + next.data.length
        if (items.length > 0 && withNext > Math.min(maxBytes, CHANNEL_LIMITS.batchBytes)) break
        bytes = withNext
        items.push(next.data)
        this.#shift()
      }
      this.#sentBytes += BATCH_OVERHEAD_BYTES + bytes
      this.#send(name, first, items)
    }
  }

  /**
   * Announces the last sequence number of each unacknowledged channel, so that the peer can detect the loss of trailing
   * messages.
   */
  ask(): void {
    // If the peer isn't answering, request a receipt for only one channel, so that requests don't pile up.
    const asked = this.#unconfirmed().slice(0, this.#isAnswering ? undefined : 1)
    if (asked.length > 0) this.#isAnswering = false
    for (const [name, { gone }] of asked) this.#send(name, gone + 1, [])
  }

  /**
   * Handles the peer's acknowledgement of a batch. Everything sent before that batch has either arrived or been lost,
   * so it no longer counts against the send window.
   */
  confirm({ boot, link, name, last, sentBytes }: ChannelReceipt): void {
    const count = this.#counts.get(name)
    if (boot !== this.#owner.boot || link !== this.#number || count === undefined) return
    if (last > count.gone || sentBytes > this.#sentBytes) return
    count.confirmed = Math.max(count.confirmed, last)
    this.#confirmedBytes = Math.max(this.#confirmedBytes, sentBytes)
    this.#isAnswering = true
  }

  #send(name: string, first: number, items: readonly Uint8Array[]): void {
    const sentBytes = this.#sentBytes
    const wantsReceipt = items.length === 0 || sentBytes - this.#askedAtBytes >= RECEIPT_EVERY_BYTES
    if (wantsReceipt) this.#askedAtBytes = sentBytes
    const { confirmed } = this.#countOf(name)
    this.#owner.transmit({
      type: 'channelBatch',
      term: 0,
      boot: this.#owner.boot,
      link: this.#number,
      sentBytes,
      wantsReceipt,
      name,
      confirmed,
      first,
      items,
    })
  }

  #shift(): void {
    const posted = this.#waiting.shift()
    if (posted === undefined) return
    this.#waitingBytes -= weightOf(posted.data)
    this.#countOf(posted.name).gone += 1
  }

  #isOneTooMany(name: string): boolean {
    return this.#counts.size >= CHANNEL_LIMITS.names && !this.#counts.has(name)
  }

  #countOf(name: string): Count {
    if (this.#isOneTooMany(name)) {
      if (this.#unconfirmed().length > 0) this.#owner.onUncounted()
      this.#counts.clear()
      this.#number = this.#owner.nextNumber()
    }
    return this.#counts.getOrInsert(name, { gone: 0, confirmed: 0 })
  }

  #unconfirmed(): readonly (readonly [string, Count])[] {
    return [...this.#counts].filter(([, { gone, confirmed }]) => gone > confirmed)
  }
}
