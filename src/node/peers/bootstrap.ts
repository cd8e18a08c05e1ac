// Bootstraps a cluster. Every listed node connects to the others until all are present with empty stores. Then one of
// them, the bootstrapping node, creates the cluster, and the others wait to be added. Ends when this node has a
// configuration, from any source.
import { findMember } from '../../core/configuration.js'
import { votersOf } from '../../core/membership-change.js'
import type { Message } from '../../core/messages.js'
import type { Output, RoleChange } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { Member, NodeId } from '../../core/types.js'
import { textOf } from '../../errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { AddressBook } from './address-book.js'
import type { Identity } from './identity.js'
import { bootstrapNodeOf } from './store-identity.js'
import type { FixedOptions } from '../options/options.js'
import { tagsOf } from '../rules/member-tags.js'
import type { PeersRuntime } from '../runtime/runtime.js'

type AddressLookup = Pick<AddressBook, 'candidatesOf'>

/** A no-op message whose only purpose is to make the transport dial the peer. */
const CONNECT_PROBE: Message = { type: 'preVoteResponse', term: 0, round: 0, voteGranted: false }
/** Interval between probes of the `join` addresses, in ms. */
const PROBE_INTERVAL_MS = 2_000

const IN_PROGRESS_TEXT =
  'The cluster is being created: its first members are being added, and one of them then becomes the leader'

export class Bootstrap {
  readonly #runtime: PeersRuntime
  readonly #identity: Identity
  readonly #addresses: AddressLookup
  readonly #connected = new Set<NodeId>()
  #timer: Timer | undefined
  #hasBootstrapped = false
  /** Whether this node may create the cluster. False until the `join` addresses have had a first chance to respond. */
  #mayBootstrap = false
  #nextProbeAt = Number.NEGATIVE_INFINITY
  #isClosed = true
  #wasHidden = false
  #isDone: boolean
  #isFirstStart: boolean
  #lastLogged: string | null = null

  constructor(runtime: PeersRuntime, identity: Identity, addresses: AddressLookup) {
    this.#runtime = runtime
    this.#identity = identity
    this.#addresses = addresses
    this.#isDone = wasBootstrapped(runtime.options.id, runtime.state)
    this.#isFirstStart = runtime.state.log.lastIndex === 0
  }

  begin(): void {
    this.#isClosed = false
    this.#dialMembers()
    this.#bootstrapOrWait()
  }

  onPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
    if (status === 'up') this.#connected.add(peer)
    else this.#connected.delete(peer)
    if (!this.#isClosed) this.#bootstrapOrWait()
  }

