// What the transport is given: who this node is, which peers it accepts, and the way into its inbox. Messages that no honest peer
// could send are dropped here.
import type { PeerStatusEvent, ReceiveEvent, Timeless } from '../../core/event.js'
import type { Message } from '../../core/messages.js'
import type { CoreView } from '../../core/state.js'
import type { NodeId, Term } from '../../core/types.js'
import { decodeHello } from '../../codec/hello.js'
import { isRaftError, type RaftError } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { AnswerTimes } from './answer-times.js'
import type { Identity } from './identity.js'
import { nonceOf } from './store-identity.js'
import type { RefusedHello } from '../wire/wire.js'

/** How far a peer's term may be ahead of ours: a damaged or hostile peer could otherwise use up all terms for good. */
const MAX_TERM_LEAD: number = 2 ** 32
/** The highest first term of a node without entries, which may have a lot to catch up. */
const MAX_FIRST_TERM: number = 2 ** 52

/** Ids whose last refusal is remembered, those refused last. More than a cluster has members. */
const MAX_REMEMBERED_REFUSALS = 128

/** Told what happens with peers, for the log lines. */
export interface PeerNews {
  onAdopted(clusterId: string, leader: NodeId): void
  onPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void
  onRefusal(code: string, text: string): void
  onImplausibleTerm(peer: NodeId, term: Term): void
}

export interface InboundContext {
  readonly id: NodeId
  readonly clock: Pick<Clock, 'now'>
  readonly identity: Identity
  readonly narrator: PeerNews
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  /** The node has ended: nothing is heard any more. */
  readonly isClosed: () => boolean
  /** Stores the identity before anything else is answered. */
  readonly adopt: (identity: StoreIdentity) => void
  /** Whether the message is held back. It is received later. */
  readonly holdsBack: (from: NodeId, message: Message) => boolean
  /** A message came. */
  readonly onHeard: (peer: NodeId, message: Message) => void
  /** A connection came up or ended. */
  readonly onPeerStatus: (peer: NodeId, status: 'up' | 'closed' | 'reset') => void
  /** Into the inbox. */
  readonly push: (event: Timeless<ReceiveEvent | PeerStatusEvent>) => void
}

export class Inbound {
  readonly #context: InboundContext
  #lastRefusal: string | null = null
  readonly #refusals = new BoundedMap<NodeId, RefusedHello>(MAX_REMEMBERED_REFUSALS)
  readonly #upSince = new Map<NodeId, number>()
  readonly #answerTimes = new AnswerTimes()

  constructor(context: InboundContext) {
    this.#context = context
  }

  /** Why the last peer was refused; null for none. */
  get lastRefusal(): string | null {
    return this.#lastRefusal
  }

  /** The last refusal of a node that calls itself `peer`; null when it is older than `withinMs`, or one of that id was accepted since. */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null {
    const refusal = this.#refusals.get(peer)
    return refusal === undefined || this.#context.clock.now() - refusal.at > withinMs ? null : refusal
  }

  /** The shortest time in which a peer lately answered a heartbeat, ms; null for none. */
  roundTripMs(peer: NodeId): number | null {
    return this.#answerTimes.shortestMs(peer, this.#context.clock.now())
  }

  /** Peers whose connection is up. */
  get connected(): readonly NodeId[] {
    return [...this.#upSince.keys()]
  }

  /** Peers whose connection has been up for at least `ms`. */
  connectedFor(ms: number): readonly NodeId[] {
    const now = this.#context.clock.now()
    return [...this.#upSince].filter(([, since]) => now - since >= ms).map(([peer]) => peer)
  }

  get local(): TransportLocal {
    const { id, identity } = this.#context
    return {
      id,
      get clusterId() {
        return identity.clusterId
      },
      storeId: identity.storeId,
      get hello() {
        return identity.hello
      },
      accept: (hello) => this.#accept(hello),
      receive: (from, message) => this.#receive(from, message),
      peerStatus: (peer, status) => this.#onPeerStatus(peer, status),
    }
  }

  #receive(from: NodeId, message: Message): void {
    const { identity, narrator, state, isClosed, push, adopt, onHeard, holdsBack } = this.#context
    const counts = isAnswer(message)
    if (isClosed() || identity.isStranger(from, counts)) return
    onHeard(from, message)
    if (!identity.isFounded && isOfLeader(message) && !this.#isFounding) {
      const adopted = identity.adoptFrom(from)
      // The leader has not said which cluster it leads: nothing may be acknowledged to it.
      if (adopted === null) return
      narrator.onAdopted(adopted.clusterId, from)
      adopt(adopted)
    }
    if (counts && identity.hasOtherStore(from)) return
    if (message.type === 'heartbeatResponse')
      this.#answerTimes.answered(from, message.echoMs, this.#context.clock.now())
    if (message.term > mostPlausibleTerm(state)) narrator.onImplausibleTerm(from, message.term)
    else if (!holdsBack(from, message)) push({ type: 'receive', from, message })
  }

  /** This node leads by itself, and has its own cluster to offer. */
  get #isFounding(): boolean {
    return this.#context.state.log.configurations.length > 0
  }

  #onPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
    if (this.#context.isClosed()) return
    const { narrator, push, identity } = this.#context
    narrator.onPeerStatus(peer, status)
    if (status !== 'up') this.#upSince.delete(peer)
    else if (!this.#upSince.has(peer)) this.#upSince.set(peer, this.#context.clock.now())
    const storeId = status === 'up' ? identity.heardOf(peer)?.storeId : undefined
    push({ type: 'peerStatus', peer, status, storeId })
    this.#context.onPeerStatus(peer, status)
  }

  #accept(hello: Uint8Array): NodeId {
    try {
      const peer = this.#context.identity.accept(hello)
      this.#refusals.delete(peer)
      return peer
    } catch (error) {
      if (isRaftError(error)) {
        this.#lastRefusal = error.message
        // Nobody knows who sent damaged bytes.
        if (error.code !== 'RAFT_CORRUPTION') this.#remember(hello, error)
        this.#context.narrator.onRefusal(error.code, error.message)
      }
      throw error
    }
  }

  #remember(hello: Uint8Array, error: RaftError): void {
    const said = decodeHello(hello)
    const { nodeId, storeId } = said
    this.#refusals.set(nodeId, { error, storeId, isEmpty: nonceOf(said) === '', at: this.#context.clock.now() })
  }
}

/** Whether the message counts as a vote or as an acknowledgement. */
export function isAnswer({ type }: Message): boolean {
  switch (type) {
    case 'preVoteResponse':
    case 'requestVoteResponse':
    case 'appendEntriesResponse':
    case 'heartbeatResponse':
    case 'installSnapshotResponse':
      return true
    default:
      return false
  }
}

function isOfLeader({ type }: Message): boolean {
  return type === 'appendEntries' || type === 'heartbeat' || type === 'installSnapshot'
}

function mostPlausibleTerm({ currentTerm, log }: CoreView): Term {
  // The lead is allowed to an empty log too: at the limit for first terms the cluster could otherwise never elect a leader again.
  return Math.max(currentTerm + MAX_TERM_LEAD, log.lastIndex === 0 ? MAX_FIRST_TERM : 0)
}
