// Periodically asks the leader to record this node's current address, if the configuration has a different one. The leader does so when it
// has reached the node at the new address and can no longer reach it at the old one.
import { findMember } from '../../core/configuration.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { Configuration, Member } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import { ownAddressOf, peerAddresses, type Relocation, relocationOf } from '../platform/relocation.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { Membership } from './membership.js'
import type { PendingCalls } from './pending-call.js'

/** Addresses that mean something different on each machine, and IP addresses. */
const LOCAL = /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]):/
const LITERAL = /^([\d.]+|\[.*\]):/

/** Timeout of the request. The leader itself waits a few seconds for an unresponsive old address. */
const TIMEOUT_MS = 20_000
/**
 * Delay between requests. It doubles each time the leader refuses, because an outdated address list may never be fixed.
 */
const FIRST_PAUSE_MS = 1_000
const LONGEST_PAUSE_MS = 300_000

/** Delay before the members' addresses are checked again, if one of them couldn't be resolved or routed to. */
const RELOCATION_PAUSE_MS = 5_000

type Changes = Pick<Membership, 'isIdle' | 'change'>

export class OwnAddress {
  readonly #runtime: NodeRuntime
  readonly #membership: Changes
  readonly #calls: PendingCalls
  #configuration: Configuration | null = null
  /** This node's entry in the configuration, if its address is outdated; otherwise null. */
  #outdatedMember: Member | null = null
  #ownAddress: string | null = null
  /** When to next check whether the node must move from loopback to a network address; Infinity during a check. */
  #relocateAtMs = Number.NEGATIVE_INFINITY
  /** The last configuration whose addresses were fully checked for the need to move off loopback. */
  #relocatedFor: Configuration | null = null
  #request: AbortController | null = null
  #nextAtMs = Number.NEGATIVE_INFINITY
  #pauseMs = FIRST_PAUSE_MS

  constructor(runtime: NodeRuntime, membership: Changes, calls: PendingCalls) {
    this.#runtime = runtime
    this.#membership = membership
    this.#calls = calls
  }

  /** Requests an address update if one is needed. Called at the end of each turn. */
  updateIfMoved(): void {
    const { state, options } = this.#runtime
    const { id, transport, clock } = options
    const ownAddress = ownAddressOf(options)
    // With other transports, leaders can't verify addresses.
    if (ownAddress === null || transport.answersAt === undefined) return
    const { configuration } = this.#runtime
    const relocation = configuration === this.#relocatedFor ? undefined : relocationOf.get(transport)
    if (relocation !== undefined && clock.now() >= this.#relocateAtMs) void this.#relocate(relocation)
    if (configuration !== this.#configuration || ownAddress !== this.#ownAddress) {
      this.#ownAddress = ownAddress
      const member = findMember(configuration, id)
      this.#configuration = configuration
      this.#outdatedMember = member !== null && shouldReplaceAddress(ownAddress, member.address) ? member : null
    }
    if (
      this.#outdatedMember === null ||
      this.#request !== null ||
      state.role !== 'follower' ||
      state.leaderId === null
    ) {
      return
    }
    // Only one membership change can run at a time, so request the address update only when it won't delay a client's
    // call.
    if (clock.now() >= this.#nextAtMs && this.#membership.isIdle && !this.#calls.refusesNew) {
      void this.#requestUpdate(this.#outdatedMember, ownAddress)
    }
  }

  /**
   * Cancels the address update in progress. Called when the node stops, or when a client requests a membership change,
   * since only one can be in progress.
   */
  cancelUpdate(): void {
    this.#request?.abort()
  }

  /** Moves this node from loopback to a network address if a member is on another machine. */
  async #relocate(relocation: Relocation): Promise<void> {
    const { configuration, options, state } = this.#runtime
    this.#relocateAtMs = Number.POSITIVE_INFINITY
    const addresses = peerAddresses(configuration?.members ?? [], { own: options.id, leader: state.leaderId })
    const isSettled = await relocation.follow(addresses, options.logger)
    if (isSettled) this.#relocatedFor = configuration
    this.#relocateAtMs = options.clock.now() + (isSettled ? 0 : RELOCATION_PAUSE_MS)
  }

  async #requestUpdate({ id, suffrage, address: old }: Member, address: string): Promise<void> {
    const { options } = this.#runtime
    const request = new AbortController()
    this.#request = request
    try {
      // The request lists this node twice, with its new and its old address. A leader never adds a member with two
      // addresses, so the request can't accidentally re-add a node that was removed and doesn't know it yet.
      const change: MembershipChange = {
        type: 'add',
        members: [address, old].map((at) => ({ id, address: at, suffrage })),
      }
      await this.#membership.change(change, {
        signal: request.signal,
        timeoutMs: TIMEOUT_MS,
        onProgress: undefined,
        force: false,
      })
      options.logger.info({ node: id }, `This node has moved: the members find it at ${address}, no longer at ${old}`)
      this.#pauseMs = FIRST_PAUSE_MS
    } catch (error) {
      this.#nextAtMs = options.clock.now() + this.#pauseMs
      // Back off if the leader refused the update, which means that the old address still responds, the new one is
      // unreachable, or the leader doesn't support address updates. Any other failure is transient, such as a conflict
      // with another member's request when all members have moved at the same time.
      if (isRaftError(error, 'RAFT_INVALID_CONFIGURATION')) {
        this.#pauseMs = Math.min(2 * this.#pauseMs, LONGEST_PAUSE_MS)
      }
    } finally {
      this.#request = null
    }
  }
}

/**
 * Whether this node's configured address (`configured`) should replace the one in the cluster configuration (`known`). A host
 * name outlives the machine it currently points to, so an IP address never replaces it, even while it can't be
 * resolved.
 */
function shouldReplaceAddress(configured: string, known: string): boolean {
  if (configured === known) return false
  return LOCAL.test(known) || (!LOCAL.test(configured) && (LITERAL.test(known) || !LITERAL.test(configured)))
}
