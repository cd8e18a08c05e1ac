// Determines which cluster a node with an empty store joins when a leader first contacts it. The cluster's nonce is
// persisted, so it must come from that leader: any other peer may be left over from an earlier cluster. A hello is sent only once
// per connection, and the leader's may be from before the cluster existed. The node then probes the leader for
// a new hello.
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

  /** Returns the bootstrap nonce of the leader's cluster; '' if it isn't known yet. */
  nonceOf(leader: NodeId): string {
    const hello = this.#identity.heardOf(leader)
    if (hello === null) return ''
    if (hello.nonce !== '') return hello.nonce
    const others = this.#identity.peersInCluster
    // A node that offers a nonce creates its cluster with it, unless it has lost its disk and was added to the existing
    // cluster instead. A hello with the offer that was sent after it became leader rules out the second case.
    const isNew = this.#asked?.leader === leader && this.#asked.before !== hello
    const { offeredNonce } = hello
    if (offeredNonce !== '' && (isNew || others.every(([, { nonce }]) => nonce === offeredNonce))) return offeredNonce
    return this.#askAgain(leader, hello) ? '' : this.#nonceOfInitialMembers(hello)
  }

  /** Probes the leader, which delivers its current hello. Returns false if this node has no way to do so. */
  #askAgain(leader: NodeId, before: PeerHello): boolean {
    const { transport, bootstrap } = this.#runtime.options
    const member = findMember(bootstrap, leader)
    // A node that joins by address is probed by the leader before it is added.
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

  /** Fallback without probes: returns the nonce on which the initial members agree, or else the offered nonce. */
  #nonceOfInitialMembers({ offeredNonce }: PeerHello): string {
    const { bootstrap } = this.#runtime.options
    if (bootstrap === null) return ''
    const listed = this.#identity.peersInCluster.filter(([id]) => findMember(bootstrap, id) !== null)
    const [adopted, ...conflicting] = new Set(listed.map(([, { nonce }]) => nonce))
    if (adopted !== undefined) return conflicting.length === 0 ? adopted : ''
    return offeredNonce || this.#identity.heardOf(bootstrapNodeOf(bootstrap))?.offeredNonce || ''
  }
}
