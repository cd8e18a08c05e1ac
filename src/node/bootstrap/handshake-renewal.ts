// Repeats outdated handshakes. A node without a cluster announces in its handshake the nonce (unique cluster id) with
// which it offers to create one. If it then joins an existing cluster, peers on older connections still know it by that
// nonce. Should it become leader, a peer whose configuration doesn't list the node's store mistakes it for the leader
// of a second cluster, and ignores it until the next handshake (H49).
import { findMember } from '../../core/configuration.js'
import type { Envelope } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import type { PeersRuntime } from '../runtime/runtime.js'
import type { Identity } from '../identity/identity.js'
import { probe } from '../identity/probe.js'

export class HandshakeRenewal {
  readonly #runtime: Pick<PeersRuntime, 'configuration' | 'options'>
  readonly #identity: Pick<Identity, 'offerWithdrawnAt' | 'heardOf'>
  readonly #inProgress = new Set<NodeId>()

  constructor(
    runtime: Pick<PeersRuntime, 'configuration' | 'options'>,
    identity: Pick<Identity, 'offerWithdrawnAt' | 'heardOf'>,
  ) {
    this.#runtime = runtime
    this.#identity = identity
  }

  /**
   * Repeats the handshake with each peer that is sent a heartbeat, if this node still offered to create a cluster in
   * their last handshake.
   */
  onSend(envelopes: readonly Envelope[]): void {
    const withdrawnAt = this.#identity.offerWithdrawnAt
    if (withdrawnAt === null) return
    for (const { to, message } of envelopes) {
      const helloAt = message.type === 'heartbeat' ? this.#identity.heardOf(to)?.at : undefined
      if (helloAt !== undefined && helloAt <= withdrawnAt && !this.#inProgress.has(to)) void this.#renew(to)
    }
  }

  async #renew(peer: NodeId): Promise<void> {
    const { configuration, options } = this.#runtime
    const address = findMember(configuration, peer)?.address
    if (address === undefined) return
    this.#inProgress.add(peer)
    // Ignore the outcome: until a handshake succeeds, each heartbeat starts another attempt.
    await probe(options.transport, { address })
    this.#inProgress.delete(peer)
  }
}
