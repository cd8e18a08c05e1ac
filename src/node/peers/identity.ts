// This node's identity and its peer authentication: the identity in its store, the hello (handshake) that announces it
// to others, and the checks that a peer's hello must pass before any message is accepted (H47, H49, H113).
import { decodeHello, encodeHello, type Hello } from '../../codec/hello.js'
import { findMember } from '../../core/configuration.js'
import type { Message } from '../../core/messages.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import { excessOf } from '../options/limits.js'
import { BoundedMap } from '../platform/bounded-map.js'
import type { FixedOptions } from '../options/options.js'
import { type Run, CloneGuard } from './clone-guard.js'
import {
  LOST_DATA,
  storeCreatedAt,
  makeIncarnationToken,
  bootstrapNodeOf,
  nonceOf,
  identityError,
  runOf,
} from './store-identity.js'
import { tagsOf } from '../rules/member-tags.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Versions of the wire format that this version of the library speaks. */
const PROTOCOL_VERSIONS: { readonly min: number; readonly max: number } = Object.freeze({ min: 1, max: 5 })

/** The contents of a peer's latest hello. */
export interface PeerHello extends Run {
  readonly clusterId: string
  /** The bootstrap nonce of the peer's cluster; '' if it has none. */
  readonly nonce: string
  /** The nonce of the cluster that the peer will create; '' unless it is the bootstrapping node. */
  readonly offeredNonce: string
  /** Whether the peer was started with a bootstrap list and doesn't belong to a cluster yet. */
  readonly hasList: boolean
  /** The largest message that the peer accepts. */
  readonly maxMessageBytes: number
  /** The newest protocol version that the peer supports. */
  readonly maxVersion: number
}

/** Maximum number of peers tracked; the most recently seen are kept. Exceeds the maximum cluster size. */
const MAX_REMEMBERED_PEERS = 1_024

/** The hello of a node, and its checks on other nodes' hellos. */
export class Identity {
  readonly #runtime: NodeRuntime
  readonly #cloneGuard: CloneGuard
  readonly #run: Uint8Array
  /** The bootstrap nonce in this node's hello at startup. Connections opened at that time still use it. */
  readonly #offeredNonce: string
  #identity: StoreIdentity
  #hello: Uint8Array<ArrayBuffer>
  readonly #hellos = new BoundedMap<NodeId, PeerHello>(MAX_REMEMBERED_PEERS)

  constructor(runtime: NodeRuntime, identity: StoreIdentity) {
    this.#runtime = runtime
    this.#identity = identity
    this.#offeredNonce = identity.nonce
    this.#cloneGuard = new CloneGuard(runtime)
    this.#run = makeIncarnationToken(runtime.clock)
    this.#hello = helloOf(runtime.options, identity, this.#run)
  }

  /** The clone guard, which must be notified of connection changes and received messages. */
  get cloneGuard(): Pick<CloneGuard, 'onPeerStatus' | 'heard'> {
    return this.#cloneGuard
  }

