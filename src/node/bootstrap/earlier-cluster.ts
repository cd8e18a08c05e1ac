// Collects evidence that the cluster which a node with an empty store is about to create exists already (H49). Only a
// definite answer counts as absence: a timeout or a temporary DNS failure leaves the question open.
import type { Member, NodeId } from '../../core/types.js'
import { textOf } from '../../base/errors.js'
import { BoundedMap } from '../../base/bounded-map.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { Identity } from '../identity/identity.js'
import type { PeerHello } from '../identity/peer-table.js'
import { probe, type ProbeOutcome } from '../identity/probe.js'

/**
 * How long a refused handshake, or the hello of a diskless process, counts as evidence of an existing cluster, in ms. A
 * running process repeats its handshake at least every five seconds.
 */
const FRESH_MS = 12_000
/** Maximum number of tracked peers that have quarantined damaged data. Exceeds the maximum cluster size. */
const MAX_TRACKED = 128

export class EarlierCluster {
  readonly #runtime: NodeRuntime
  readonly #identity: Identity
  /** Peers that have quarantined damaged data from an earlier cluster. Each stays until its handshake is accepted. */
  readonly #withLostData = new BoundedMap<NodeId, true>(MAX_TRACKED)
  #redirect: { readonly address: string; readonly at: number } | null = null

  constructor(runtime: NodeRuntime, identity: Identity) {
    this.#runtime = runtime
    this.#identity = identity
  }

  /**
   * The peers that already belong to a cluster with this node's cluster id, whether or not they are in the bootstrap
   * list. A peer with a disk counts even after it has disconnected, because its store may be the only surviving copy. A
   * diskless peer counts only while it runs.
   */
  get members(): readonly NodeId[] {
    const { bootstrap } = this.#runtime.options
    // Ignore diskless peers if this node is the only initial member. They dial only when they have no leader, and would
    // never get one if this node was the only voter, so they would block the bootstrap forever.
    const countsDiskless = (bootstrap?.members.length ?? 0) > 1
    const counts = ({ isDiskless, at }: PeerHello): boolean => !isDiskless || (countsDiskless && this.#isFresh(at))
    return this.#identity.peersInCluster.flatMap(([id, hello]) => (counts(hello) ? id : []))
  }

  /**
   * The address to send a join request to, as given by a member that recently refused this node for having an empty
   * store; null if there is none.
   */
  get redirect(): string | null {
    return this.#redirect !== null && this.#isFresh(this.#redirect.at) ? this.#redirect.address : null
  }

  /** Whether a member of an existing cluster has sent a hello or a redirect. */
  get isKnown(): boolean {
    return this.redirect !== null || this.members.length > 0
  }

  get peersWithLostData(): readonly NodeId[] {
    return [...this.#withLostData].map(([id]) => id)
  }

  onRedirect(address: string): void {
    this.#redirect = { address, at: this.#runtime.clock.now() }
  }

  onLostData(peer: NodeId): void {
    this.#withLostData.set(peer, true)
  }

  onAccepted(peer: NodeId): void {
    this.#withLostData.delete(peer)
  }

  /** Checks for a node at every address that the names in `join` resolve to, except the initial members' addresses. */
  async probeJoinAddresses(): Promise<readonly ProbeOutcome[]> {
    return await this.probeAll(this.unlistedJoinNames, this.#initialMembers)
  }

  /** Checks for a node at every address that `names` resolve to, except those of the `skipped` members. */
  async probeAll(names: readonly string[], skipped: readonly Member[]): Promise<readonly ProbeOutcome[]> {
    return (await Promise.all(names.map((name) => this.#probeName(name, skipped)))).flat()
  }

  get unlistedJoinNames(): readonly string[] {
    return this.#runtime.options.join.filter((name) => isUnlisted(name, this.#initialMembers))
  }

  /** Whether a probe found a node that belongs to a cluster, or couldn't rule such a node out. */
  forbidsBootstrap(finding: ProbeOutcome): boolean {
    const { rules, options } = this.#runtime
    if (finding.type !== 'node') return !rules.showsAbsence(finding.type)
    return finding.id !== options.id && !rules.isEmptyStore(this.#identity.heardOf(finding.id)?.nonce ?? '')
  }

  async #probeName(name: string, skipped: readonly Member[]): Promise<readonly ProbeOutcome[]> {
    const { transport } = this.#runtime.options
    const resolve = async (): Promise<readonly string[]> => (await transport.addressesOf?.(name)) ?? [name]
    const probeAll = (addresses: readonly string[]): Promise<readonly ProbeOutcome[]> =>
      Promise.all(addresses.filter((each) => isUnlisted(each, skipped)).map((address) => probe(transport, { address })))
    try {
      const addresses = await resolve()
      const findings = await probeAll(addresses)
      if (!addresses.includes(name)) return findings
      // If the DNS lookup was too slow, the name itself was dialled, which tries only one of its addresses, perhaps
      // this node's own. So resolve it again.
      return [...findings, ...(await probeAll((await resolve()).filter((each) => each !== name)))]
    } catch (error) {
      return [{ type: 'unknown', address: name, reason: textOf(error) }]
    }
  }

  get #initialMembers(): readonly Member[] {
    return this.#runtime.options.bootstrap?.members ?? []
  }

  #isFresh(at: number): boolean {
    return this.#runtime.clock.now() - at < FRESH_MS
  }
}

export function isUnlisted(address: string, members: readonly Member[]): boolean {
  return members.every((member) => member.address !== address)
}
