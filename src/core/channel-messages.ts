// The messages of channels, as plain data. They are among those between nodes, but the node takes them before its core.
import type { Term } from './types.js'

/**
 * Messages of the application on one channel, numbered from `first`. Without items it only tells that number, so that a loss after which
 * nothing came is noticed. Since version 5 of the protocol.
 */
export interface ChannelBatch {
  readonly type: 'channelBatch'
  /** Always 0: no term matters to a channel. */
  readonly term: Term
  readonly boot: number
  /** With `boot` it names the count. It changes when the sender has forgotten the receiver, and counts from 1 again. */
  readonly link: number
  /** Of all channels of this link so far, this batch included. */
  readonly sentBytes: number
  readonly wantsReceipt: boolean
  /** Of the channel. */
  readonly name: string
  /** The highest `last` of a receipt so far: a receiver that has restarted counts its losses from there. */
  readonly confirmed: number
  readonly first: number
  readonly items: readonly Uint8Array[]
}

/** A ChannelBatch has arrived. It repeats the fields of that batch. Since version 5 of the protocol. */
export interface ChannelReceipt {
  readonly type: 'channelReceipt'
  /** Always 0. */
  readonly term: Term
  readonly boot: number
  readonly link: number
  readonly sentBytes: number
  readonly name: string
  /** The number of its last item; `first - 1` if it had none. */
  readonly last: number
}
