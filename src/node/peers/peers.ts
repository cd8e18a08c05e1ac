// The door of this room: who this node is, whom it hears, and what it sends. Makes the parts of the room and wires them to each
// other. No rule of the protocol is decided here.
import type { FoundEvent, OutboundDroppedEvent, PeerStatusEvent, ReceiveEvent, Timeless } from '../../core/event.js'
import type { Envelope, InstallSnapshot, Message } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, NodeId } from '../../core/types.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import type { NodeLog } from '../log/node-log.js'
import type { FixedOptions } from '../options/options.js'
import type { Settings } from '../options/settings.js'
import type { RefusedHello, Room } from '../wire/wire.js'
import type { NodeRules } from '../rules/node-rules.js'
import { AddressClaims } from './address-claims.js'
import { AddressBook } from './address-book.js'
import { Founding } from './founding.js'
import { Identity } from './identity.js'
import { Joining } from './joining.js'
import { Inbound, type PeerNews } from './inbound.js'
import { MessageSpans } from './message-spans.js'
import { Outbound } from './outbound.js'
import { bootNumber } from './store-identity.js'

/** Election timeouts after which a voter that can be reached should have answered a candidate. */
const DEAF_TIMEOUTS = 5

interface PeersContext {
  readonly options: FixedOptions & { readonly settings: Settings }
  /** The identity that the store of this node holds. */
  readonly identity: StoreIdentity
  readonly rules: NodeRules
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  /** The configuration in force, whenever it is asked for. */
  readonly configuration: () => Configuration | null
  readonly log: Pick<NodeLog, 'cache' | 'reader' | 'writeIdentity'>
  readonly news: PeerNews
  /** The node has ended: nothing is heard any more. */
  readonly isClosed: () => boolean
  /** Whether another room took the message, so that the core doesn't get it. */
  readonly intercepts: (from: NodeId, message: Message) => boolean
  /** Into the inbox. */
  readonly push: (event: Timeless<ReceiveEvent | PeerStatusEvent | FoundEvent | OutboundDroppedEvent>) => void
  readonly onFailure: (error: unknown) => void
}

/** What `status()` needs of a refusal. */
interface RefusalFacts extends Pick<RefusedHello, 'storeId' | 'isEmpty'> {
  readonly error: { readonly message: string }
}

/** What `status()` says about the peers. */
export interface PeerFacts {
  readonly clusterId: string
  /** Empty while there is none. */
  readonly foundingId: string
  /** What this one waits for before it has a cluster, in words; null when it does not wait. */
  readonly founding: string | null
  /** There is no configuration, or not the one that was listed yet: nobody leads that. */
  readonly hidesLeader: boolean
  /** The last peer that was refused, or null. */
  readonly lastRefusal: string | null
  /** Peers whose connection is up. */
  readonly connected: readonly NodeId[]
  /** Peers whose connection has been up for several election timeouts. */
  readonly longConnected: readonly NodeId[]
  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  readonly refusalOf: (peer: NodeId, withinMs: number) => RefusalFacts | null
  /** The shortest time in which a peer lately answered a heartbeat, ms; null for none. */
  readonly roundTripMs: (peer: NodeId) => number | null
}

export class Peers implements Room {
  readonly #context: PeersContext
  readonly #identity: Identity
  readonly #addresses: AddressBook
  readonly #founding: Founding
  readonly #joining: Joining
  readonly #inbound: Inbound
  readonly #outbound: Outbound
  /** Null where nobody traces single messages. */
  readonly #traced: MessageSpans | null

