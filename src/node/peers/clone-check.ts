// Finds out at the start whether this node is a copy of a running node: it asks who is at its own address in the configuration (H19). A
// transport refuses a peer with the id of its own node, and doesn't say why. So two runs on one store greet each other under names that no
// node can have, and nothing sent under those names reaches the node.
import { decodeHello, type Hello } from '../../codec/hello.js'
import { findMember } from '../../core/configuration.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import { isUnspecified } from '../options/member-spec.js'
import type { FixedOptions } from '../options/options.js'
import { identityError, runOf } from './store-identity.js'

type Options = Pick<FixedOptions, 'id' | 'transport' | 'logger'>

export class CloneCheck {
  readonly #options: Options
  readonly #node: TransportLocal
  /** The names given to the transport for this run, and for another run on the same store. No id has a space. */
  readonly #itself: NodeId
  readonly #otherRun: NodeId
  /** `late`: the node is running, and its question is still open. */
  #question: 'none' | 'awaited' | 'late' = 'none'
  #lastWarnedOf: string | null = null

  /** @param node - what the transport would be given without the check */
  constructor(options: Options, node: TransportLocal) {
    this.#options = options
    this.#node = node
    this.#itself = `${options.id} (this node)`
    this.#otherRun = `${options.id} (another process)`
  }

  /** What the transport is given. */
  get local(): TransportLocal {
    const node = this.#node
    if (!this.#canAsk) return node
    const isPeer = (id: NodeId): boolean => id !== this.#itself && id !== this.#otherRun
    return {
      id: node.id,
      get clusterId() {
        return node.clusterId
      },
      storeId: node.storeId,
      get hello() {
        return node.hello
      },
      accept: (hello) => this.#accept(hello),
      receive: (from, message) => {
        if (isPeer(from)) node.receive(from, message)
      },
      peerStatus: (peer, status) => {
        if (isPeer(peer)) node.peerStatus(peer, status)
      },
    }
  }

  /**
   * Once the transport has started. Resolves with the error that ends this node if it is a copy, else with null; never rejects. Returns
   * null if there is nobody to ask.
   */
  ask(configuration: Configuration | null): Promise<RaftError | null> | null {
    const { id, transport } = this.#options
    const address = findMember(configuration, id)?.address
    if (!this.#canAsk || address === undefined || address === transport.address || isUnspecified(address)) return null
    this.#question = 'awaited'
    return this.#whoIsAt(address).then((found) => {
      this.#question = 'none'
      if (found !== this.#otherRun) return null
      return identityError(
        `'${id}' already runs at ${address} with a copy of this disk. Give this machine an empty directory and an id of its own; ` +
          `to move '${id}' here, stop it there first`,
      )
    })
  }

  /** The node continues without the answer. It may dial other addresses now, and must not mistake itself for a member there. */
  stopWaiting(): void {
    if (this.#question === 'awaited') this.#question = 'late'
  }

  /** A transport without `answersAt` finds nodes by their ids, or can't tell who is at an address. */
  get #canAsk(): boolean {
    const { transport } = this.#options
    return transport.answersAt !== undefined && transport.whoIsAt !== undefined
  }

  async #whoIsAt(address: string): Promise<NodeId | null> {
    try {
      return (await this.#options.transport.whoIsAt?.(address)) ?? null
    } catch {
      // Nobody is there, or a different node is: this node has moved.
      return null
    }
  }

  #accept(bytes: Uint8Array): NodeId {
    const [said, own] = [helloIn(bytes), decodeHello(this.#node.hello)]
    if (said === null || !isSameStore(said, own)) return this.#node.accept(bytes)
    if (runOf(said) !== runOf(own)) {
      this.#warnOf(runOf(said))
      return this.#otherRun
    }
    // Not RAFT_IDENTITY: a program may mistake that for a call from another cluster, and act on it.
    if (this.#question === 'late')
      throw new RaftError('RAFT_TIMEOUT', 'this node has reached itself, which does no harm')
    return this.#question === 'awaited' ? this.#itself : this.#node.accept(bytes)
  }

  #warnOf(run: string): void {
    const { id, logger } = this.#options
    if (this.#question !== 'none' || run === this.#lastWarnedOf) return
    this.#lastWarnedOf = run
    logger.warn({ node: id }, 'Another process was started with a copy of the disk of this node')
  }
}

/** A copy that `recoverCluster` has turned into another cluster is no longer the same member. */
function isSameStore(one: Hello, other: Hello): boolean {
  return one.nodeId === other.nodeId && one.storeId === other.storeId && one.nonce === other.nonce
}

/** Null if it can't be read, which is for the node to judge. */
function helloIn(bytes: Uint8Array): Hello | null {
  try {
    return decodeHello(bytes)
  } catch {
    return null
  }
}
