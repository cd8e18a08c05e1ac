// Candidate addresses of each member. Addresses are only hints, since the hello proves a peer's identity. The transport
// gets every plausible address, so that a cluster reconnects even if all of its members have moved (H47).
import type { Message } from '../../core/messages.js'
import type { Configuration, Member, NodeId } from '../../core/types.js'
import type { Destination } from '../../interfaces/transport.js'
import { isUnspecified, portOf } from '../options/member-spec.js'
import { isVoteOrAck } from '../identity/identity.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** How long the first address is tried without a response before rotating to the next, in ms. */
const ROTATE_MS = 2_000

interface Entry {
  to: Destination
  /** Send time of the first message that the peer hasn't answered; null if there is none. */
  triedSince: number | null
}

export class AddressBook {
  readonly #runtime: NodeRuntime
  /** Boot number of this incarnation, which the core sends and a leader echoes. */
  readonly #boot: number
  readonly #entries = new Map<NodeId, Entry>()
  /** Addresses that have already triggered a warning. */
  readonly #reported = new Set<string>()
  #configuration: Configuration | null = null
  /** Whether any member has more than one candidate address. */
  #hasChoice = false

  constructor(runtime: NodeRuntime, boot: number) {
    this.#runtime = runtime
    this.#boot = boot
  }

  /** Returns the destination for a message to `id`. Replies to a non-member use the connection that it opened. */
  destination(id: NodeId): Destination {
    const { configuration } = this.#runtime
    if (configuration !== this.#configuration) this.#read(configuration)
    const entry = this.#entries.get(id)
    if (entry === undefined) return { id }
    if (this.#hasChoice && !this.#isFollowing) this.#tryNext(entry)
    return entry.to
  }

  /** All possible addresses of that member, most likely first. */
  candidatesOf({ id, address: configured }: Pick<Member, 'id' | 'address'>): Destination {
    const { addresses, bootstrap } = this.#runtime.options
    const given = [addresses.get(id), bootstrap?.members.find((member) => member.id === id)?.address]
    const all = [...new Set([configured, ...given.filter((address) => address !== undefined)])]
    const named = all.filter((address) => !isUnspecified(address))
    // If only wildcard addresses such as `0.0.0.0:7000` are known, try them, since they may reach another node on this
    // machine. Never dial this node's own port.
    const candidates = named.length > 0 ? named : all.filter((address) => portOf(address) !== this.#ownPort)
    const [address, ...otherAddresses] = candidates
    if (address === undefined) return { id }
    return otherAddresses.length === 0 ? { id, address } : { id, address, otherAddresses }
  }

  /**
   * Checks whether the message proves that its sender is reachable at the address being tried. Receiving a message
   * isn't enough: with one connection per direction, a member that knows our address can reach us while our replies
   * never reach it.
   */
  heard(peer: NodeId, message: Message): void {
    const entry = this.#entries.get(peer)
    if (entry === undefined || entry.triedSince === null) return
    const isEcho = message.type === 'heartbeat' && message.echoBoot === this.#boot
    if (isVoteOrAck(message) || (isEcho && message.echoMs >= entry.triedSince)) entry.triedSince = null
  }

  /**
   * Whether this node is following a leader. A follower mostly sends responses and rarely receives any, so silence
   * means nothing.
   */
  get #isFollowing(): boolean {
    const { role, leaderId } = this.#runtime.state
    return role === 'follower' && leaderId !== null
  }

  /** Rotates the addresses after a timeout, so that a transport that only reads `address` tries each in turn. */
  #tryNext(entry: Entry): void {
    const { id, address, otherAddresses = [] } = entry.to
    const [next, ...others] = otherAddresses
    if (address === undefined || next === undefined) return
    const now = this.#runtime.clock.now()
    entry.triedSince ??= now
    if (now - entry.triedSince < ROTATE_MS) return
    entry.triedSince = now
    entry.to = { id, address: next, otherAddresses: [...others, address] }
  }

  #read(configuration: Configuration | null): void {
    this.#configuration = configuration
    this.#entries.clear()
    const { members, votersOutgoing } = configuration ?? { members: [], votersOutgoing: [] }
    // For a member that is also an outgoing voter, the address in the new list wins.
    for (const member of [...votersOutgoing, ...members]) {
      this.#warnOfUnspecified(member)
      this.#entries.set(member.id, { to: this.candidatesOf(member), triedSince: null })
    }
    this.#hasChoice = [...this.#entries.values()].some(({ to }) => to.otherAddresses !== undefined)
  }

  get #ownPort(): string | null {
    const { address } = this.#runtime.options.transport
    return typeof address === 'string' ? portOf(address) : null
  }

  #warnOfUnspecified({ id, address }: Member): void {
    if (!isUnspecified(address) || this.#reported.has(`${id} ${address}`)) return
    this.#reported.add(`${id} ${address}`)
    const { id: node, logger } = this.#runtime.options
    logger.warn(
      { node },
      `The configuration lists the wildcard address ${address} for '${id}', so its address is treated as unknown: use members update or updateMember to set an address at which the other members can reach it`,
    )
  }
}
