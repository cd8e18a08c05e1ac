// What this node knows about each peer: whether it is connected, its latest handshake message (hello), and why it was
// last refused. This is the node's only such record, and it decides nothing. Each kind of fact has its own size limit,
// so that many refused peers can't evict what is known about accepted ones.
import type { NodeId } from '../../core/types.js'
import type { Clock } from '../../interfaces/clock.js'
import { BoundedMap } from '../../base/bounded-map.js'
import type { RefusedHello } from '../runtime/runtime.js'
import type { PeerTraits } from './store-identity.js'

/**
 * Maximum number of peers for which each kind of fact is kept; the oldest are evicted. Far above the maximum cluster
 * size, because most processes that exit never return under the same id.
 */
export const MAX_PEERS: number = 1_024
/** Maximum number of ids whose last refusal is kept; the oldest are evicted. Exceeds the maximum cluster size. */
export const MAX_REFUSALS: number = 128

/** One incarnation of a node, from a start to the next stop. */
export interface Run {
  readonly storeId: string
  readonly bootCount: number
  /** Distinguishes two incarnations with the same boot count. */
  readonly run: string
}

/** The contents of a peer's latest hello. */
export interface PeerHello extends Run, PeerTraits {
  /** When the hello was received, on the monotonic clock. */
  readonly at: number
  readonly clusterId: string
  /** The bootstrap nonce of the peer's cluster; '' if it has none. */
  readonly nonce: string
  /** The nonce of the cluster that the peer will create; '' unless it is the bootstrap node. */
  readonly offeredNonce: string
  /** Whether the peer was started with a bootstrap list and doesn't belong to a cluster yet. */
  readonly hasList: boolean
  /** Whether the peer's current store was empty in this hello or an earlier hello. */
  readonly wasEmpty: boolean
  /** The largest message that the peer accepts. */
  readonly maxMessageBytes: number
  /** Whether the peer speaks this release's version of the protocol, and not just the previous one. */
  readonly hasNewProtocol: boolean
}

export class PeerTable {
  readonly #clock: Clock
  /** When each connected peer's connection came up, in ms. */
  readonly #connectedSince = new BoundedMap<NodeId, number>(MAX_PEERS)
  /** The peers whose connection has ended, each with the time at which it closed the connection (see `resetAt`). */
  readonly #unreachable = new BoundedMap<NodeId, number>(MAX_PEERS)
  /** The peers that have replied to a bootstrap `CONNECT_PROBE` since the transport last reported their status. */
  readonly #responding = new BoundedMap<NodeId, true>(MAX_PEERS)
  readonly #hellos = new BoundedMap<NodeId, PeerHello>(MAX_PEERS)
  readonly #refusals = new BoundedMap<NodeId, RefusedHello>(MAX_REFUSALS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Records a connection status that the transport has reported. */
  onStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
    this.#responding.delete(peer)
    if (status === 'up') {
      this.#unreachable.delete(peer)
      if (!this.isConnected(peer)) this.#connectedSince.set(peer, this.#clock.now())
    } else {
      this.#connectedSince.delete(peer)
      this.#unreachable.set(peer, status === 'reset' ? this.#clock.now() : this.resetAt(peer))
    }
  }

  /** Records that the peer has replied to a `CONNECT_PROBE` message. */
  onProbeResponse(peer: NodeId): void {
    this.#responding.set(peer, true)
  }

  /** The peers whose connection is up, in the order in which they connected. */
  get connected(): readonly NodeId[] {
    return [...this.#connectedSince.keys()]
  }

  /** Returns the peers whose connection has been up for at least `ms`. */
  connectedFor(ms: number): readonly NodeId[] {
    const now = this.#clock.now()
    return [...this.#connectedSince].filter(([, since]) => now - since >= ms).map(([peer]) => peer)
  }

  /** Returns when the peer's connection came up, in ms; null if it isn't connected. */
  connectedSince(peer: NodeId): number | null {
    return this.#connectedSince.get(peer) ?? null
  }

  isConnected(peer: NodeId): boolean {
    return this.#connectedSince.has(peer)
  }

  /**
   * Whether the peer is connected or has replied to a `CONNECT_PROBE` message. A transport may report the end
   * of an old connection after its replacement is up, and then never reports `up` again. Only a reply shows that such a
   * peer is reachable.
   */
  isPresent(peer: NodeId): boolean {
    return this.isConnected(peer) || this.#responding.has(peer)
  }

  /** Whether the last status reported for the peer was the end of a connection. False if none was reported. */
  isUnreachable(peer: NodeId): boolean {
    return this.#unreachable.has(peer)
  }

  /** Returns when the peer closed its connection, in ms; -Infinity if it didn't, or has reconnected. */
  resetAt(peer: NodeId): number {
    return this.#unreachable.get(peer) ?? Number.NEGATIVE_INFINITY
  }

  /** Records a hello that has passed the identity checks. */
  onHello(peer: NodeId, hello: PeerHello): void {
    if (this.#hellos.size >= MAX_PEERS && !this.#hellos.has(peer)) {
      // Never evict the hello of a connected peer. A peer sends one hello per connection, so the oldest often belongs
      // to a long-lived voter. Without that hello, this node couldn't check the voter's store id, and its channels
      // would treat the voter as disconnected.
      const evicted = [...this.#hellos.keys()].find((id) => !this.isConnected(id))
      if (evicted !== undefined) this.#hellos.delete(evicted)
    }
    this.#hellos.set(peer, hello)
  }

  /** Returns the peer's latest valid hello; null if there is none. */
  helloOf(peer: NodeId): PeerHello | null {
    return this.#hellos.get(peer) ?? null
  }

  /** Whether the peer is known to speak this release's version of the protocol. */
  hasNewProtocol(peer: NodeId): boolean {
    return this.helloOf(peer)?.hasNewProtocol === true
  }

  /** The latest valid hello of each peer, oldest first. */
  get hellos(): readonly (readonly [NodeId, PeerHello])[] {
    return [...this.#hellos]
  }

  /** Records that this node has refused a hello that claimed the id `peer`. */
  onRefused(peer: NodeId, refusal: Omit<RefusedHello, 'at'>): void {
    this.#refusals.set(peer, { ...refusal, at: this.#clock.now() })
  }

  /** Clears the last refusal of `peer`, whose handshake has now succeeded. */
  onAccepted(peer: NodeId): void {
    this.#refusals.delete(peer)
  }

  /**
   * Returns the last refusal of a node claiming the id `peer`; null if it is older than `withinMs`, or a node with that
   * id was accepted since.
   */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null {
    const refusal = this.#refusals.get(peer)
    return refusal === undefined || this.#clock.now() - refusal.at > withinMs ? null : refusal
  }
}
