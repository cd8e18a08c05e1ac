// The entry point of this room: application messages, as bytes, between the members that are currently up. They bypass the core and the
// log, and need neither a leader nor a majority. Until somebody sends or listens, it sends nothing and has no timer.
import { CHANNELS_SINCE } from '../../codec/message-layout.js'
import type { ChannelBatch, ChannelReceipt } from '../../core/channel-messages.js'
import type { Message, ReadIndexRequest } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { Timer } from '../../interfaces/clock.js'
import { surelyTakenBytes } from '../options/limits.js'
import type { Peers } from '../peers/peers.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { turnScheduler } from '../platform/system-clock.js'
import type { Component, NodeRuntime } from '../runtime/runtime.js'
import { Arrivals } from './arrivals.js'
import { CHANNEL_LIMITS } from './limits.js'
import { Link } from './link.js'

/**
 * Opens a connection, whose hello says whether the peer knows channels: followers have none to each other. Every release refuses this read,
 * since nobody leads term 0, and that answer shows that the connection works. No run of a node has boot 0.
 */
const KNOCK: ReadIndexRequest = { type: 'readIndexRequest', term: 0, boot: 0, number: 0, byLease: false }

/** Maximum number of older peers that we remember having warned about. More than a cluster has members. */
const MAX_WARNED = 128

/** A listener on a channel. Called within the transport's own calls, so it runs no application code. */
export interface Receiver {
  /** @param missed - how many messages from that sender were lost right before these */
  take(from: NodeId, items: readonly Uint8Array[], missed: number): void
  /** The node has stopped, or failed with that error. */
  end(failure: unknown): void
}

export class Channels implements Component {
  readonly #runtime: NodeRuntime
  readonly #peers: Pick<Peers, 'protocolOf'>
  readonly #boot: number
  readonly #arrivals = new Arrivals()
  readonly #receivers = new Map<string, Set<Receiver>>()
  readonly #names = new Set<string>()
  /** Links to members, and to other nodes while they are connected. */
  readonly #links = new Map<NodeId, Link>()
  readonly #knocked = new Set<NodeId>()
  readonly #warned = new BoundedMap<NodeId, true>(MAX_WARNED)
  /** They are sent in the next turn: a transport is never called re-entrantly (H99). */
  #receipts: (readonly [NodeId, ChannelReceipt])[] = []
  #linkCount = 0
  #ticks = 0
  #timer: Timer | null = null
  #scheduleTurn: ((turn: () => void) => void) | null = null
  #isTurnDue = false

  constructor(runtime: NodeRuntime, peers: Pick<Peers, 'protocolOf'>, boot: number) {
    this.#runtime = runtime
    this.#peers = peers
    this.#boot = boot
  }

