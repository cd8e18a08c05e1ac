// Bootstraps a cluster. Every listed node connects to the others until all are present with empty stores. Then one of
// them, the bootstrap node, creates the cluster unless an earlier one may exist, and the others wait to be added.
// Ends when this node has a configuration, from any source.
import { findMember } from '../../core/configuration.js'
import { votersOf } from '../../core/membership-change.js'
import type { Message, PreVoteResponse } from '../../core/messages.js'
import type { Output, RoleChange } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { Member, NodeId } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { Destination, Transport } from '../../interfaces/transport.js'
import type { EarlierCluster } from './earlier-cluster.js'
import type { Identity } from '../identity/identity.js'
import type { PeerTable } from '../identity/peer-table.js'
import { probe, type ProbeOutcome } from '../identity/probe.js'
import type { SplitBrainGuard } from './split-brain-guard.js'
import { bootstrapNodeOf } from '../identity/store-identity.js'
import type { FixedOptions } from '../options/options.js'
import { ignore } from '../../base/promises.js'
import { tagsOf } from '../options/member-tags.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { NEW_CLUSTER_WARNING } from '../platform/fallback-logger.js'
import { sendOrLog } from '../platform/transport-errors.js'

/** Looks up where a member may be dialled. The address book of the `peers` component implements it. */
export interface MemberAddresses {
  /** Returns all possible addresses of the member, most likely first. */
  candidatesOf(member: Pick<Member, 'id' | 'address'>): Destination
}

/** The content of a cluster's first configuration. */
export interface Agreement {
  readonly members: readonly Member[]
  readonly stateVersion: number
}

/** Finds what the initial members support. `InitialSupport` of the `versions` component implements it. */
export interface Negotiation {
  /** Returns what the initial members agree on; or null, after asking those that haven't answered. */
  agreeWith(members: readonly Member[]): Agreement | null
  /** Answers the bootstrap node, or records a peer's answer. Returns whether that answer is now complete. */
  onMessage(from: NodeId, message: Message): boolean
  /** Discards a peer's answer when its connection changes, because it may have restarted with another program. */
  discard(peer: NodeId): void
}

interface Context {
  readonly identity: Identity
  readonly table: PeerTable
  readonly addresses: MemberAddresses
  readonly earlier: EarlierCluster
  readonly guard: Pick<SplitBrainGuard, 'onCreated'>
  readonly negotiation: Negotiation
}

/**
 * Makes the transport dial the peer, which it does only when it has something to send. A rejected pre-vote of term 0
 * serves as the no-op, because the core ignores it.
 */
const CONNECT_PROBE: PreVoteResponse = { type: 'preVoteResponse', term: 0, round: 0, voteGranted: false }
/** The reply to repeated `CONNECT_PROBE` messages. Only `round` distinguishes the two, and the core ignores both. */
const PROBE_RESPONSE: PreVoteResponse = { ...CONNECT_PROBE, round: 1 }
/**
 * Number of `CONNECT_PROBE` messages that a peer must send over one connection to get a reply. The first few get none,
 * because they may just have been delayed.
 */
const PROBES_PER_RESPONSE = 8
/**
 * How long an initial member with an empty store waits to be dialled before it creates a cluster, in ms. A cluster that
 * lists it redials at least once a second.
 */
const LISTEN_MS = 1_500
/** Interval between probes of the `join` addresses, in ms. */
const PROBE_INTERVAL_MS = 1_000
/** Interval at which the handshake is repeated with connected initial members that had no cluster yet, in ms. */
const RECHECK_INTERVAL_MS = 10_000

const IN_PROGRESS_TEXT =
  'The cluster is being created: its first members are being added, and one of them then becomes the leader'

export class Bootstrap {
  readonly #runtime: NodeRuntime
  readonly #identity: Identity
  readonly #context: Context
  /** Number of `CONNECT_PROBE` messages from each peer since its connection last changed or it last got a reply. */
  readonly #probeCounts = new Map<NodeId, number>()
  #timer: Timer | undefined
  #hasBootstrapped = false
  /** What the last check of the `join` addresses found at each of them; null until the first check has finished. */
  #findings: readonly ProbeOutcome[] | null = null
  /** No cluster is created before this time, so that an existing cluster can dial this node first. */
  #listensUntil = 0
  #onListeningEnd: () => void = ignore
  #nextProbeAt = Number.NEGATIVE_INFINITY
  #nextRecheckAt = 0
  #isClosed = true
  #wasHidden = false
  #isDone: boolean
  #isFirstStart: boolean
  #lastLogged: string | null = null

