// The channel messages from this node to one peer: numbers them, keeps a window of them in flight, and queues a bounded backlog. Nothing is
// sent twice. A message dropped here leaves a gap in the numbers, just like one lost in transit.
import type { ChannelBatch, ChannelReceipt } from '../../core/channel-messages.js'
import { Queue } from '../platform/queue.js'
import { CHANNEL_LIMITS, weightOf } from './limits.js'

/** A receipt is requested several times per window, so that the window never waits for one. */
const RECEIPT_EVERY_BYTES = CHANNEL_LIMITS.windowBytes / 8
/** Overhead of a batch apart from its items and name, and of an item apart from its data, bytes. */
const BATCH_OVERHEAD_BYTES = 64
const ITEM_OVERHEAD_BYTES = 4

/** One message. The links of all peers share it. */
export interface Posted {
  readonly name: string
  readonly data: Uint8Array
  /** The tick after which it was posted. */
  readonly tick: number
}

/** The messages of one channel, counted from 1. */
interface Count {
  /** The last one that was sent or dropped. */
  gone: number
  /** The peer has everything up to here, or knows that it missed it. */
  confirmed: number
}

export class Link {
  readonly #name: Pick<ChannelBatch, 'boot' | 'link'>
  readonly #transmit: (batch: ChannelBatch) => void
  readonly #counts = new Map<string, Count>()
  readonly #waiting = new Queue<Posted>()
  #waitingBytes = 0
  #sentBytes = 0
  #confirmedBytes = 0
  #askedAtBytes = 0
  #isAnswering = true

  constructor(name: Pick<ChannelBatch, 'boot' | 'link'>, transmit: (batch: ChannelBatch) => void) {
    this.#name = name
    this.#transmit = transmit
  }

  /** Nothing waits, and the peer knows of every message. */
  get isSettled(): boolean {
    return this.#waiting.size === 0 && this.#unconfirmed().length === 0
  }

  post(posted: Posted): void {
    this.#waiting.push(posted)
    this.#waitingBytes += weightOf(posted.data)
    while (this.#waitingBytes > CHANNEL_LIMITS.waitingBytes) this.#shift()
  }

  /** Drops what was posted before that tick. */
  expire(tick: number): void {
    while ((this.#waiting.first?.tick ?? tick) < tick) this.#shift()
  }

  /** Sends queued messages, as far as the window allows. @param maxBytes - limit for the name and items of a batch */
  pump(maxBytes: number): void {
    while (this.#sentBytes - this.#confirmedBytes < CHANNEL_LIMITS.windowBytes) {
      const name = this.#waiting.first?.name
      if (name === undefined) return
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

  /** Announces the last numbers that the peer hasn't confirmed, so that it notices if the last messages were lost. */
  ask(): void {
    // Requests must not pile up for a peer that never answers.
    const asked = this.#unconfirmed().slice(0, this.#isAnswering ? undefined : 1)
    if (asked.length > 0) this.#isAnswering = false
    for (const [name, { gone }] of asked) this.#send(name, gone + 1, [])
  }

  /** What was sent before the batch that is confirmed has arrived or is lost: either way it has left the window. */
  confirm({ boot, link, name, last, sentBytes }: ChannelReceipt): void {
    const count = this.#counts.get(name)
    if (boot !== this.#name.boot || link !== this.#name.link || count === undefined) return
    if (last > count.gone || sentBytes > this.#sentBytes) return
    count.confirmed = Math.max(count.confirmed, last)
    this.#confirmedBytes = Math.max(this.#confirmedBytes, sentBytes)
    this.#isAnswering = true
  }

  #send(name: string, first: number, items: readonly Uint8Array[]): void {
    const sentBytes = this.#sentBytes
    const wantsReceipt = items.length === 0 || sentBytes - this.#askedAtBytes >= RECEIPT_EVERY_BYTES
    if (wantsReceipt) this.#askedAtBytes = sentBytes
    const { boot, link } = this.#name
    const { confirmed } = this.#countOf(name)
    this.#transmit({
      type: 'channelBatch',
      term: 0,
      boot,
      link,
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

  #countOf(name: string): Count {
    let count = this.#counts.get(name)
    if (count === undefined) this.#counts.set(name, (count = { gone: 0, confirmed: 0 }))
    return count
  }

  #unconfirmed(): readonly (readonly [string, Count])[] {
    return [...this.#counts].filter(([, { gone, confirmed }]) => gone > confirmed)
  }
}