  /**
   * Takes ownership of `data`. Everything sent in one turn of the event loop goes out together.
   * @param to - null for all members, including this node
   * @throws RaftError RAFT_TOO_LARGE, RAFT_OVERLOADED
   */
  send(name: string, data: Uint8Array, to: NodeId | null): void {
    this.#admit(name, data)
    const { id } = this.#runtime.options
    if (to === null || to === id) this.#deliver(name, id, [data], 0)
    const posted = { name, data, tick: this.#ticks }
    if (to === null) for (const member of this.#members) this.#linkTo(member.id)?.post(posted)
    else if (this.#isKnown(to)) this.#linkTo(to)?.post(posted)
    if (this.#links.size === 0) return
    this.#askForTurn()
    this.#askForTick()
  }

  /** Returns a function that stops listening. */
  listen(name: string, receiver: Receiver): () => void {
    // A peer that failed to dial this node while it was away would otherwise back off before its next attempt.
    if (this.#receivers.size === 0) for (const { id } of this.#members) this.#knockAt(id)
    const all = this.#receivers.get(name) ?? new Set()
    this.#receivers.set(name, all.add(receiver))
    return () => {
      if (all.delete(receiver) && all.size === 0) this.#receivers.delete(name)
    }
  }

  /** Whether the message was for this room. */
  intercepts(from: NodeId, message: Message): boolean {
    switch (message.type) {
      case 'channelBatch':
        this.#onBatch(from, message)
        return true
      case 'channelReceipt':
        this.#links.get(from)?.confirm(message)
        this.#askForTurn()
        return true
      case 'readIndexResponse':
        if (message.boot !== KNOCK.boot) return false
        this.#askForTurn()
        return true
      default:
        return false
    }
  }

  /** What was sent just before a stop still goes out. */
  close(failure?: unknown): void {
    if (failure === undefined) this.#turn()
    this.#timer?.cancel()
    this.#links.clear()
    for (const all of [...this.#receivers.values()]) for (const receiver of [...all]) receiver.end(failure)
  }

  /** It uses no store. */
  async idle(): Promise<void> {}

  get #members(): readonly { readonly id: NodeId }[] {
    return this.#runtime.configuration?.members ?? []
  }

  /** Every peer takes a batch whose name and items have this size. */
  get #maxBytes(): number {
    return surelyTakenBytes(this.#runtime.settings.limits)
  }

  #admit(name: string, { length }: Uint8Array): void {
    const maxBytes = Math.min(CHANNEL_LIMITS.messageBytes, this.#maxBytes - 2 * name.length)
    if (length > maxBytes) {
      const advice = 'keep large things in a file or a store, and send their name'
      const text = `the message takes ${length} bytes, and channel '${name}' carries up to ${maxBytes}: ${advice}`
      throw new RaftError('RAFT_TOO_LARGE', text)
    }
    if (this.#names.size === CHANNEL_LIMITS.names && !this.#names.has(name)) {
      const advice = 'use one channel, and say in each message what it is about'
      const text = `this process has sent on ${CHANNEL_LIMITS.names} channels, and '${name}' would be one more: ${advice}`
      throw new RaftError('RAFT_OVERLOADED', text, { retryable: false })
    }
    this.#names.add(name)
  }

  /** A process that has just joined may ask for an answer before this node has heard that it is a member. */
  #isKnown(peer: NodeId): boolean {
    return this.#peers.protocolOf(peer) !== null || this.#members.some(({ id }) => id === peer)
  }

  /** Null for this node itself. */
  #linkTo(peer: NodeId): Link | null {
    if (peer === this.#runtime.options.id) return null
    let link = this.#links.get(peer)
    if (link === undefined) {
      this.#linkCount += 1
      link = new Link({ boot: this.#boot, link: this.#linkCount }, (batch) => this.#runtime.send(peer, batch))
      this.#links.set(peer, link)
    }
    return link
  }

  #onBatch(from: NodeId, batch: ChannelBatch): void {
    const { boot, link, sentBytes, name, first, items } = batch
    const missed = this.#arrivals.missedBefore(from, batch)
    if (missed !== null) this.#deliver(name, from, items, missed)
    if (!batch.wantsReceipt) return
    const last = first - 1 + items.length
    this.#receipts.push([from, { type: 'channelReceipt', term: 0, boot, link, sentBytes, name, last }])
    this.#askForTurn()
  }

  #deliver(name: string, from: NodeId, items: readonly Uint8Array[], missed: number): void {
    for (const receiver of this.#receivers.get(name) ?? []) receiver.take(from, items, missed)
  }

  #askForTurn(): void {
    if (this.#isTurnDue) return
    this.#isTurnDue = true
    this.#scheduleTurn ??= turnScheduler(this.#runtime.clock)
    this.#scheduleTurn(() => this.#turn())
  }

  #turn(): void {
    this.#isTurnDue = false
    for (const [to, receipt] of this.#receipts.splice(0)) this.#runtime.send(to, receipt)
    for (const [peer, link] of this.#links) {
      if (this.#isOpen(peer)) link.pump(this.#maxBytes)
      else if (!this.#knocked.has(peer) && !link.isSettled) this.#knockAt(peer)
    }
  }

  #askForTick(): void {
    const { clock } = this.#runtime
    this.#timer ??= clock.schedule(clock.now() + CHANNEL_LIMITS.tickMs, () => this.#tick())
  }

  #tick(): void {
    this.#timer = null
    this.#ticks += 1
    this.#knocked.clear()
    for (const [peer, link] of this.#links) {
      if (this.#isKnown(peer)) link.expire(this.#ticks - CHANNEL_LIMITS.waitingTicks)
      else this.#links.delete(peer)
    }
    this.#turn()
    for (const [peer, link] of this.#links) {
      if (this.#isOpen(peer)) link.ask()
      if (!link.isSettled) this.#askForTick()
    }
  }

  /**
   * Only the hello of a connection that is up counts: since an earlier one the peer may have been upgraded, or rolled back. Forgets the
   * link to a peer that doesn't support channels.
   */
  #isOpen(peer: NodeId): boolean {
    const version = this.#peers.protocolOf(peer)
    if (version === null || version >= CHANNELS_SINCE) return version !== null
    this.#links.delete(peer)
    if (this.#warned.has(peer)) return false
    this.#warned.set(peer, true)
    const { id, logger } = this.#runtime.options
    logger.warn({ node: id, peer }, 'Peer runs a release without channels, and gets no messages until it is upgraded')
    return false
  }

  #knockAt(peer: NodeId): void {
    if (peer === this.#runtime.options.id || this.#peers.protocolOf(peer) !== null) return
    if (this.#links.has(peer)) this.#knocked.add(peer)
    this.#runtime.send(peer, KNOCK)
  }
}
