// Verifies the addresses in membership requests. A member that has moved sends an add request that lists it twice, with
// its new and its old address. If the leader can reach it at the new address and no longer at the old one, the request
// is converted to an ordinary address change. Otherwise the core rejects it, because no node can be added with two
// addresses, even one that was removed in the meantime.
//
// A joining node must be reachable at the address that it gives. Otherwise it would receive the log over the connection
// that it opened, and become a voter that no other member can reach. Losing the leader would then cost the cluster its
// quorum.
import { findMember } from '../../core/configuration.js'
import type { MembershipRequest, Message } from '../../core/messages.js'
import type { Member, NodeId } from '../../core/types.js'
import { probe, type ProbeOutcome } from '../identity/probe.js'
import type { NodeRuntime } from '../runtime/runtime.js'

export class AddressClaims {
  readonly #runtime: NodeRuntime
  /** The request being verified for each node. */
  readonly #open = new Map<NodeId, string>()

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /**
   * Intercepts a request whose address needs verifying, and passes it to the core afterwards. Returns false for any
   * other message.
   */
  intercepts(from: NodeId, message: Message): boolean {
    const { options, state, configuration } = this.#runtime
    if (message.type !== 'membershipRequest' || state.role !== 'leader' || options.transport.answersAt === undefined) {
      return false
    }
    const held = findMember(configuration, from)
    if (held === null) return this.#interceptsNewcomer(from, message)
    const asked = claimIn(from, message)
    if (asked === null || asked.address === held.address) return false
    this.#begin(from, message, async () => {
      const change = { type: 'update', members: [asked] } as const
      const hasMoved = await this.#hasMoved(asked, held)
      this.#runtime.push({ type: 'receive', from, message: hasMoved ? { ...message, change } : message })
    })
    return true
  }

  #interceptsNewcomer(from: NodeId, message: MembershipRequest): boolean {
    const { state } = this.#runtime
    const [asked, ...others] = message.change?.type === 'add' ? message.change.members : []
    // Leave a request from another term to the core, which responds with the current leader.
    if (asked?.id !== from || others.length > 0 || message.term !== state.currentTerm) return false
    const isNew = this.#begin(from, message, async () => {
      const { type } = await this.#probe(from, asked.address)
      if (type === 'node') this.#runtime.push({ type: 'receive', from, message })
      else this.#respond(from, message, 'unreachable')
    })
    // Acknowledge a repeated request, or the sender would mistake the long silence for a dead leader.
    if (!isNew) this.#respond(from, message, 'progress')
    return true
  }

  /** Starts verifying a request. Returns false for a duplicate, since senders retransmit until they get a response. */
  #begin(from: NodeId, { boot, number }: MembershipRequest, verify: () => Promise<void>): boolean {
    const request = `${boot} ${number}`
    if (this.#open.get(from) === request) return false
    this.#open.set(from, request)
    void verify().finally(() => {
      if (this.#open.get(from) === request) this.#open.delete(from)
    })
    return true
  }

  #respond(to: NodeId, { boot, number }: MembershipRequest, outcome: 'progress' | 'unreachable'): void {
    const { currentTerm: term, log } = this.#runtime.state
    const about = { problem: '', member: to, index: 0, lastIndex: log.lastIndex, configuration: null }
    this.#runtime.send(to, { type: 'membershipResponse', term, boot, number, outcome, ...about })
  }

  async #hasMoved({ id, address }: Member, held: Member): Promise<boolean> {
    const [atNew, atOld] = await Promise.all([this.#probe(id, address), this.#probe(id, held.address)])
    return atNew.type === 'node' && atOld.type === 'absent'
  }

  #probe(expectedId: NodeId, address: string): Promise<ProbeOutcome> {
    return probe(this.#runtime.options.transport, { address, expectedId }, this.#runtime.options)
  }
}

/** Returns the sender's desired member entry, which is listed first in an address claim; null for any other request. */
function claimIn(from: NodeId, { change }: MembershipRequest): Member | null {
  const [asked, known, ...others] = change?.type === 'add' ? change.members : []
  return asked?.id === from && known?.id === from && others.length === 0 ? asked : null
}
