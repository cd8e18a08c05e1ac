// Joins a node to a cluster given only an address. Identifies the node there, then asks the leader to add this one,
// using the same request with which members forward a membership change. A follower redirects it to the leader. The
// node retries until it has the membership that it wants. A node that has a configuration sends no request unless the
// program calls `rejoin`, because it may have been removed on purpose.
import type { MembershipChange } from '../../core/membership-change.js'
import type { MembershipResponse, Message } from '../../core/messages.js'
import type { Member, Term } from '../../core/types.js'
import { findMember } from '../../core/configuration.js'
import type { Timer } from '../../interfaces/clock.js'
import { isUnspecified } from '../options/member-spec.js'
import { tagsOf } from '../options/member-tags.js'
import { rejoinAdvice } from './bootstrap.js'
import type { EarlierCluster } from './earlier-cluster.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { Identity } from '../identity/identity.js'
import { isAboutCredentials } from '../../base/values.js'
import { probe } from '../identity/probe.js'
import type { ForeignNode } from '../identity/refusal-hint.js'
import { identityError, storeCreatedAt } from '../identity/store-identity.js'
import { ownAddressOf, peerAddresses, relocationOf } from '../platform/relocation.js'
import { sendOrLog } from '../platform/transport-errors.js'
import { reportMistakeOnce } from '../platform/fallback-logger.js'
import { explainLost, explainRefusal, LEARNER_JOINS_AS_VOTER_TEXT, NO_ADDRESS_TEXT } from './join-text.js'

const FIRST_PAUSE_MS = 250
const LONGEST_PAUSE_MS = 5_000
/**
 * Longest pause between the join attempts of a member without a leader. If the sole voter has lost its disk, a
 * non-voter dials it only through these attempts, and one must arrive before that voter creates a new cluster (H49).
 */
const LONGEST_MEMBER_PAUSE_MS = 500
/** Time within which the bootstrap node is expected to add the other initial members, in ms. */
const BOOTSTRAP_WAIT_MS = 2_000
/** Election timeouts without an answer after which a request is abandoned. The leader gives up on a silent learner after ten. */
const REQUEST_TIMEOUTS = 15
/**
 * Election timeouts after which a join request is abandoned if there is no sign that it has arrived. The request may
 * have been redirected to a leader that has since exited.
 */
const FIRST_SIGN_TIMEOUTS = 3
/** Maximum number of redirects from member to member before starting over. */
const MAX_HOPS = 5
/** Election timeouts without a leader after which a diskless process may conclude that its cluster was replaced. */
const ORPHAN_TIMEOUTS = 5

type Endpoint = Pick<Member, 'id' | 'address'>

interface Context {
  readonly identity: Identity
  readonly earlier: EarlierCluster
  readonly boot: number
}

interface OpenRequest {
  readonly number: number
  readonly onAnswer: (answer: MembershipResponse) => void
}

/** Why an attempt failed. */
interface JoinFailure {
  readonly address: string
  readonly reason: string
  /**
   * Who reported the failure: a `member` or the `leader`. `none` means that no member was reached, and `busy` that
   * the leader is temporarily unable to add this node.
   */
  readonly source: 'none' | 'member' | 'leader' | 'busy'
}

/** The result of a join attempt; null on success. */
type Outcome = JoinFailure | null

export class Joining {
  readonly #runtime: NodeRuntime
  readonly #identity: Identity
  readonly #earlier: EarlierCluster
  /** Boot number of this incarnation of the node. */
  readonly #boot: number
  readonly #timers = new Set<{ readonly timer: Timer; readonly end: () => void }>()
  #lastNumber = 0
  /** Set by `rejoin`: continues this node's request numbers as a member, because the leader ignores lower ones. */
  #numberAsMember: (() => number) | null = null
  #open: OpenRequest | null = null
  #isActive = false
  /**
   * The address to join at, as given by the last peer that refused this node's handshake. It never expires, because no
   * member dials a removed node.
   */
  #redirect: string | null = null
  #problem: string | null = null
  /** The addresses in `join` during the current attempt, with each name resolved. */
  #joinAddresses: readonly string[] = []
  /** A `join` address that now leads to another cluster, which has a leader and replaced this node's; or null. */
  #otherClusterAt: string | null = null