  /** A description of the nodes that this one is waiting for; null if it isn't waiting for a cluster to be created. */
  get explanation(): string | null {
    const list = this.#awaitedMembers
    if (this.isInProgress) return this.#explainInProgress()
    if (list === null) return null
    const { peersInCluster: founded } = this.#identity
    const bootstrapNode = bootstrapNodeOf({ members: list })
    if (founded.length > 0) {
      // If those peers belong to the very cluster that the bootstrapping node is creating with this node, the bootstrap
      // is still in progress and they were just added first.
      const offered = this.#isPresent(bootstrapNode) ? this.#identity.heardOf(bootstrapNode)?.offeredNonce : undefined
      if (founded.every((id) => this.#identity.heardOf(id)?.nonce === offered)) return IN_PROGRESS_TEXT
      const belong = founded.length === 1 ? 'belongs' : 'belong'
      return `Waiting to be added: the cluster was created without this node's store, and ${founded.join(', ')} ${belong} to it. ${rejoinAdvice(this.#runtime.options)}`
    }
    const missing = list.filter(({ id }) => !this.#isPresent(id)).map(({ id }) => id)
    if (missing.length === 0 && this.#identity.heardOf(bootstrapNode)?.hasList === false) {
      return `Waiting for ${bootstrapNode} to create the cluster: it was started without the bootstrap list, start it again with that list`
    }
    const waitedFor = missing.length > 0 ? missing.join(', ') : bootstrapNode
    return `Waiting for ${waitedFor} to create the cluster (${list.length - missing.length} of ${list.length} members present)`
  }

  /**
   * Explains a bootstrap in progress, which can be slow on a busy machine or disk. Mentions a lost disk only if a
   * member has connected with an empty one.
   */
  #explainInProgress(): string {
    const listed = this.#runtime.options.bootstrap?.members ?? []
    const wiped = listed.find(({ id }) => this.#runtime.refusalOf(id, Number.POSITIVE_INFINITY)?.isEmpty === true)
    if (wiped === undefined) return IN_PROGRESS_TEXT
    return `${IN_PROGRESS_TEXT}. Nothing is accepted yet: if '${wiped.id}' lost its disk meanwhile, wipe them all and start again`
  }

  /** Whether this node started with an empty log, and only the membership has been committed so far. */
  get isFirstStart(): boolean {
    return this.#isFirstStart
  }

  /**
   * Whether the bootstrapping node is still the only voter in the committed configuration. Until the cluster matches
   * the bootstrap list, no leader is announced, because an operator might stop it.
   */
  get isInProgress(): boolean {
    const { state } = this.#runtime
    const { bootstrap } = this.#runtime.options
    if (this.#isDone || bootstrap === null) return false
    const [first, ...later] = state.log.configurations
    if (first === undefined) return false
    const isAlone =
      first.index === 1 && votersOf(first.configuration.members).length < votersOf(bootstrap.members).length
    const isDone = ({ index, configuration }: typeof first): boolean =>
      index <= state.commitIndex && configuration.votersOutgoing.length === 0
    this.#isDone = !isAlone || later.some(isDone)
    return !this.#isDone
  }

  /**
   * Whether the leader is withheld from listeners and the status, because the cluster is still being created or this
   * node doesn't know its members yet.
   */
  get hidesLeader(): boolean {
    return this.isInProgress || this.#runtime.state.log.configurations.length === 0
  }

  /**
   * Filters role and leader events for listeners: suppresses them while the leader is hidden, then reports the
   * resulting state.
   */
  visibleEvents({ roles, leader }: Output): Pick<Output, 'roles' | 'leader'> {
    const { state } = this.#runtime
    const wasHidden = this.#wasHidden
    this.#wasHidden = this.hidesLeader
    if (this.#wasHidden) return { roles: [], leader: undefined }
    this.#isFirstStart &&= state.commitIndex <= (state.log.configurations.at(-1)?.index ?? 0)
    if (!wasHidden) return { roles, leader }
    const { role, currentTerm: term, leaderId: id } = state
    const began: RoleChange = { role, previous: 'follower', term, reason: 'the cluster was created' }
    return { roles: role === 'follower' ? [] : [began], leader: id === null ? undefined : { id, term } }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** The bootstrap members that this node is waiting for; null if it isn't waiting. */
  get #awaitedMembers(): readonly Member[] | null {
    const { bootstrap } = this.#runtime.options
    const isMember = this.#runtime.state.log.configurations.length > 0 || this.#identity.isFounded
    return bootstrap === null || isMember ? null : bootstrap.members
  }

  /** Whether the node is connected and its store doesn't belong to a cluster yet. */
  #isPresent(id: NodeId): boolean {
    if (id === this.#runtime.options.id) return true
    const heard = this.#identity.heardOf(id)
    return this.#connected.has(id) && heard !== null && this.#runtime.rules.isEmptyStore(heard.nonce)
  }

  #dialMembers(): void {
    const { id: own, clock, settings, transport } = this.#runtime.options
    const list = this.#awaitedMembers
    if (list === null || this.#isClosed) return
    for (const member of list) {
      if (member.id !== own && !this.#connected.has(member.id))
        transport.send(this.#addresses.candidatesOf(member), CONNECT_PROBE)
    }
    if (clock.now() >= this.#nextProbeAt) void this.#probeJoinAddresses(list)
    this.#timer = clock.schedule(clock.now() + settings.heartbeatIntervalMs, () => this.#dialMembers())
  }

  /**
   * Probes the `join` addresses to find out whether the cluster already exists. If all of its initial members have been
   * replaced, no node would dial this one. Either a handshake or a refusal from a `join` address reveals the cluster; a
   * refusal means that this node has lost its disk but is still listed as a member.
   */
  async #probeJoinAddresses(list: readonly Member[]): Promise<void> {
    const { join, clock, transport } = this.#runtime.options
    const isUnlisted = (address: string): boolean => list.every((member) => member.address !== address)
    let isRefused = false
    const greet = async (name: string): Promise<void> => {
      const addresses = (await transport.addressesOf?.(name)) ?? [name]
      const answers = await Promise.allSettled(
        addresses.filter(isUnlisted).map(async (address) => transport.whoIsAt?.(address)),
      )
      isRefused ||= answers.some((answer) => answer.status === 'rejected' && isRefusal(answer.reason))
    }
    const names = join.filter(isUnlisted)
    this.#nextProbeAt = Number.POSITIVE_INFINITY
    this.#mayBootstrap ||= names.length === 0
    if (names.length === 0) return
    await Promise.allSettled(names.map(greet))
    this.#nextProbeAt = clock.now() + PROBE_INTERVAL_MS
    this.#mayBootstrap = !isRefused
    if (!this.#isClosed) this.#bootstrapOrWait()
  }

  #bootstrapOrWait(): void {
    const { id: own, logger } = this.#runtime.options
    const identity = this.#identity
    const list = this.#awaitedMembers
    if (list === null || this.#hasBootstrapped) return
    const isInitialMember = bootstrapNodeOf({ members: list }) === own
    // Don't create a cluster if any peer already belongs to one, even a peer outside the bootstrap list: a node added
    // later may be the only survivor of this node's former cluster.
    const isFree = this.#mayBootstrap && identity.peersInCluster.length === 0
    if (isInitialMember && isFree && list.every(({ id }) => this.#isPresent(id))) {
      this.#hasBootstrapped = true
      const storeOf = (id: NodeId): string => identity.heardOf(id)?.storeId ?? identity.storeId
      this.#runtime.push({ type: 'found', members: list.map((member) => ({ ...member, storeId: storeOf(member.id) })) })
      return
    }
    const text = this.explanation
    if (text !== null && text !== this.#lastLogged) logger.info({ node: own }, text)
    this.#lastLogged = text
  }
}

/** Whether `whoIsAt` failed because the remote node refused this one. Unknown peers are only given the error code. */
export function isRefusal(error: unknown): boolean {
  return textOf(error).includes('RAFT_IDENTITY')
}

/** Returns advice for a node that has no data but may still be a member. */
export function rejoinAdvice({ id, joinAs }: Pick<FixedOptions, 'id' | 'joinAs'>): string {
  if (tagsOf(joinAs) !== null)
    return `If '${id}' was a member with another disk, the leader replaces the old member automatically`
  return `If '${id}' is a member already, its disk was lost: remove '${id}' from the cluster first, then add it again`
}

/**
 * Whether the bootstrap had finished before this node started: either the log has a configuration after the initial
 * one, or this node was the only voter and had no members left to add. From then on, changing the bootstrap list has no
 * effect.
 */
function wasBootstrapped(id: NodeId, { log, founding }: CoreView): boolean {
  const held = log.configurations.at(-1)
  if (held === undefined) return false
  return held.index > 1 || (founding === null && findMember(held.configuration, id)?.suffrage === 'voter')
}
