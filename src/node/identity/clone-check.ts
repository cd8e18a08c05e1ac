// Detects at startup whether another process is already running on a copy of this node's disk, by dialling this node's
// own address in the configuration (H19). A transport would silently refuse a peer that has the local node's id, so
// such a peer is presented to the transport under a placeholder name. Placeholders aren't valid node ids, and messages
// sent under them never reach the node.
import { decodeHello, type Hello } from '../../codec/hello.js'
import { findMember } from '../../core/configuration.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import { isUnspecified } from '../options/member-spec.js'
import type { FixedOptions } from '../options/options.js'
import { helloIn } from './handshakes.js'
import { probe } from './probe.js'
import { identityError, runOf } from './store-identity.js'

type Options = Pick<FixedOptions, 'id' | 'transport' | 'logger'>

export class CloneCheck {
  readonly #options: Options
  readonly #node: TransportLocal
  /**
   * Placeholder peer ids given to the transport when this process reaches itself, or another process on the same store.
   * They contain a space, so they can't collide with real ids.
   */
  readonly #itself: NodeId
  readonly #otherRun: NodeId
  /** State of the probe. `late` means that the node has started while the probe is still outstanding. */
  #probeState: 'none' | 'awaited' | 'late' = 'none'
  #lastWarnedOf: string | null = null

  /**
   * @param node - the node's transport callbacks, which are wrapped to recognise handshakes from a copy of its store
   */
  constructor(options: Options, node: TransportLocal) {
    this.#options = options
    this.#node = node
    this.#itself = `${options.id} (this node)`
    this.#otherRun = `${options.id} (another process)`
  }

  /** The wrapped `TransportLocal` to pass to the transport. */
  get local(): TransportLocal {
    const node = this.#node
    if (!this.#canProbe) return node
    const isPeer = (id: NodeId): boolean => id !== this.#itself && id !== this.#otherRun
    return {
      ...node,
      get clusterId() {
        return node.clusterId
      },
      get hello() {
        return node.hello
      },
      accept: (hello) => this.#accept(hello),
      receive: (from, message) => {
        if (isPeer(from)) node.receive(from, message)
      },
      peerStatus: (peer, status, isPlanned) => {
        if (isPeer(peer)) node.peerStatus(peer, status, isPlanned)
      },
    }
  }

  /**
   * Probes this node's configured address; call it after the transport has started. Resolves with a fatal error if this
   * node is a clone, otherwise with null, and never rejects. Returns null if there is no address to probe.
   */
  ask(configuration: Configuration | null): Promise<RaftError | null> | null {
    const { id, transport } = this.#options
    const address = findMember(configuration, id)?.address
    if (!this.#canProbe || address === undefined || address === transport.address || isUnspecified(address)) return null
    this.#probeState = 'awaited'
    return probe(transport, { address }).then((found) => {
      this.#probeState = 'none'
      // If nothing answers at the address, or an unrelated node does, this node has moved and isn't a clone.
      if (found.type !== 'node' || found.id !== this.#otherRun) return null
      return identityError(
        `'${id}' already runs at ${address} with a copy of this disk. Give this machine an empty directory and an id of its own; ` +
          `to move '${id}' here, stop it there first`,
      )
    })
  }

  /**
   * Lets the node start without waiting for the probe of its own address. The node may now dial other members, so a
   * connection that reaches this process itself must be refused rather than taken for a member.
   */
  stopWaiting(): void {
    if (this.#probeState === 'awaited') this.#probeState = 'late'
  }

  /**
   * Whether the transport can identify the node at an address. A transport without `answersAt` can't, or it routes by
   * node id and ignores addresses.
   */
  get #canProbe(): boolean {
    const { transport } = this.#options
    return transport.answersAt !== undefined && transport.whoIsAt !== undefined
  }

  #accept(bytes: Uint8Array): NodeId {
    const peerHello = helloIn(bytes)
    const own = decodeHello(this.#node.hello)
    if (peerHello === null || !isSameStore(peerHello, own)) return this.#node.accept(bytes)
    if (runOf(peerHello) !== runOf(own)) {
      this.#warnOf(runOf(peerHello))
      return this.#otherRun
    }
    // Refuse the connection to itself with RAFT_TIMEOUT. The application might mistake RAFT_IDENTITY for a connection
    // from another cluster, and act on it.
    if (this.#probeState === 'late') {
      throw new RaftError('RAFT_TIMEOUT', 'this node has reached itself, which is harmless')
    }
    return this.#probeState === 'awaited' ? this.#itself : this.#node.accept(bytes)
  }

  #warnOf(run: string): void {
    const { id, logger } = this.#options
    if (this.#probeState !== 'none' || run === this.#lastWarnedOf) return
    this.#lastWarnedOf = run
    logger.warn({ node: id }, 'Another process was started with a copy of the disk of this node')
  }
}

/**
 * Whether two hellos come from the same store. A copy that `recoverCluster` has turned into another cluster doesn't
 * count.
 */
function isSameStore(one: Hello, other: Hello): boolean {
  return one.nodeId === other.nodeId && one.storeId === other.storeId && one.nonce === other.nonce
}
