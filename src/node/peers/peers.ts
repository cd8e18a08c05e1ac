// The entry point of this room: this node's identity, which peers it accepts, and what it sends. Creates the room's parts. No protocol rule
// is decided here.
import type { Envelope, InstallSnapshot } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { NodeId } from '../../core/types.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import type { NodeLog } from '../log/node-log.js'
import { AddressClaims } from './address-claims.js'
import { AddressBook } from './address-book.js'
import { Bootstrap } from './bootstrap.js'
import { Identity } from './identity.js'
import { Joining } from './joining.js'
import { Inbound } from './inbound.js'
import { MessageSpans } from './message-spans.js'
import { Outbound } from './outbound.js'
import { bootNumber } from './store-identity.js'
import type { PeersRuntime, RefusedHello, Component } from '../runtime/runtime.js'

/** Election timeouts after which a voter that can be reached should have answered a candidate. */
export const DEAF_TIMEOUTS: number = 5

type Log = Pick<NodeLog, 'cache' | 'reader' | 'writeIdentity'>

/** What `status()` needs to know about a refusal. */
interface RefusalFacts extends Pick<RefusedHello, 'storeId' | 'isEmpty'> {
  readonly error: { readonly message: string }
}

/** What `status()` says about the peers. */
export interface PeerFacts {
  readonly clusterId: string
  /** Empty while there is none. */
  readonly foundingId: string
  /** A description of what this node is waiting for before it has a cluster; null if it isn't waiting. */
  readonly founding: string | null
  /** There is no configuration, or it doesn't match the bootstrap list yet, so no leader is reported. */
  readonly hidesLeader: boolean
  /** The last peer that was refused, or null. */
  readonly lastRefusal: string | null
  /** Peers whose connection is up. */
  readonly connected: readonly NodeId[]
  /** Peers whose connection has been up for several election timeouts; none during the first start, which may just be slow. */
  readonly longConnected: readonly NodeId[]
  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  readonly refusalOf: (peer: NodeId, withinMs: number) => RefusalFacts | null
  /** Members under whose id a node with a later store is connected. */
  readonly withLaterStore: readonly NodeId[]
  /** A peer's shortest recent heartbeat round trip, ms; null for none. */
  readonly roundTripMs: (peer: NodeId) => number | null
}

export class Peers implements Component {
  readonly #runtime: PeersRuntime
  readonly #log: Log
  readonly #identity: Identity
  readonly #addresses: AddressBook
  readonly #founding: Bootstrap
  readonly #joining: Joining
  readonly #inbound: Inbound
  readonly #outbound: Outbound
  /** Null unless individual messages are traced. */
  readonly #traced: MessageSpans | null

  /** @param stored - the identity that the store of this node holds */
  constructor(runtime: PeersRuntime, stored: StoreIdentity, log: Log) {
    const { messageSpans } = runtime.options
    const traced = messageSpans === null ? null : new MessageSpans(messageSpans)
    const boot = bootNumber(stored)
    const identity = new Identity(runtime, stored)
    const addresses = new AddressBook(runtime, boot)
    const founding = new Bootstrap(runtime, identity, addresses)
    const joining = new Joining(runtime, identity, boot)
    const claims = new AddressClaims(runtime)
    this.#runtime = runtime
    this.#log = log
    this.#traced = traced
    this.#identity = identity
    this.#addresses = addresses
    this.#founding = founding
    this.#joining = joining
    this.#inbound = new Inbound(runtime, { identity, addresses, founding, joining, claims, log, traced })
    this.#outbound = new Outbound(runtime, { identity, addresses, cache: log.cache, reader: log.reader, traced })
  }

  /** What the transport is given. */
  get local(): TransportLocal {
    return this.#inbound.local
  }

  get clusterId(): string {
    return this.#identity.clusterId
  }

  /** This node leads the cluster that it is creating, and is adding its initial members. */
  get isFounding(): boolean {
    return this.#founding.isUnderWay
  }

