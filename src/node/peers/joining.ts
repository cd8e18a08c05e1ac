// Brings a node into a cluster of which it knows only an address: finds out who is there, and asks the leader to be added, by the same
// request with which members pass a change of the membership on. Every release serves that request; only newer ones tell a node that is
// no member who leads. The node asks again until it votes. A store that knows its cluster asks nobody: the cluster tells it
// whether it still is a member.
import type { MembershipChange } from '../../core/membership-change.js'
import type { MembershipRequest, MembershipResponse, Message } from '../../core/messages.js'
import type { Member, NodeId, Term } from '../../core/types.js'
import { findMember } from '../../core/configuration.js'
import { textOf } from '../../errors.js'
import type { Timer } from '../../interfaces/clock.js'
import { isUnspecified } from '../options/member-spec.js'
import { addAgain } from './founding.js'
import type { Wire } from '../wire/wire.js'
import type { Identity } from './identity.js'

const FIRST_PAUSE_MS = 250
const LONGEST_PAUSE_MS = 5_000
/** A founder brings the others in within this time. */
const FOUNDING_MS = 2_000
/** Election timeouts without a word after which a request is given up. The leader gives up a silent learner after ten. */
const PATIENCE_TIMEOUTS = 15
/** Members that are asked, each after the one before has named it, before everything begins anew. */
const MAX_HOPS = 5

type Place = Pick<Member, 'id' | 'address'>

interface OpenRequest {
  readonly number: number
  readonly onAnswer: (answer: MembershipResponse) => void
}

/** Why this attempt failed, in words; null when this node votes. */
type Outcome = string | null

export class Joining {
  readonly #wire: Wire
  readonly #identity: Identity
  /** The number of this run of the node. */
  readonly #boot: number
  readonly #timers = new Set<{ readonly timer: Timer; readonly end: () => void }>()
  #lastNumber = 0
  #open: OpenRequest | null = null
  #isUnderWay = false
  #problem: string | null = null

  constructor(wire: Wire, identity: Identity, boot: number) {
    this.#wire = wire
    this.#identity = identity
    this.#boot = boot
  }

