// One node's endpoint in a memory network. Two nodes exchange hellos on first contact, as over TCP, and stay
// disconnected if either refuses. When a node stops, its connected peers see a connection reset, so they needn't wait
// for an election timeout. Peers that it can't reach see the reset when it reconnects after a restart.
import { decodeMessage, encodeMessage, messageLane } from '../../codec/message-codec.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Transport, TransportLocal } from '../../interfaces/transport.js'
import { monotonicNow } from '../../base/timers.js'
import { refusalHintOf } from '../../base/values.js'
import type { Links } from './links.js'
import type { Mailbox } from './mailbox.js'
import { refuse } from '../../base/option-checks.js'

/** State shared by all transports of one network. */
export interface Exchange {
  readonly links: Links
  readonly mailbox: Mailbox
  readonly started: Map<NodeId, MemoryTransport>
}

/** Maximum message size in bytes, the same as for a TCP frame. */
const MAX_MESSAGE_BYTES = 8 * 1024 * 1024
/** Maximum bytes in flight from one node to another. Further messages are dropped, as by a full queue. */
const MAX_QUEUED_BYTES = 16 * 1024 * 1024
/** Time to wait after a refused handshake before trying again, in ms. */
const REFUSED_RETRY_MS = 100
/** That wait also ends after this many dropped messages, because under a manual clock hardly any real time passes. */
const REFUSED_DROPS = 4

/** The connection state between this transport and one incarnation of a peer. */
interface Link {
  readonly peer: MemoryTransport
  queuedBytes: number
  state: 'new' | 'met' | 'refused'
  retryAtMs: number
  /** Messages dropped since the last handshake was refused. */
  droppedCount: number
  /** Delivery time of the last message in each lane, used to preserve order. */
  readonly lastDueMs: { control: number; bulk: number }
}

export class MemoryTransport implements Transport {
  readonly maxMessageBytes: number = MAX_MESSAGE_BYTES
  readonly #id: NodeId
  readonly #exchange: Exchange
  readonly #links = new Map<NodeId, Link>()
  /** Peers whose old connection has not been reported as reset yet. */
  readonly #pendingResets = new Set<NodeId>()
  #local: TransportLocal | null = null
  #isStopped = false
  #hasAnnouncedStop = false

  constructor(id: NodeId, exchange: Exchange) {
    this.#id = id
    this.#exchange = exchange
  }