  /** There is no configuration, or it doesn't match the bootstrap list yet, so no leader is reported. */
  get hidesLeader(): boolean {
    return this.#founding.hidesLeader
  }

  /** Whether the leader drops what this node forwards to it. */
  get isTakenForStranger(): boolean {
    return this.#identity.isTakenForStranger
  }

  /** Peers whose connection is up. */
  get connected(): readonly NodeId[] {
    return this.#inbound.connected
  }

  get facts(): PeerFacts {
    const { settings } = this.#runtime
    return {
      clusterId: this.clusterId,
      foundingId: this.#identity.foundingId,
      founding: this.#joining.explanation ?? this.#founding.explanation,
      hidesLeader: this.hidesLeader,
      lastRefusal: this.#inbound.lastRefusal,
      connected: this.connected,
      longConnected: this.#founding.isFirstStart
        ? []
        : this.#inbound.connectedFor(DEAF_TIMEOUTS * settings.electionTimeoutMs),
      refusalOf: (peer, withinMs) => this.refusalOf(peer, withinMs),
      withLaterStore: this.connected.filter((peer) => this.#identity.hasLaterStore(peer)),
      roundTripMs: (peer) => this.#inbound.roundTripMs(peer),
    }
  }

  /** Lets the voters know that this member is back. A leader that found it gone would wait up to a second before it dials again. */
  announce(): void {
    const { configuration, options, isClosed } = this.#runtime
    const members = isClosed ? [] : (configuration?.members ?? [])
    if (!members.some(({ id }) => id === options.id)) return
    for (const voter of members.filter(({ id, suffrage }) => suffrage === 'voter' && id !== options.id)) {
      try {
        options.transport.announceTo?.(this.#addresses.placesOf(voter))
      } catch {
        // The contract forbids exceptions. The leader will dial.
      }
    }
  }

  /** Starts the timers. */
  begin(): void {
    this.#founding.begin()
    this.#joining.begin()
  }

  /** @param nextNumber - numbers the requests that this node makes as a member */
  rejoin(nextNumber: () => number): void {
    this.#joining.rejoin(nextNumber)
  }

  /** Sends what may be sent now; ranges of entries as far as windows and cache allow. */
  send(envelopes: readonly Envelope[]): void {
    this.#outbound.send(envelopes)
  }

  sendSnapshot(to: NodeId, message: InstallSnapshot): void {
    this.#outbound.sendSnapshot(to, message)
  }

  /** Continues with what was held back. */
  pump(): void {
    this.#outbound.pump()
  }

  /** This voter is about to promise a lease of that length: stores the promise first. */
  promise(leasePromiseMs: number): void {
    this.#log.writeIdentity(this.#identity.promised(leasePromiseMs))
  }

  /** The cluster that this node created now has its initial members. */
  founded(): void {
    this.#log.writeIdentity(this.#identity.founded())
  }

  /** Which of the core's changes may be announced while the cluster is being created. */
  newsOf(output: Output): Pick<Output, 'roles' | 'leader'> {
    return this.#founding.newsOf(output)
  }

  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null {
    return this.#inbound.refusalOf(peer, withinMs)
  }

  /** The largest message that a peer accepts; Infinity when it never said so. */
  maxMessageBytesOf(peer: NodeId): number {
    return this.#identity.heardOf(peer)?.maxMessageBytes ?? Number.POSITIVE_INFINITY
  }

  /** The newest version of the protocol that a peer speaks; null while no connection to it is up. */
  protocolOf(peer: NodeId): number | null {
    return this.#inbound.isConnected(peer) ? (this.#identity.heardOf(peer)?.maxVersion ?? null) : null
  }

  close(): void {
    this.#founding.close()
    this.#joining.close()
    this.#outbound.close()
    this.#traced?.close()
  }

  /** The log reads the entries for peers, and waits for its own reads. */
  async idle(): Promise<void> {}
}