  constructor(context: PeersContext) {
    this.#context = context
    const { options, identity, rules, state, configuration, log, onFailure, push } = context
    const { clock, settings, transport, messageSpans } = options
    this.#traced = messageSpans === null ? null : new MessageSpans(messageSpans)
    this.#identity = new Identity(options, identity, configuration, rules)
    this.#addresses = new AddressBook({
      ...{ options, configuration, boot: identity.bootCount },
      isFollowing: () => state.role === 'follower' && state.leaderId !== null,
    })
    this.#founding = this.#makeFounding()
    this.#joining = new Joining({
      ...{ options, settings, clock, state, boot: bootNumber(identity) },
      awaitsFounding: () => options.bootstrap !== null && this.#identity.foundedPeers.length === 0,
    })
    this.#inbound = this.#makeInbound()
    this.#outbound = new Outbound({
      ...{ transport, clock, settings, state, rules, onFailure, traced: this.#traced },
      destination: (peer) => this.#addresses.destination(peer),
      speaks: (peer, version) => version <= (this.#identity.heardOf(peer)?.maxVersion ?? 1),
      cache: log.cache,
      reader: log.reader,
      onDropped: (peer, index) => push({ type: 'outboundDropped', peer, index }),
    })
  }

  /** What the transport is given. */
  get local(): TransportLocal {
    return this.#inbound.local
  }

  get clusterId(): string {
    return this.#identity.clusterId
  }

  /** This node leads the cluster that it founds, and brings in its first members. */
  get isFounding(): boolean {
    return this.#founding.isUnderWay
  }

  /** There is no configuration, or not the one that was listed yet: nobody leads that. */
  get hidesLeader(): boolean {
    return this.#founding.hidesLeader
  }

  /** Whether the leader drops what this node sends on to it. */
  get isTakenForStranger(): boolean {
    return this.#identity.isTakenForStranger
  }

  /** Peers whose connection is up. */
  get connected(): readonly NodeId[] {
    return this.#inbound.connected
  }

  get facts(): PeerFacts {
    const { settings } = this.#context.options
    return {
      clusterId: this.clusterId,
      foundingId: this.#identity.foundingId,
      founding: this.#joining.explanation ?? this.#founding.explanation,
      hidesLeader: this.hidesLeader,
      lastRefusal: this.#inbound.lastRefusal,
      connected: this.connected,
      longConnected: this.#inbound.connectedFor(DEAF_TIMEOUTS * settings.electionTimeoutMs),
      refusalOf: (peer, withinMs) => this.refusalOf(peer, withinMs),
      roundTripMs: (peer) => this.#inbound.roundTripMs(peer),
    }
  }

  /** Time begins to count. */
  begin(): void {
    this.#founding.begin()
    this.#joining.begin()
  }

  /** Sends what may leave now; ranges of entries as far as windows and cache allow. */
  send(envelopes: readonly Envelope[]): void {
    this.#outbound.send(envelopes)
  }

  sendSnapshot(to: NodeId, message: InstallSnapshot): void {
    this.#outbound.sendSnapshot(to, message)
  }

  /** Goes on with what was held back. */
  pump(): void {
    this.#outbound.pump()
  }

  /** This voter is about to promise a lease of that length: stores the promise first. */
  promise(leasePromiseMs: number): void {
    this.#context.log.writeIdentity(this.#identity.promised(leasePromiseMs))
  }

  /** The cluster that this node founded holds its first members. */
  founded(): void {
    this.#context.log.writeIdentity(this.#identity.founded())
  }

  /** Which news of the core may be told while the cluster is being founded. */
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

  close(): void {
    this.#founding.close()
    this.#joining.close()
    this.#outbound.close()
    this.#traced?.close()
  }

  /** The log reads the entries for peers, and waits for its own reads. */
  async idle(): Promise<void> {}

  #makeFounding(): Founding {
    const { options, rules, state, push } = this.#context
    const { id, bootstrap, settings, clock, logger, transport } = options
    return new Founding({
      ...{ id, bootstrap, settings, clock, logger, rules, state },
      identity: this.#identity,
      send: (to, message) => transport.send(this.#addresses.placesOf(to), message),
      found: (members) => push({ type: 'found', members }),
    })
  }

  #makeInbound(): Inbound {
    const { options, state, news, isClosed, push, intercepts, log, configuration } = this.#context
    const claims = new AddressClaims({
      ...{ transport: options.transport, state, configuration },
      receive: (from, message) => push({ type: 'receive', from, message }),
      send: (to, message) => this.#outbound.send([{ to, message }]),
    })
    return new Inbound({
      ...{ id: options.id, clock: options.clock, state, isClosed, push },
      identity: this.#identity,
      narrator: news,
      adopt: (identity) => log.writeIdentity(identity),
      holdsBack: (from, message) =>
        this.#joining.intercepts(message) || intercepts(from, message) || claims.intercepts(from, message),
      onHeard: (peer, message) => {
        this.#addresses.heard(peer, message)
        this.#traced?.received(peer, message)
      },
      onPeerStatus: (peer, status) => this.#founding.onPeerStatus(peer, status),
    })
  }
}