  /** Whether this node belongs to a cluster, in which case it can never adopt another. */
  get isFounded(): boolean {
    return nonceOf(this.#identity) !== ''
  }

  /**
   * The bootstrap nonce of the cluster that this node belongs to or is creating. The bootstrapping node keeps its list
   * until that configuration is active.
   */
  get bootstrapId(): string {
    return this.#runtime.configuration === null ? nonceOf(this.#identity) : this.#identity.nonce
  }

  /** Peers that already belong to a cluster with this id, whether or not they are in the bootstrap list. */
  get peersInCluster(): readonly NodeId[] {
    const belongs = ({ clusterId, nonce }: PeerHello): boolean =>
      clusterId === this.#identity.clusterId && !this.#runtime.rules.isEmptyStore(nonce)
    return [...this.#hellos].filter(([, each]) => belongs(each)).map(([id]) => id)
  }

  /** Returns the peer's latest hello; null if it never sent one. */
  heardOf(peer: NodeId): PeerHello | null {
    return this.#hellos.get(peer) ?? null
  }

  /** Marks the bootstrap as complete, once the new cluster has its initial members. Returns the identity to persist. */
  founded(): StoreIdentity {
    return this.#become({ bootstrapDigest: '' })
  }

  /** Returns the identity that must be stored before this voter promises a lease of that length. */
  promised(leasePromiseMs: number): StoreIdentity {
    return this.#become({ leasePromiseMs })
  }

  /**
   * Adopts the cluster of the leader that contacted this node, which has none yet. Returns the new identity, which must
   * be durable before anything is acknowledged; null if the leader's cluster is unknown.
   */
  adoptFrom(leader: NodeId): StoreIdentity | null {
    const peerHello = this.#hellos.get(leader)
    if (peerHello === undefined) return null
    const nonce = peerHello.nonce || this.#inferNonce(peerHello)
    return nonce === '' ? null : this.#become({ clusterId: peerHello.clusterId, nonce, bootstrapDigest: '' })
  }

  /**
   * Infers the bootstrap nonce of a leader whose hello had none. If another peer has one, the leader must have adopted
   * it since; this takes precedence because a bootstrapping node that lost its disk offers a nonce that it will never
   * use. Otherwise it is the nonce offered by the leader or by the bootstrapping node.
   */
  #inferNonce({ clusterId, offeredNonce }: PeerHello): string {
    const made = new Set<string>()
    for (const each of this.#hellos.values())
      if (each.nonce !== '' && each.clusterId === clusterId) made.add(each.nonce)
    const [known = ''] = made
    if (made.size > 0) return made.size === 1 ? known : ''
    const { bootstrap } = this.#runtime.options
    const bootstrapNode = bootstrap === null ? undefined : this.#hellos.get(bootstrapNodeOf(bootstrap))
    return offeredNonce || bootstrapNode?.offeredNonce || ''
  }

  /**
   * Whether a peer that connected before both sides had a cluster belongs to a different one. A peer that offered its
   * own nonce may since have created that cluster, and then leads another cluster of the same name, unless it is the
   * member that we know (H49).
   * @param counts - whether the peer's message is a vote, an acknowledgement or a join request
   */
  isFromOtherCluster(peer: NodeId, counts: boolean): boolean {
    const peerHello = this.#hellos.get(peer)
    if (peerHello === undefined) return false
    const [own, { clusterId }] = [this.bootstrapId, this.#identity]
    if (differ(peerHello.clusterId, clusterId) || differ(peerHello.nonce, own)) return true
    // Responses are let through: only the member itself responds on the connection over which it was added, and its
    // response identifies its store.
    return (
      !counts &&
      differ(peerHello.offeredNonce, own) &&
      findMember(this.#runtime.configuration, peer)?.storeId !== peerHello.storeId
    )
  }

  /**
   * Whether the leader accepts only responses from this node, because it offered its own nonce and has since been added
   * to a cluster with a different one. This happens to the bootstrapping node after it loses its disk, and lasts until
   * the configuration lists this store.
   */
  get isSeenAsForeign(): boolean {
    if (!differ(this.#offeredNonce, this.bootstrapId)) return false
    return findMember(this.#runtime.configuration, this.#runtime.options.id)?.storeId !== this.storeId
  }

  /**
   * Whether the peer's store differs from the one that the active configuration lists for its id. This happens after a
   * member was removed and added again, either on a node with an older configuration or if the member's old store comes
   * back. Such a peer may send messages, but its votes and acknowledgements don't count as the member's.
   */
  hasOtherStore(peer: NodeId): boolean {
    const [expected, peerHello] = [findMember(this.#runtime.configuration, peer)?.storeId, this.#hellos.get(peer)]
    return (
      expected !== undefined &&
      peerHello !== undefined &&
      !this.#runtime.rules.isMembersStore(expected, peerHello.storeId)
    )
  }

  /**
   * Whether the peer is a member that lost its disk and was admitted anyway, because it connected before this node knew
   * the member's store. It is never refused, but none of its responses count.
   */
  hasLaterStore(peer: NodeId): boolean {
    const [storeId, peerHello] = [findMember(this.#runtime.configuration, peer)?.storeId, this.#hellos.get(peer)]
    if (storeId === undefined || peerHello === undefined || !this.hasOtherStore(peer)) return false
    return peerHello.nonce === '' || storeCreatedAt(peerHello) > storeCreatedAt({ storeId })
  }

  get clusterId(): string {
    return this.#identity.clusterId
  }

  get storeId(): string {
    return this.#identity.storeId
  }

  /** A copy of the encoded hello, since a transport may modify it. */
  get hello(): Uint8Array<ArrayBuffer> {
    return this.#hello.slice()
  }

  /**
   * Validates a peer's hello and returns its id.
   * @throws RaftError RAFT_IDENTITY, RAFT_VERSION or RAFT_CORRUPTION when the peer can't be trusted
   */
  accept(bytes: Uint8Array): NodeId {
    const peer = decodeHello(bytes)
    const { id } = this.#runtime.options
    const own = this.#identity
    if (peer.minVersion > PROTOCOL_VERSIONS.max || peer.maxVersion < PROTOCOL_VERSIONS.min) {
      throw new RaftError(
        'RAFT_VERSION',
        `peer '${peer.nodeId}' speaks versions ${peer.minVersion} to ${peer.maxVersion} of the protocol and '${id}' speaks ` +
          `${PROTOCOL_VERSIONS.min} to ${PROTOCOL_VERSIONS.max}: upgrade the older of the two`,
      )
    }
    const stateVersion = stateVersionOf(this.#runtime.configuration)
    if (stateVersion > 1 && peer.maxVersion < 2) {
      throw new RaftError(
        'RAFT_VERSION',
        `peer '${peer.nodeId}' runs a release that knows version 1 of the state machine only, and the cluster applies version ` +
          `${stateVersion}: upgrade '${peer.nodeId}'`,
      )
    }
    const cluster = own.clusterId === '' ? (this.#runtime.options.clusterId ?? '') : own.clusterId
    if (differ(peer.clusterId, cluster)) {
      const [theirs, ours] = [nonceOf(peer), this.bootstrapId]
      const waiting = theirs === '' && ours !== '' ? peer.nodeId : ours === '' && theirs !== '' ? id : null
      const advice =
        waiting === null ? '' : `; to let '${waiting}' join, start it without a bootstrap list, then add it`
      throw identityError(
        `peer '${peer.nodeId}' belongs to cluster '${peer.clusterId}' and '${id}' to '${cluster}': ` +
          `check the addresses and the bootstrap lists of both${advice}`,
      )
    }
    this.#checkBootstrap(peer)
    this.#checkStore(peer)
    this.#checkOther(peer)
    this.#checkCapacity(peer)
    const earlier = this.#hellos.get(peer.nodeId)
    if (earlier !== undefined) this.#cloneGuard.check(peer.nodeId, { earlier, comes: { ...peer, run: runOf(peer) } })
    this.#remember(peer)
    return peer.nodeId
  }

  /**
   * Requires matching bootstrap lists while neither node has a cluster, and matching bootstrap nonces afterwards (H113,
   * H120).
   */
  #checkBootstrap(peer: Hello): void {
    const { id } = this.#runtime.options
    const own = this.#identity
    const [theirs, ours] = [nonceOf(peer), this.bootstrapId]
    if (differ(theirs, ours)) {
      throw identityError(
        `peer '${peer.nodeId}' has bootstrap id '${theirs}' of cluster '${own.clusterId}' and '${id}' has '${ours}': one of ` +
          'them belongs to another cluster, or is left over from before a recovery, and must be wiped and added again',
      )
    }
    const [digest, ownDigest] = [peer.bootstrapDigest, own.bootstrapDigest ?? '']
    if (digest === LOST_DATA && ownDigest !== '') {
      throw identityError(
        `peer '${peer.nodeId}' has set the damaged data of a cluster aside, so '${id}' will not create a new one with it: start a majority of ` +
          'that cluster, or recover it. To begin an empty one, move the damaged folders elsewhere and start their processes again',
      )
    }
    if (differ(digest, ownDigest)) {
      throw identityError(
        `the bootstrap list of peer '${peer.nodeId}' has digest ${digest} and that of '${id}' ${ownDigest}: ` +
          'every node must be given the same ids and suffrages',
      )
    }
  }

  /**
   * Requires a member to connect with the store that it was added with or a replacement, never an earlier one (H19).
   */
  #checkStore(peer: Hello): void {
    const storeId = findMember(this.#runtime.configuration, peer.nodeId)?.storeId
    const heard = this.#hellos.get(peer.nodeId)
    const isOther = storeId !== undefined && !this.#runtime.rules.isMembersStore(storeId, peer.storeId)
    if (isOther && nonceOf(peer) === '') {
      const hasAutopilot = tagsOf(findMember(this.#runtime.configuration, peer.nodeId)) !== null
      const advice = hasAutopilot
        ? 'the leader adds it again as a new one'
        : `remove '${peer.nodeId}' from the cluster and add it again`
      throw identityError(
        `member '${peer.nodeId}' was added with store '${storeId}' and comes with an empty one, '${peer.storeId}': its disk was wiped ` +
          `or replaced, and its votes are lost with it; ${advice}`,
      )
    }
    if (isOther && heard?.storeId === storeId && storeCreatedAt(peer) < storeCreatedAt(heard)) {
      throw identityError(
        `peer '${peer.nodeId}' comes with store '${peer.storeId}', which is older than that of the member, '${storeId}': it was replaced; ` +
          'stop it, or wipe it and add it under an id of its own',
      )
    }
    if (heard?.storeId === peer.storeId && peer.bootCount < heard.bootCount) {
      throw identityError(
        `peer '${peer.nodeId}' comes with boot count ${peer.bootCount} and was heard with ${heard.bootCount} before: a copy of its disk ` +
          'runs elsewhere, or its machine was rolled back with its memory or with a clock that is behind; stop any copy, set the clock and restart it',
      )
    }
  }

  #checkCapacity({ nodeId, maxMessageBytes }: Pick<Hello, 'nodeId' | 'maxMessageBytes'>): void {
    const { id, settings } = this.#runtime.options
    const excess = excessOf(settings.limits, maxMessageBytes)
    if (excess === null) return
    const { name, neededBytes } = excess
    throw identityError(
      `peer '${nodeId}' takes messages of at most ${maxMessageBytes} bytes and limits.${name} of '${id}' ` +
        `needs ${neededBytes}: raise the peer's limit or lower limits.${name}`,
    )
  }

  #remember(peer: Hello): void {
    const { nodeId, clusterId, storeId, bootCount, maxMessageBytes, maxVersion } = peer
    const [nonce, hasList] = [nonceOf(peer), peer.bootstrapDigest !== '' && peer.bootstrapDigest !== LOST_DATA]
    this.#hellos.set(nodeId, {
      clusterId,
      nonce,
      offeredNonce: peer.nonce,
      hasList,
      storeId,
      bootCount,
      run: runOf(peer),
      maxMessageBytes,
      maxVersion,
    })
  }

  #become(changes: Partial<StoreIdentity>): StoreIdentity {
    this.#identity = { ...this.#identity, ...changes }
    this.#hello = helloOf(this.#runtime.options, this.#identity, this.#run)
    return this.#identity
  }

  #checkOther({ nodeId, storeId }: { readonly nodeId: NodeId; readonly storeId: string }): void {
    if (nodeId === this.#runtime.options.id) {
      throw identityError(`a peer calls itself '${nodeId}', as this node does: every node needs an id of its own`)
    }
    if (storeId === this.#identity.storeId) {
      throw identityError(
        `peer '${nodeId}' has the store of '${this.#runtime.options.id}' (${storeId}): one of the two directories is a copy: stop the node that uses the copy`,
      )
    }
  }
}

/** Whether the message counts as a vote or as an acknowledgement. */
export function isVoteOrAck({ type }: Message): boolean {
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

function helloOf(
  { id, transport, healing }: FixedOptions,
  identity: StoreIdentity,
  run: Uint8Array,
): Uint8Array<ArrayBuffer> {
  return encodeHello({
    minVersion: PROTOCOL_VERSIONS.min,
    maxVersion: PROTOCOL_VERSIONS.max,
    clusterId: identity.clusterId,
    nonce: identity.nonce,
    nodeId: id,
    storeId: identity.storeId,
    bootCount: identity.bootCount,
    bootstrapDigest: healing.hasLostData && identity.nonce === '' ? LOST_DATA : (identity.bootstrapDigest ?? ''),
    maxMessageBytes: transport.maxMessageBytes,
    auth: run,
  })
}

/** Whether both values are known and differ. */
function differ(theirs: string, ours: string): boolean {
  return theirs !== '' && ours !== '' && theirs !== ours
}
