// The messages of channels, as plain data. They travel between nodes like other messages, but the node intercepts them before they reach the core.
import type { Term } from './types.js'

/**
 * Application messages on one channel, numbered from `first`. A batch without items only announces that number, so that the loss of the
 * last messages is noticed. Since version 5 of the protocol.
 */
export interface ChannelBatch {
  readonly type: 'channelBatch'
  /** Always 0: channels don't use terms. */
  readonly term: Term
  readonly boot: number
  /** Together with `boot`, identifies the numbering. It changes when the sender has forgotten the receiver, and counts from 1 again. */
  readonly link: number
  /** Bytes sent on all channels of this link so far, including this batch. */
  readonly sentBytes: number
  readonly wantsReceipt: boolean
  /** The channel's name. */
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