  constructor(runtime: NodeRuntime, context: Context) {
    this.#runtime = runtime
    this.#identity = context.identity
    this.#context = context
    this.#isDone = wasBootstrapped(runtime.options.id, runtime.state)
    this.#isFirstStart = runtime.state.log.lastIndex === 0
  }

  begin(): void {
    const { clock, transport } = this.#runtime.options
    this.#isClosed = false
    this.#listensUntil = clock.now() + (mayBeDialled(transport) ? LISTEN_MS : 0)
    this.#nextRecheckAt = clock.now() + RECHECK_INTERVAL_MS
    this.#poll()
  }

  /** Whether this node still waits to be dialled by an existing cluster, before it may create one (H49). */
  isListening(): boolean {
    return this.#runtime.clock.now() < this.#listensUntil
  }

  /**
   * Resolves when the only initial member has finished waiting to be dialled, or is closed. Returns null if this node
   * isn't such a member, or isn't waiting. Call it once, after `begin`.
   */
  untilListeningEnds(): Promise<void> | null {
    if (this.#isClosed || !this.isListening() || this.#awaitedMembers?.length !== 1) return null
    return new Promise((resolve) => (this.#onListeningEnd = resolve))
  }

  /** Called after the peer table has recorded a new connection status of `peer`. */
  onPeerStatus(peer: NodeId): void {
    this.#probeCounts.delete(peer)
    this.#context.negotiation.discard(peer)
    if (!this.#isClosed) this.#bootstrapOrWait()
  }

  /**
   * Counts the `CONNECT_PROBE` messages of peers, and records a reply to this node's own as proof that the peer is
   * reachable (see `PeerTable.isPresent`). Also exchanges what the initial members support.
   */
  onMessage(from: NodeId, message: Message): void {
    if (!this.#isClosed && this.#context.negotiation.onMessage(from, message)) this.#bootstrapOrWait()
    if (message.type !== 'preVoteResponse' || message.term !== 0) return
    if (message.round === PROBE_RESPONSE.round) this.#context.table.onProbeResponse(from)
    else if (message.round === CONNECT_PROBE.round) this.#onProbe(from)
  }

  /** A description of the nodes that this one is waiting for; null if it isn't waiting for a cluster to be created. */
  get explanation(): string | null {
    const list = this.#awaitedMembers
    if (this.isBootstrapping) return this.#explainInProgress()
    if (list === null) return null
    const { members, redirect } = this.#context.earlier
    const bootstrapNode = bootstrapNodeOf({ members: list })
    if (members.length > 0) {
      // If those peers belong to the very cluster that the bootstrap node is creating with this node, the bootstrap
      // is still in progress and they were just added first.
      const offered = this.#isPresentAndEmpty(bootstrapNode)
        ? this.#identity.heardOf(bootstrapNode)?.offeredNonce
        : undefined
      if (members.every((id) => this.#identity.heardOf(id)?.nonce === offered)) return IN_PROGRESS_TEXT
      const belong = members.length === 1 ? 'belongs' : 'belong'
      return `Waiting to be added: the cluster was created without this node's store, and ${members.join(', ')} ${belong} to it. ${rejoinAdvice(this.#runtime.options)}`
    }
    if (redirect !== null) {
      return `Waiting to be added: the cluster exists already, at ${redirect}. ${rejoinAdvice(this.#runtime.options)}`
    }
    const risk = this.#explainEarlierCluster()
    if (risk !== null) return risk
    const missing = list.filter(({ id }) => !this.#isPresentAndEmpty(id)).map(({ id }) => id)
    if (missing.length === 0 && this.#identity.heardOf(bootstrapNode)?.hasList === false) {
      return `Waiting for ${bootstrapNode} to create the cluster: it was started without the bootstrap list, start it again with that list`
    }
    if (missing.length > 0) {
      return `Waiting for ${missing.join(', ')} to create the cluster (${list.length - missing.length} of ${list.length} members present)`
    }
    if (list.length === 1) return 'This node has an empty store, and creates a cluster unless it finds an existing one'
    return `All ${list.length} initial members are present: ${bootstrapNode} is creating the cluster`
  }

  /** Explains why an earlier cluster may exist although none of its members is known; null if none can exist. */
  #explainEarlierCluster(): string | null {
    const [damaged] = this.#context.earlier.peersWithLostData
    if (damaged !== undefined) {
      return (
        `No new cluster is created, because '${damaged}' has set aside damaged data from an earlier cluster: start a majority of that cluster, or ` +
        'recover it. To start an empty cluster, move the folders that were set aside elsewhere, and start all processes again'
      )
    }
    const finding = this.#forbiddingFinding()
    if (finding === undefined) return null
    const found = finding.type === 'node' ? `'${finding.id}' belongs to one` : finding.reason
    return (
      `No new cluster is created while one may exist at ${finding.address} (${found}). This node keeps trying that address. ` +
      'If there is none, take the address out of join'
    )
  }

  /**
   * Explains a bootstrap in progress, which can be slow on a busy machine or disk. Mentions a lost disk only if a
   * member has connected with an empty one.
   */
  #explainInProgress(): string {
    const listed = this.#runtime.options.bootstrap?.members ?? []
    const wiped = listed.find(({ id }) => this.#context.table.refusalOf(id, Number.POSITIVE_INFINITY)?.isEmpty === true)
    if (wiped === undefined) return IN_PROGRESS_TEXT
    return `${IN_PROGRESS_TEXT}. Nothing is accepted yet: if '${wiped.id}' lost its disk meanwhile, wipe them all and start again`
  }

  /** Whether this node started with an empty log, and only the membership has been committed so far. */
  get isFirstStart(): boolean {
    return this.#isFirstStart
  }

  /**
   * Whether the bootstrap node is still the only voter in the committed configuration. Until the cluster matches
   * the bootstrap list, no leader is announced, because an operator might stop it. The getter caches the end of the
   * bootstrap in `#isDone`, because it is permanent.
   */
  get isBootstrapping(): boolean {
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
    return this.isBootstrapping || this.#runtime.state.log.configurations.length === 0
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
    this.#onListeningEnd()
  }

  /** The bootstrap members that this node is waiting for; null if it isn't waiting. */
  get #awaitedMembers(): readonly Member[] | null {
    const { bootstrap } = this.#runtime.options
    return bootstrap !== null && this.#identity.isUnattached ? bootstrap.members : null
  }

  /** Whether the node `id` is reachable and its store doesn't belong to a cluster yet. */
  #isPresentAndEmpty(id: NodeId): boolean {
    if (id === this.#runtime.options.id) return true
    const heard = this.#identity.heardOf(id)
    return this.#context.table.isPresent(id) && heard !== null && this.#runtime.rules.isEmptyStore(heard.nonce)
  }

  #poll(): void {
    const { id: own, clock, settings } = this.#runtime.options
    const list = this.#awaitedMembers
    if (list === null || this.#isClosed) return this.#onListeningEnd()
    for (const member of list) {
      if (member.id !== own && !this.#context.table.isPresent(member.id)) {
        sendOrLog(this.#runtime.options, this.#context.addresses.candidatesOf(member), CONNECT_PROBE)
      }
    }
    if (clock.now() >= this.#nextProbeAt) void this.#probeJoinAddresses()
    if (clock.now() >= this.#nextRecheckAt) this.#recheck(list)
    const nextAt = clock.now() + settings.heartbeatIntervalMs
    const isListening = this.isListening()
    this.#timer = clock.schedule(isListening ? Math.min(nextAt, this.#listensUntil) : nextAt, () => this.#poll())
    this.#bootstrapOrWait()
    if (!isListening) this.#onListeningEnd()
  }

  /**
   * Replies to a peer that keeps sending `CONNECT_PROBE` although it is connected. Works even if this node has no list
   * of initial members.
   */
  #onProbe(id: NodeId): void {
    const { clock, options } = this.#runtime
    const count = ((this.#probeCounts.get(id) ?? 0) + 1) % PROBES_PER_RESPONSE
    this.#probeCounts.set(id, count)
    if (count > 0) return
    // The transport must never be called from inside one of its own callbacks (H99).
    clock.schedule(clock.now(), () => {
      if (!this.#isClosed) sendOrLog(options, { id }, PROBE_RESPONSE)
    })
  }

  /**
   * Repeats the handshake with the reachable initial members. One of them may have joined an existing cluster since its
   * last handshake, and would still appear to have none. If that cluster has removed this node, no member will dial it,
   * so this is the only way to find out.
   */
  #recheck(list: readonly Member[]): void {
    const { id: own, clock, transport } = this.#runtime.options
    this.#nextRecheckAt = clock.now() + RECHECK_INTERVAL_MS
    for (const { id, address } of list) {
      if (id !== own && this.#isPresentAndEmpty(id)) {
        void probe(transport, { address, expectedId: id }, this.#runtime.options)
      }
    }
  }

  /**
   * Probes the `join` addresses to find out whether the cluster already exists. If all of its initial members have been
   * replaced, no node would dial this one.
   */
  async #probeJoinAddresses(): Promise<void> {
    const { earlier } = this.#context
    this.#nextProbeAt = Number.POSITIVE_INFINITY
    if (earlier.unlistedJoinNames.length === 0) {
      this.#findings = []
      return
    }
    this.#findings = await earlier.probeJoinAddresses()
    this.#nextProbeAt = this.#runtime.clock.now() + PROBE_INTERVAL_MS
    if (!this.#isClosed) this.#bootstrapOrWait()
  }

  /** Whether all checks for an earlier cluster have finished without finding one. */
  get #isFirstCluster(): boolean {
    const { earlier } = this.#context
    if (this.isListening() || this.#findings === null || earlier.isKnown) return false
    return earlier.peersWithLostData.length === 0 && this.#forbiddingFinding() === undefined
  }

  /** Returns the first result of probing the `join` addresses that leaves an earlier cluster possible. */
  #forbiddingFinding(): ProbeOutcome | undefined {
    return this.#findings?.find((each) => this.#context.earlier.forbidsBootstrap(each))
  }

  #bootstrapOrWait(): void {
    const { id: own, logger } = this.#runtime.options
    const list = this.#awaitedMembers
    if (list === null || this.#hasBootstrapped) return
    const isBootstrapNode = bootstrapNodeOf({ members: list }) === own
    if (isBootstrapNode && list.every(({ id }) => this.#isPresentAndEmpty(id)) && this.#isFirstCluster) {
      const agreement = this.#context.negotiation.agreeWith(list)
      if (agreement !== null) this.#bootstrap(agreement)
      return
    }
    const text = this.explanation
    if (text !== null && text !== this.#lastLogged) logger.info({ node: own }, text)
    this.#lastLogged = text
  }

  #bootstrap({ members: list, stateVersion }: Agreement): void {
    const { id: node, logger } = this.#runtime.options
    const { identity, earlier, guard } = this.#context
    this.#hasBootstrapped = true
    const storeOf = (id: NodeId): string => identity.heardOf(id)?.storeId ?? identity.storeId
    const members = list.map((member) => ({ ...member, storeId: storeOf(member.id) }))
    this.#runtime.push({ type: 'found', members, ...(stateVersion > 1 && { stateVersion }) })
    guard.onCreated()
    if (earlier.unlistedJoinNames.length === 0) return logger.warn({ node }, NEW_CLUSTER_WARNING)
    logger.warn(
      { node, join: earlier.unlistedJoinNames.join() },
      'Creating a new, empty cluster, because none is running at the addresses in join. That is right at a first start. Otherwise stop ' +
        'the initial members, move their new directories elsewhere, and start the existing cluster first',
    )
  }
}

/**
 * Whether an earlier cluster may know this node's address. False for a transport without `answersAt`, because such a
 * transport has no network addresses: it routes by node id within one process.
 */
function mayBeDialled(transport: Transport): boolean {
  return transport.answersAt !== undefined && transport.hasEphemeralPort !== true
}

/** Returns advice for a node that has no data but may still be a member. */
export function rejoinAdvice({ id, joinAs }: Pick<FixedOptions, 'id' | 'joinAs'>): string {
  const votes = tagsOf(joinAs)?.votes
  // An empty node can't tell whether the cluster has lost its majority, so it must not suggest a recovery.
  const condition =
    'Check first that its volume is mounted and its directory is right. If the members have no leader, diagnose the cluster'
  if (votes === 'may') {
    return `If '${id}' was a member with another disk, the leader replaces the old member automatically. ${condition}`
  }
  if (votes !== undefined) {
    return `If '${id}' is the id of a voter, give this process another one; otherwise see the log of the member that refuses it`
  }
  return `If '${id}' is a member already, its disk was lost: remove '${id}' from the cluster first, then add it again. ${condition}`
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