  constructor(runtime: NodeRuntime, { identity, earlier, boot }: Context) {
    this.#runtime = runtime
    this.#identity = identity
    this.#earlier = earlier
    this.#boot = boot
  }

  /** Describes the state of the join attempts; null if this node isn't trying to join, or has become a member. */
  get explanation(): string | null {
    const { state } = this.#runtime
    if (!this.#isActive || state.log.configurations.length > 0 || this.#isInitialMember) return null
    const addresses = [...new Set(this.#runtime.options.join)].join(', ') || (this.#redirect ?? '')
    const problem = this.#problem === null ? '' : `: ${this.#problem}`
    return `This node asks to be added to the cluster of ${addresses}, and keeps retrying${problem}`
  }

  begin(): void {
    const { options, state } = this.#runtime
    if (options.join.length === 0 || (state.log.configurations.length > 0 && !this.#isHalfway)) return
    this.#isActive = true
    void this.#waitForBootstrap().then(() => this.#run())
  }

  /** Asks to join although the store knows its cluster, until a leader adds this node or contacts it as a member. */
  rejoin(nextNumber: () => number): void {
    if (this.#isActive || this.#runtime.isClosed || this.#runtime.configuration === null) return
    this.#numberAsMember = nextNumber
    this.#isActive = true
    void this.#run()
  }

  /**
   * Called when a member has refused this node for having an empty store, and given an address to join at. A node whose
   * membership is managed automatically then sends join requests even without the `join` option.
   */
  onRedirect(): void {
    this.#redirect = this.#earlier.redirect
    if (!this.#awaitsLog || this.#runtime.options.transport.whoIsAt === undefined) return
    this.#isActive = true
    // Pause first, because the transport must never be called from inside one of its own callbacks (H99).
    void this.#pause(0).then(() => this.#run())
  }

  /** Called when a node of another cluster, which has a leader, has refused this node at `address`. */
  onOtherCluster(address: string, peer: ForeignNode): void {
    const { configuration, rules } = this.#runtime
    // Ignore a diskless peer: its store was created when its process started, and so doesn't show its cluster's age.
    if (peer.isDiskless || !this.#joinAddresses.includes(address)) return
    const wasMember = findMember(configuration, peer.nodeId)?.storeId === peer.storeId
    const isLater = storeCreatedAt(peer) > storeCreatedAt(this.#identity)
    if (rules.isSuccessor({ wasMember, isLater })) this.#otherClusterAt = address
  }

  /** Handles the response to the pending join request. Returns false for any other message. */
  intercepts(message: Message): boolean {
    if (message.type !== 'membershipResponse' || message.boot !== this.#boot) return false
    if (this.#open?.number !== message.number) return false
    this.#open.onAnswer(message)
    return true
  }

  close(): void {
    this.#isActive = false
    for (const { timer, end } of this.#timers) {
      timer.cancel()
      end()
    }
    this.#timers.clear()
  }

  /**
   * Whether the log shows an unfinished join: this node was added as a learner and never became a voter. A deliberately
   * demoted node is left as it is.
   */
  get #isHalfway(): boolean {
    const { options, state } = this.#runtime
    const parts = state.log.configurations.map(({ configuration }) => findMember(configuration, options.id)?.suffrage)
    return (
      options.joinAs.suffrage !== 'learner' &&
      parts.at(-1) === 'learner' &&
      parts.includes(undefined) &&
      !parts.includes('voter')
    )
  }

  /**
   * Whether `rejoin` was called although this node's own, possibly outdated, configuration lists it as a member. A
   * failed join attempt isn't worth a warning in that case.
   */
  get #isInDoubt(): boolean {
    return this.#numberAsMember !== null && findMember(this.#runtime.configuration, this.#runtime.options.id) !== null
  }

  /**
   * Whether this node is already a voter although no join request succeeded, because the bootstrap added it or a
   * response was lost. The leader will reject any further join request.
   */
  get #hasGotVote(): boolean {
    const own = findMember(this.#runtime.configuration, this.#runtime.options.id)
    return this.#numberAsMember === null && own?.suffrage === 'voter' && own.storeId === this.#identity.storeId
  }

  /** Whether this node's membership is managed automatically, and it has no configuration and isn't asking to join. */
  get #awaitsLog(): boolean {
    const { options, configuration, isClosed } = this.#runtime
    return !this.#isActive && !isClosed && configuration === null && tagsOf(options.joinAs) !== null
  }

  get #shouldContinue(): boolean {
    // A node whose join response was lost may still become a voter, and be elected.
    return this.#isActive && this.#runtime.state.role !== 'leader' && !(this.#isInDoubt && this.#leader !== null)
  }

  async #run(): Promise<void> {
    const { options, clock, state, settings } = this.#runtime
    const { id: node, logger } = options
    let pauseMs = FIRST_PAUSE_MS
    while (this.#shouldContinue) {
      const failure = await this.#tryAddresses()
      if (!this.#isActive) break
      if (failure === null || (failure.source === 'leader' && this.#hasGotVote)) {
        logger.info({ node }, 'Joined the cluster')
        break
      }
      const { address: member, reason, source } = failure
      if (source !== 'leader' && source !== 'busy') this.#endIfOrphaned()
      // Waiting is normal when many nodes join concurrently, since the leader adds them one at a time.
      const isTransient = source === 'busy' && options.joinAs.suffrage === 'learner'
      const level = isTransient || this.#isInDoubt ? 'debug' : 'warn'
      if (reason === NO_ADDRESS_TEXT) reportMistakeOnce(logger, { node, member }, `Not added to the cluster: ${reason}`)
      else if (reason !== this.#problem) logger[level]({ node, member, reason }, 'Not added to the cluster yet')
      this.#problem = reason
      await this.#pause(isTransient ? this.#runtime.settings.heartbeatIntervalMs : pauseMs)
      if (!isTransient) pauseMs = Math.min(2 * pauseMs, this.#isInDoubt ? LONGEST_MEMBER_PAUSE_MS : LONGEST_PAUSE_MS)
    }
    this.#isActive = false
    // The autopilot removes a member that is cut off before its log arrives, and `rejoin` needs a configuration.
    const silenceMs = FIRST_SIGN_TIMEOUTS * settings.electionTimeoutMs
    while (this.#awaitsLog) {
      await this.#pause(silenceMs)
      if (!this.#awaitsLog || clock.now() - state.leaderContactAt < silenceMs) continue
      this.#isActive = true
      void this.#run()
    }
  }

  /**
   * Stops a diskless process with an error if its cluster was replaced, for example by restoring a backup. The process
   * can't join the new cluster with the state that it holds, and loses nothing durable by exiting.
   */
  #endIfOrphaned(): void {
    const { options, state, clock, settings } = this.#runtime
    if (this.#otherClusterAt === null || tagsOf(options.joinAs)?.votes !== 'diskless' || this.#leader !== null) return
    if (clock.now() - state.leaderContactAt < ORPHAN_TIMEOUTS * settings.electionTimeoutMs) return
    const text = `the cluster of this process has no leader, and ${this.#otherClusterAt} in join now leads to another one, as after a restore`
    this.#runtime.fail(
      identityError(`${text}. Its data is outdated: start the process again, and it joins that cluster`),
    )
  }

  /** Stops asking if the leader has removed this node itself, and not an earlier member with its id. */
  #endIfRemoved(): void {
    const { configuration, options } = this.#runtime
    if (findMember(configuration, options.id)?.storeId !== this.#identity.storeId) return
    options.logger.warn({ node: options.id }, 'Removed before it got its vote, so this node no longer asks to join')
    this.#isActive = false
  }

  /** Whether this node has a bootstrap list and no peer has reported belonging to a cluster. */
  get #isInitialMember(): boolean {
    return this.#runtime.options.bootstrap !== null && !this.#earlier.isKnown && this.#redirect === null
  }

  /** An initial member waits for the bootstrap node to add it, and asks to join only if that doesn't happen. */
  async #waitForBootstrap(): Promise<void> {
    if (!this.#isInitialMember || this.#identity.belongsToCluster) return
    // Also stop waiting once this node has a configuration. Peers report their cluster only in the handshake, so those
    // that connected before the cluster was created still appear to have none.
    while (this.#isActive && this.#isInitialMember && this.#identity.isUnattached) await this.#pause(FIRST_PAUSE_MS)
    if (this.#isActive) await this.#pause(BOOTSTRAP_WAIT_MS)
    if (this.#runtime.state.log.configurations.length > 0) this.#isActive = false
  }

  /** Dials all addresses concurrently, then asks each responding node in turn until the leader answers. */
  async #tryAddresses(): Promise<Outcome> {
    const { options, clock, settings } = this.#runtime
    const { id, join } = options
    const own = this.#ownAddress
    const noResponse = (reason: string): JoinFailure => ({ address: join[0] ?? '', reason, source: 'none' })
    if (own === null) {
      if (typeof options.transport.address !== 'string') return noResponse(NO_ADDRESS_TEXT)
      return noResponse(
        `this node listens on all interfaces, and the others have to know where: give it addresses: { '${id}': 'host:port' }`,
      )
    }
    this.#otherClusterAt = null
    const leader = this.#leader
    if (leader !== null) return this.#ask(leader, own)
    const addresses = await this.#addressesBesides(own)
    const probes = new Map(addresses.map((address) => [address, this.#probe(address)]))
    let failure: JoinFailure | null = null
    while (probes.size > 0 && this.#shouldContinue) {
      // oxlint-disable-next-line no-restricted-properties -- one race per address, and every probe times out
      const found = await Promise.race(probes.values())
      probes.delete(found.address)
      // Skip this node itself, since a host name in `join` may resolve to it too.
      if ('id' in found && found.id === id) continue
      const askedAt = clock.now()
      const outcome = 'id' in found ? await this.#ask(found, own) : found
      if (outcome === null || outcome.source === 'leader' || outcome.source === 'busy') return outcome
      // After a slow join attempt, probe the remaining addresses again. Those nodes may have gone down in the meantime
      // too, and trying each in turn would cost a timeout apiece.
      if (clock.now() - askedAt > settings.electionTimeoutMs) {
        for (const address of probes.keys()) probes.set(address, this.#probe(address))
      }
      if (failure === null || (failure.source === 'none' && outcome.source === 'member')) failure = outcome
    }
    return failure ?? noResponse(`it knows no other address than its own, ${own}: give join that of a member`)
  }

  /** Returns the addresses to try, except `own`: those in `join`, resolved, the redirect, and the known members'. */
  async #addressesBesides(own: string): Promise<readonly string[]> {
    const { id, join, transport } = this.#runtime.options
    const given = await Promise.all(join.map(async (address) => (await transport.addressesOf?.(address)) ?? [address]))
    const known = (this.#runtime.configuration?.members ?? []).flatMap((member) =>
      member.id === id ? [] : member.address,
    )
    this.#joinAddresses = given.flat()
    return [...new Set([...this.#joinAddresses, this.#redirect ?? [], ...known].flat())].filter(
      (address) => address !== own,
    )
  }

  async #probe(address: string): Promise<Endpoint | JoinFailure> {
    const { options, configuration } = this.#runtime
    // A transport without `whoIsAt` routes by node id. With such a transport only `rejoin` gets here, and it passes the
    // addresses of known members.
    if (options.transport.whoIsAt === undefined) {
      return { id: configuration?.members.find((member) => member.address === address)?.id ?? '', address }
    }
    const found = await probe(options.transport, { address })
    if (found.type === 'node') return { id: found.id, address }
    const reason = `${address}: ${found.reason}`
    if (found.type !== 'refused') return { address, reason, source: 'none' }
    const advice = isAboutCredentials(found.reason)
      ? "Give this node the cluster's tls or secret"
      : rejoinAdvice(options)
    return { address, reason: `${reason}. ${advice}`, source: 'member' }
  }

  /** Sends the join request, following redirects to the leader. */
  async #ask(first: Endpoint, given: string): Promise<Outcome> {
    const failure = (source: JoinFailure['source'], reason: string): JoinFailure => ({
      address: first.address,
      reason,
      source,
    })
    let target = first
    let own = given
    let term: Term = 0
    let isUnlisted = false
    // The contacted node redirects only non-members to the leader. A node that has a configuration finds the leader
    // itself.
    let hasRoute = this.#runtime.configuration !== null
    for (let hop = 0; hop < MAX_HOPS && this.#shouldContinue; hop++) {
      const answer = await this.#request(target, term, own, isUnlisted)
      if (answer === null) return failure('member', `'${target.id}' at ${target.address} does not answer`)
      // Adding an existing member succeeds, even if that member is this id's previous store.
      const storeId = findMember(answer.configuration, this.#runtime.options.id)?.storeId
      if (answer.outcome === 'done' && (storeId === undefined || storeId === this.#identity.storeId)) return null
      if (answer.outcome === 'cancelled' && answer.member === this.#runtime.options.id) this.#endIfRemoved()
      // An id is a valid address only for a transport that routes by id.
      if (answer.outcome === 'unreachable' && own === this.#runtime.options.id && first.address !== first.id) {
        return failure('leader', NO_ADDRESS_TEXT)
      }
      if (answer.outcome !== 'notLeader') {
        return failure(answer.outcome === 'pending' ? 'busy' : 'leader', explainRefusal(target.id, own, answer))
      }
      const leader = findMember(answer.configuration, answer.member)
      hasRoute ||= answer.configuration !== null
      const isLost = answer.term === term && (leader === null || leader.id === target.id)
      if (isLost) {
        return failure(
          'member',
          explainLost(
            target.id,
            hasRoute,
            this.#identity.heardOf(target.id),
            this.#redirect !== null || this.#earlier.isKnown,
          ),
        )
      }
      own = await this.#addressFor(answer, own)
      // The leader names itself only to a non-member. A follower's members may be outdated, so a node with metadata to
      // inherit asks the leader in term 0 too, which changes nothing.
      isUnlisted = leader?.id === target.id
      term = leader && !isUnlisted && this.#initial?.metadata ? 0 : answer.term
      target = leader ?? target
    }
    return failure('member', 'the leader changes: asking again')
  }

  /**
   * Returns the address that this node should announce to the members listed in a redirect. It differs from `own` if
   * that is a loopback address which they can't reach.
   */
  async #addressFor({ configuration, member: leader }: MembershipResponse, own: string): Promise<string> {
    const { id, transport, logger } = this.#runtime.options
    const relocation = relocationOf.get(transport)
    await relocation?.follow(peerAddresses(configuration?.members ?? [], { own: id, leader }), logger)
    return relocation?.address ?? own
  }

  /** Retransmits the join request until it is answered. Resolves with the final response, or null on timeout. */
  #request(
    { id, address }: Endpoint,
    term: Term,
    own: string,
    isUnlisted: boolean,
  ): Promise<MembershipResponse | null> {
    const { options, settings, clock, state } = this.#runtime
    const boot = this.#boot
    this.#lastNumber = this.#numberAsMember?.() ?? this.#lastNumber + 1
    const number = this.#lastNumber
    const sentAt = clock.now()
    let answeredAt: number | null = null
    const isOverdue = (): boolean => {
      // A leader that has accepted the request starts to replicate to this node.
      const hasArrived = answeredAt !== null || state.leaderContactAt >= sentAt
      const timeouts = hasArrived ? REQUEST_TIMEOUTS : FIRST_SIGN_TIMEOUTS
      return clock.now() - (answeredAt ?? sentAt) > timeouts * settings.electionTimeoutMs
    }
    return new Promise((resolve) => {
      const end = (answer: MembershipResponse | null): void => {
        this.#open = null
        resolve(answer)
      }
      const onAnswer = (answer: MembershipResponse): void => {
        answeredAt = clock.now()
        if (answer.outcome !== 'progress') end(answer)
      }
      this.#open = { number, onAnswer }
      const repeat = async (): Promise<void> => {
        while (this.#open?.number === number) {
          if (!this.#shouldContinue || isOverdue()) return end(null)
          // A leader that has contacted this node meanwhile lists it, perhaps because an operator has added it.
          const member = this.#wantedMember(own, isUnlisted && state.leaderContactAt <= sentAt)
          const change: MembershipChange = { type: 'add', members: [member] }
          sendOrLog(options, { id, address }, { type: 'membershipRequest', term, boot, number, change, force: false })
          await this.#pause(settings.electionTimeoutMs)
        }
      }
      void repeat()
    })
  }

  /** Returns the membership that this node asks for. Only a node that the leader doesn't list inherits metadata. */
  #wantedMember(address: string, isUnlisted: boolean): Member {
    const { id, joinAs, logger } = this.#runtime.options
    const initial = this.#initial
    const current = findMember(this.#runtime.configuration, id)
    // The request replaces a member's metadata, so keep whatever was set after it joined.
    const inherited = isUnlisted && initial?.metadata && (current ?? initial).metadata
    const metadata = joinAs.metadata ? { ...current?.metadata, ...joinAs.metadata } : inherited
    if (initial?.suffrage === 'learner' && joinAs.suffrage === undefined) {
      reportMistakeOnce(logger, { node: id }, LEARNER_JOINS_AS_VOTER_TEXT)
    }
    return { id, address, suffrage: joinAs.suffrage ?? 'voter', ...(metadata && { metadata }) }
  }

  /** This node's entry in `bootstrap`, or null. */
  get #initial(): Member | null {
    const { id, bootstrap } = this.#runtime.options
    return findMember(bootstrap, id)
  }

  /** The leader's id and address, if it has contacted this node within an election timeout; otherwise null. */
  get #leader(): Endpoint | null {
    const { state, clock, settings, configuration } = this.#runtime
    const isHeard = state.role === 'leader' || clock.now() - state.leaderContactAt < settings.electionTimeoutMs
    return state.leaderId === null || !isHeard ? null : findMember(configuration, state.leaderId)
  }

  /** The address at which other nodes can reach this one; null if it can't be determined. */
  get #ownAddress(): string | null {
    const { id, transport } = this.#runtime.options
    const ownAddress = ownAddressOf(this.#runtime.options)
    if (ownAddress !== null) return ownAddress
    if (typeof transport.address === 'string') return isUnspecified(transport.address) ? null : transport.address
    // A transport that doesn't validate addresses routes by node id, so the id can serve as the address.
    return transport.addressProblem === undefined ? id : null
  }

  /** Sleeps for `ms`, or until the node stops. */
  #pause(ms: number): Promise<void> {
    const { clock } = this.#runtime
    return new Promise((resolve) => {
      const held = { timer: clock.schedule(clock.now() + ms, () => over()), end: resolve }
      const over = (): void => {
        this.#timers.delete(held)
        resolve()
      }
      this.#timers.add(held)
    })
  }
}