  async start(local: TransportLocal): Promise<void> {
    if (this.#isStopped || this.#local !== null) {
      refuse(`The transport of '${this.#id}' was used before: each run needs a new one from the network.`)
    }
    if (local.id !== this.#id) refuse(`The transport of '${this.#id}' was given to node '${local.id}'.`)
    if (this.#exchange.started.has(this.#id)) {
      refuse(`A node '${this.#id}' runs on this network already: stop it first.`)
    }
    this.#local = local
    this.#exchange.started.set(this.#id, this)
  }

  send(to: { readonly id: NodeId }, message: Message): void {
    const { links, mailbox, started } = this.#exchange
    const peer = started.get(to.id)
    if (!this.#isRunning || peer === undefined || peer === this) return
    if (!links.reaches(this.#id, to.id) || links.loses()) return
    const bytes = encodeOrDrop(message)
    const link = this.#linkTo(peer)
    if (
      bytes === null ||
      bytes.byteLength > MAX_MESSAGE_BYTES ||
      link.queuedBytes + bytes.byteLength > MAX_QUEUED_BYTES
    ) {
      return
    }
    link.queuedBytes += bytes.byteLength
    const lane = messageLane(message)
    const delayMs = links.latencyMs()
    // If an earlier message in this lane was delayed, delay this one too, so that it can't overtake.
    const isDelayed = delayMs > 0 || link.lastDueMs[lane] > 0
    const dueAtMs = !isDelayed ? 0 : Math.max(link.lastDueMs[lane], monotonicNow() + delayMs)
    link.lastDueMs[lane] = dueAtMs
    const deliver = (): void => {
      link.queuedBytes -= bytes.byteLength
      peer.#arrive(this, bytes)
    }
    mailbox.post(lane, { dueAtMs, deliver })
  }

  /** Identifies the node at `address`, which in a memory network is a node id. */
  async whoIsAt(address: string): Promise<NodeId> {
    const peer = this.#exchange.started.get(address)
    const { links } = this.#exchange
    const noAnswer = `no node '${address}' answers on this network`
    if (!this.#isRunning || peer === undefined) throw new Error(noAnswer)
    if (!links.reaches(this.#id, address) || !links.reaches(address, this.#id)) {
      throw new RaftError('RAFT_TIMEOUT', noAnswer)
    }
    if (!peer.#accepts(this) || !this.#accepts(peer)) {
      throw new RaftError('RAFT_IDENTITY', 'one of the two nodes refuses the other (RAFT_IDENTITY)')
    }
    return address
  }

  async announceStop(): Promise<void> {
    this.#hasAnnouncedStop = true
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    const { links, mailbox, started } = this.#exchange
    if (started.get(this.#id) === this) started.delete(this.#id)
    for (const { peer, state } of this.#links.values()) {
      if (state !== 'met' || !links.reaches(this.#id, peer.#id)) continue
      // Queue the reset after the messages already sent, like the end of a stream.
      mailbox.post('bulk', { dueAtMs: 0, deliver: () => peer.#onPeerStopped(this) })
    }
    this.#links.clear()
  }

  get #isRunning(): boolean {
    return this.#local !== null && !this.#isStopped
  }

  #linkTo(peer: MemoryTransport): Link {
    const known = this.#links.get(peer.#id)
    if (known?.peer === peer) return known
    // The peer has restarted, and this node missed its stop because it was unreachable then. Report the connection
    // reset now.
    if (known?.state === 'met') this.#reportResetLater(peer.#id)
    const lastDueMs = { control: 0, bulk: 0 }
    const link: Link = { peer, queuedBytes: 0, state: 'new', retryAtMs: 0, droppedCount: 0, lastDueMs }
    this.#links.set(peer.#id, link)
    return link
  }

  /**
   * Reports a connection reset to the node asynchronously, so that the node is never re-entered while it calls the
   * transport.
   */
  #reportResetLater(id: NodeId): void {
    this.#pendingResets.add(id)
    this.#exchange.mailbox.post('control', { dueAtMs: 0, deliver: () => this.#flushReset(id) })
  }

  #flushReset(id: NodeId): void {
    if (this.#pendingResets.delete(id) && this.#isRunning) this.#local?.peerStatus(id, 'reset')
  }

  #arrive(sender: MemoryTransport, bytes: Uint8Array): void {
    if (!this.#isRunning || !this.#exchange.links.reaches(sender.#id, this.#id)) return
    if (this.#handshake(sender)) this.#local?.receive(sender.#id, decodeMessage(bytes))
  }

  /** Performs the handshake if needed, and returns whether both nodes have accepted each other's hello. */
  #handshake(sender: MemoryTransport): boolean {
    const link = this.#links.get(sender.#id)
    if (link?.peer === sender && link.state === 'met') return true
    // Messages sent before a stop are still delivered, but a stopped node can't complete a new handshake.
    if (!sender.#isRunning) return false
    const own = this.#linkTo(sender)
    const theirs = sender.#linkTo(this)
    const now = monotonicNow()
    if (own.state === 'refused' && now < own.retryAtMs && own.droppedCount < REFUSED_DROPS) {
      own.droppedCount += 1
      return false
    }
    const isAccepted = this.#accepts(sender) && sender.#accepts(this)
    for (const end of [own, theirs]) {
      end.state = isAccepted ? 'met' : 'refused'
      end.retryAtMs = now + REFUSED_RETRY_MS
      end.droppedCount = 0
    }
    if (isAccepted) {
      // A reset reported after `up` would make the node regard a connected peer as disconnected.
      this.#flushReset(sender.#id)
      sender.#flushReset(this.#id)
      this.#local?.peerStatus(sender.#id, 'up')
      sender.#local?.peerStatus(this.#id, 'up')
    }
    return isAccepted
  }

  #accepts(peer: MemoryTransport): boolean {
    const hello = peer.#local?.hello
    if (hello === undefined || this.#local === null) return false
    try {
      return this.#local.accept(hello.slice()) === peer.#id
    } catch (error) {
      // The node reports the reason itself. For the transport, the handshake has simply failed.
      const hint = refusalHintOf(error)
      if (hint !== null) peer.#local?.receiveRefusalHint?.(hint, this.#id)
      return false
    }
  }

  #onPeerStopped(peer: MemoryTransport): void {
    const link = this.#links.get(peer.#id)
    if (link?.peer !== peer) return
    this.#links.delete(peer.#id)
    if (this.#isRunning && link.state === 'met') this.#local?.peerStatus(peer.#id, 'reset', peer.#hasAnnouncedStop)
  }
}

/** Encodes a message, or returns null so that it is dropped, because `send` must never throw. */
function encodeOrDrop(message: Message): Uint8Array | null {
  try {
    return encodeMessage(message)
  } catch {
    return null
  }
}
