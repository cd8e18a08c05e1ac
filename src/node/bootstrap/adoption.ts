// Determines which cluster a node with an empty store joins when a leader first contacts it. The node persists the
// cluster's nonce (a unique id chosen at bootstrap), so it must take the nonce from that leader: any other peer may be
// left over from an earlier cluster. The nonce comes in the handshake message (hello), which is sent only once per
// connection. If the leader's hello predates the cluster, the node repeats the handshake to get a current one.
import { findMember } from '../../core/configuration.js'
import type { NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { MemberAddresses } from './bootstrap.js'
import type { Identity } from '../identity/identity.js'
import type { PeerHello } from '../identity/peer-table.js'
import { probe } from '../identity/probe.js'
import { bootstrapNodeOf } from '../identity/store-identity.js'

export class Adoption {
  readonly #runtime: NodeRuntime
  readonly #identity: Identity
  readonly #addresses: MemberAddresses
  /** The leader that was asked for a new hello, and the hello that it had sent before. */
  #asked: { readonly leader: NodeId; readonly before: PeerHello } | null = null
  #isProbing = false

  constructor(runtime: NodeRuntime, identity: Identity, addresses: MemberAddresses) {
    this.#runtime = runtime
    this.#identity = identity
    this.#addresses = addresses
  }

  /** Returns the nonce (unique id) of the leader's cluster; '' if it isn't known yet. */
  nonceOf(leader: NodeId): string {
    const hello = this.#identity.heardOf(leader)
    if (hello === null) return ''
    if (hello.nonce !== '') return hello.nonce
    const others = this.#identity.peersInCluster
    // A node without a cluster announces the nonce that it would create one with (`offeredNonce`). That is not its
    // cluster's nonce if the node had lost its disk and was added to an existing cluster instead. A hello that it sent
    // as leader and that still has the offered nonce rules this out.
    const isNew = this.#asked?.leader === leader && this.#asked.before !== hello
    const { offeredNonce } = hello
    if (offeredNonce !== '' && (isNew || others.every(([, { nonce }]) => nonce === offeredNonce))) return offeredNonce
    return this.#askAgain(leader, hello) ? '' : this.#nonceOfInitialMembers(hello)
  }

  /** Repeats the handshake with the leader to get its current hello. Returns false if this node can't dial it. */
  #askAgain(leader: NodeId, before: PeerHello): boolean {
    const { transport, bootstrap } = this.#runtime.options
    const member = findMember(bootstrap, leader)
    // A node that joins by address needs no new handshake, because the leader makes one before adding the node.
    if (member === null || transport.whoIsAt === undefined) return false
    const { address, otherAddresses = [] } = this.#addresses.candidatesOf(member)
    if (address === undefined) return false
    if (this.#asked?.leader !== leader) this.#asked = { leader, before }
    if (!this.#isProbing) void this.#probe([address, ...otherAddresses])
    return true
  }

  async #probe(addresses: readonly string[]): Promise<void> {
    this.#isProbing = true
    await Promise.all(addresses.map((address) => probe(this.#runtime.options.transport, { address })))
    this.#isProbing = false
  }

  /**
   * Fallback when the handshake can't be repeated: returns the cluster nonce on which the initial members agree. If
   * none of them has a cluster, returns the nonce with which the leader or the bootstrap node offered to create
   * one.
   */
  #nonceOfInitialMembers({ offeredNonce }: PeerHello): string {
    const { bootstrap } = this.#runtime.options
    if (bootstrap === null) return ''
    const listed = this.#identity.peersInCluster.filter(([id]) => findMember(bootstrap, id) !== null)
    const [adopted, ...conflicting] = new Set(listed.map(([, { nonce }]) => nonce))
    if (adopted !== undefined) return conflicting.length === 0 ? adopted : ''
    return offeredNonce || this.#identity.heardOf(bootstrapNodeOf(bootstrap))?.offeredNonce || ''
  }
}