  /** What this node is told by those whom it asks, in words; null when it asks nobody, or has become a member. */
  get explanation(): string | null {
    const { state } = this.#wire
    if (!this.#isUnderWay || state.log.configurations.length > 0 || this.#awaitsFounding()) return null
    const places = this.#wire.options.join.join(', ')
    const problem = this.#problem === null ? '' : `: ${this.#problem}`
    return `This node asks to be added to the cluster of ${places}, again and again${problem}`
  }

  begin(): void {
    const { options, state } = this.#wire
    if (options.join.length === 0 || (state.log.configurations.length > 0 && !this.#isHalfway)) return
    this.#isUnderWay = true
    void this.#run()
  }

  /** Whether the message answers a request of this room. */
  intercepts(message: Message): boolean {
    if (message.type !== 'membershipResponse' || message.boot !== this.#boot) return false
    if (this.#open?.number !== message.number) return false
    this.#open.onAnswer(message)
    return true
  }

  close(): void {
    this.#isUnderWay = false
    for (const { timer, end } of this.#timers) {
      timer.cancel()
      end()
    }
    this.#timers.clear()
  }

  /** Whether the log shows that this node came in as a learner, and never voted. One that was asked to vote no longer stays as it is. */
  get #isHalfway(): boolean {
    const { options, state } = this.#wire
    const parts = state.log.configurations.map(({ configuration }) => findMember(configuration, options.id)?.suffrage)
    return parts.at(-1) === 'learner' && parts.includes(undefined) && !parts.includes('voter')
  }

  async #run(): Promise<void> {
    const { id: node, join, logger } = this.#wire.options
    let pauseMs = FIRST_PAUSE_MS
    await this.#founding()
    for (let attempt = 0; this.#isUnderWay; attempt++) {
      const member = join[attempt % join.length] ?? ''
      const problem = await this.#ask(member)
      if (!this.#isUnderWay) return
      if (problem === null) break
      if (problem !== this.#problem) logger.warn({ node, member, reason: problem }, 'Not added to the cluster yet')
      this.#problem = problem
      await this.#pause(pauseMs)
      pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)
    }
    if (this.#isUnderWay) logger.info({ node }, 'Joined the cluster')
    this.#isUnderWay = false
  }

  /** Whether the cluster may still be founded with this node. */
  #awaitsFounding(): boolean {
    return this.#wire.options.bootstrap !== null && this.#identity.foundedPeers.length === 0
  }

  /** A node that founds its cluster with others is brought in by the founder, and asks only if that doesn't happen. */
  async #founding(): Promise<void> {
    if (!this.#awaitsFounding()) return
    while (this.#isUnderWay && this.#awaitsFounding()) await this.#pause(FIRST_PAUSE_MS)
    await this.#pause(FOUNDING_MS)
    if (this.#wire.state.log.configurations.length > 0) this.#isUnderWay = false
  }

  async #ask(address: string): Promise<Outcome> {
    const own = this.#ownAddress
    if (own === null) {
      return `this node listens on all interfaces, and the others have to know where: give it addresses: { '${this.#wire.options.id}': 'host:port' }`
    }
    let place = this.#leader
    if (place === null) {
      try {
        place = { id: (await this.#wire.options.transport.whoIsAt?.(address)) ?? '', address }
      } catch (error) {
        return this.#refusedAt(address, textOf(error))
      }
    }
    let term: Term = 0
    // A member is told nothing: it finds the leader by itself.
    let knowsWay = this.#wire.state.log.configurations.length > 0
    for (let hop = 0; hop < MAX_HOPS && this.#isUnderWay; hop++) {
      const answer = await this.#request(place, term, own)
      if (answer === null) return `'${place.id}' at ${place.address} does not answer`
      if (answer.outcome !== 'notLeader') return this.#judge(place.id, own, answer)
      const leader = findMember(answer.configuration, answer.member)
      knowsWay ||= answer.configuration !== null
      if (answer.term === term && (leader === null || leader.id === place.id)) return explainLost(place.id, knowsWay)
      place = leader ?? place
      term = answer.term
    }
    return 'the leader changes: asking again'
  }

  /** Sends the request until it is answered, and resolves with how it ended; null when nobody answers. */
  #request({ id, address }: Place, term: Term, own: string): Promise<MembershipResponse | null> {
    const { options, settings, clock } = this.#wire
    const boot = this.#boot
    this.#lastNumber += 1
    const number = this.#lastNumber
    const change: MembershipChange = { type: 'add', members: [{ id: options.id, address: own, suffrage: 'voter' }] }
    const request: MembershipRequest = { type: 'membershipRequest', term, boot, number, change, force: false }
    let heardAt = clock.now()
    return new Promise((resolve) => {
      const end = (answer: MembershipResponse | null): void => {
        this.#open = null
        resolve(answer)
      }
      const onAnswer = (answer: MembershipResponse): void => {
        heardAt = clock.now()
        if (answer.outcome !== 'progress') end(answer)
      }
      this.#open = { number, onAnswer }
      const repeat = async (): Promise<void> => {
        while (this.#open?.number === number) {
          if (!this.#isUnderWay || clock.now() - heardAt > PATIENCE_TIMEOUTS * settings.electionTimeoutMs)
            return end(null)
          this.#send({ id, address }, request)
          await this.#pause(settings.electionTimeoutMs)
        }
      }
      void repeat()
    })
  }

  #send(to: Place, message: Message): void {
    try {
      this.#wire.options.transport.send(to, message)
    } catch {
      // The contract forbids exceptions. The request is repeated.
    }
  }

  #judge(leader: NodeId, own: string, { outcome, problem }: MembershipResponse): Outcome {
    switch (outcome) {
      case 'done':
        return null
      case 'invalid':
        return problem
      case 'pending':
        return `'${leader}' leads, and another change of the membership is under way`
      case 'unreachable':
        return `'${leader}' leads and does not reach this node at ${own}: check that address, and what lies between the two`
      case 'tooSlow':
        return 'this node does not catch up: it is written to faster than this node takes it'
      case 'noQuorum':
        return `'${leader}' leads and hears too few of the other voters to add one`
      default:
        return `'${leader}' could not finish the change (${outcome})`
    }
  }

  /** What a refusal means depends on the member that gave it, and only its code is told to strangers. */
  #refusedAt(address: string, reason: string): string {
    const isRefused = reason.includes('RAFT_IDENTITY')
    return `${address}: ${reason}${isRefused ? `. ${addAgain(this.#wire.options.id)}` : ''}`
  }

  /** Once the leader has written to this node, that is how to find it. */
  get #leader(): Place | null {
    const { leaderId } = this.#wire.state
    return leaderId === null ? null : findMember(this.#wire.configuration, leaderId)
  }

  /** Where the others will reach this node; null when nobody can know. */
  get #ownAddress(): string | null {
    const { id, ownAddress, transport } = this.#wire.options
    if (ownAddress !== null) return ownAddress
    if (typeof transport.address === 'string') return isUnspecified(transport.address) ? null : transport.address
    // Such a transport finds nodes by their ids.
    return transport.addressProblem === undefined ? id : null
  }

  /** Ends early when the node stops. */
  #pause(ms: number): Promise<void> {
    const { clock } = this.#wire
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

function explainLost(asked: NodeId, knowsWay: boolean): string {
  if (knowsWay) return `'${asked}' knows no leader that could add this node`
  return (
    `'${asked}' does not lead its cluster, and runs a release that is too old to say who does: give the address of the leader, or ` +
    'upgrade the members first'
  )
}
