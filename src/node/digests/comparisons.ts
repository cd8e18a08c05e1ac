// The leader's side of a comparison: asks each member to summarize its state at the log's last index, and sends each its
// verdict. Under load no member can have passed that index, and in an idle cluster every member has reached it. A member
// with a backlog answers late, even after later comparisons. `divergence-rules.ts` decides the verdicts.
import { encodedSize } from '../../codec/message-codec.js'
import type {
  DigestProgress,
  DigestRequest,
  DigestResponse,
  DigestVerdict,
  Dispute,
} from '../../core/digest-messages.js'
import { heardAt } from '../../core/progress.js'
import { hasQuorum, isVoter } from '../../core/quorum.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { isCompared } from '../application/machine-tree.js'
import { answerOf, type KeyedAnswer } from './answers.js'
import { ComparisonSchedule, type UncomparedVoter } from './comparison-schedule.js'
import { type Divergence, groupByKeys, type UncomparedField } from './divergence.js'
import {
  ANSWER_TIMEOUTS,
  type Ballot,
  DISPUTE_TIMEOUTS,
  evaluate,
  type Evaluation,
  hasMajorityAnswered,
  isConclusive,
  majorityRecordOf,
} from './divergence-rules.js'
import { PromotionCheck, type PromotionRuntime } from './promotion-check.js'
import type { Hashes } from './state-hashes.js'
import type { StateSummaries } from './state-summary.js'
import { WindowComparison } from './window-comparison.js'
import { type HashWindow, idOfWindow } from './window-hash.js'

/** What other members are told of a difference is limited to this many fields, with names of this length. */
const MAX_SENT_FIELDS = 8
const MAX_SENT_NAME_LENGTH = 100

/** The node runtime, plus what the comparison needs from the components above it. */
export interface DigestCheckRuntime extends PromotionRuntime {
  readonly peers: PromotionRuntime['peers'] & {
    isConnected(peer: NodeId): boolean
    maxMessageBytesOf(peer: NodeId): number
  }
  onDiverged(divergence: Divergence): void
}

/** The leader's own part in its comparisons. */
interface OwnMember {
  readonly summaries: StateSummaries
  /** Delivers a message that the leader sends to itself. */
  receive(message: DigestRequest | DigestVerdict): void
}

interface Comparison {
  readonly term: Term
  readonly index: LogIndex
  readonly window: HashWindow | undefined
  endsAt: number
  readonly answers: Map<NodeId, KeyedAnswer>
  /** The hashes as they were reported, from which the next window is chosen. */
  readonly hashes: Map<NodeId, Hashes>
  /** What each member was last told, so that a late answer repeats no verdict. */
  readonly told: Map<NodeId, string>
  earlier: Dispute | null
  /** Until it is closed, no other comparison begins, because slow answers would be lost. */
  isOpen: boolean
}

export class Comparisons {
  readonly windows: WindowComparison
  readonly #runtime: DigestCheckRuntime
  readonly #own: OwnMember
  readonly #schedule: ComparisonSchedule
  readonly #promotions: PromotionCheck
  readonly #isCompared: boolean
  readonly #isReporting: boolean
  /** The members that have asked for a comparison, each with the index that it must cover. */
  readonly #requests = new Map<NodeId, LogIndex>()
  /** The comparison that each member with a backlog is working toward. It may be older than the latest. */
  readonly #pending = new Map<NodeId, Comparison>()
  #comparison: Comparison | null = null
  #dispute: Dispute | null = null
  /** The index of the last dispute that this node has seen end. */
  #resolvedIndex: LogIndex = 0
  /** The term that this node leads; null if it doesn't lead. */
  #ledTerm: Term | null = null
  /** The last index at which this leader saw all members agree. */
  #agreedIndex: LogIndex = 0
  /** The last index at which it saw a majority agree. */
  #majorityIndex: LogIndex = 0
  #verdictCount = 0

  constructor(runtime: DigestCheckRuntime, own: OwnMember) {
    const { stateMachine, onDivergence } = runtime.options
    this.#runtime = runtime
    this.#own = own
    this.#schedule = new ComparisonSchedule(runtime, own.summaries)
    this.#promotions = new PromotionCheck(runtime)
    this.#isCompared = isCompared(stateMachine.tree.given)
    this.#isReporting = onDivergence === 'report'
    this.windows = new WindowComparison(
      (found) => void (this.#isReporting && runtime.onDiverged(found)),
      (uncompared) => own.summaries.warnOnce(uncompared),
    )
  }

  /** The latest unresolved difference that this node knows of, from its own comparisons or from a leader. */
  get dispute(): Dispute | null {
    return this.#dispute
  }

  set dispute(dispute: Dispute | null) {
    if (dispute === null) this.#resolvedIndex = this.#dispute?.index ?? this.#resolvedIndex
    this.#dispute = dispute
  }

  /** The difference that the status reports; null if none is known. */
  get divergence(): Divergence | null {
    const { dispute } = this
    if (!this.#isReporting) return dispute && divergenceOf(dispute)
    return dispute !== null && dispute.window === undefined ? divergenceOf(dispute) : this.windows.divergence
  }

  /** The fields in which this leader can't compare the members. */
  get uncomparedFields(): readonly UncomparedField[] {
    return this.windows.fieldsWithOtherKeys
  }

  get uncomparedVoters(): readonly UncomparedVoter[] {
    return this.#ledTerm !== null && this.#isCompared ? this.#schedule.overdueVoters(this.#awaited) : []
  }

  /** On the leader: whether enough voters are up for a comparison to agree. */
  get mayAgree(): boolean {
    return hasQuorum(this.#runtime.state.quorum, new Set(this.#awaited))
  }

  /**
   * Evaluates and begins comparisons as they become due. Called in each turn.
   * @param isServing - whether this node has caught up, and takes proposals
   */
  advance(isServing: boolean): void {
    const { state } = this.#runtime
    const ledTerm = state.role === 'leader' ? state.currentTerm : null
    if (ledTerm !== this.#ledTerm) this.#onLeadership(ledTerm)
    const comparison = this.#comparison
    this.#promotions.advance()
    if (comparison?.isOpen === true && this.#isOver(comparison)) this.#close(comparison)
    if (this.#comparison?.isOpen === true) return
    const isDue = this.#isCompared && this.#schedule.takeInterval()
    if (ledTerm === null) return
    const isEarly = this.#isCompared && isServing && this.#schedule.takeEarly()
    if (isDue || isEarly || this.#requests.size > 0 || this.#promotions.isComparisonNeeded) this.#begin()
  }

  onCheckRequest(from: NodeId, index: LogIndex): void {
    const { state } = this.#runtime
    if (state.role !== 'leader' || !this.#members.includes(from)) return
    this.#requests.set(from, index)
    this.#runtime.wake()
  }

  onProgress(from: NodeId, progress: DigestProgress): void {
    const { state, settings, options } = this.#runtime
    if (!this.#leads(from, progress.term)) return
    this.#promotions.onProgress(from, progress.lastApplied)
    const pending = this.#comparisonAt(from, progress.index)
    if (pending !== null) this.#pending.set(from, pending)
    const comparison = this.#comparison
    if (comparison?.isOpen !== true || !isVoter(state.quorum, from) || comparison.answers.has(from)) return
    // A voter that has started since can form a majority with this leader only in a new comparison.
    const isSuperseded =
      comparison.answers.has(options.id) && this.#requests.keys().some((id) => isVoter(state.quorum, id))
    if (isSuperseded || this.#hasQuorum(comparison)) return
    comparison.endsAt = state.now + ANSWER_TIMEOUTS * settings.electionTimeoutMs
  }

  onResponse(from: NodeId, response: DigestResponse): void {
    const { state } = this.#runtime
    if (!this.#leads(from, response.term)) return
    const answer = answerOf(response)
    this.#promotions.onAnswer(from, response.index, answer)
    const comparison = this.#comparisonAt(from, response.index)
    this.#pending.delete(from)
    if (comparison === null) return
    comparison.answers.set(from, answer)
    comparison.hashes.set(from, new Map(response.hashes))
    if (answer.standing !== 'partial') this.#schedule.onCompared(from)
    if (comparison !== this.#comparison) comparison.earlier = this.dispute
    // A member may know of a difference that an earlier leader has found, or may have missed the end of one.
    const { dispute } = response
    const knownIndex = Math.max(this.#agreedIndex, this.#resolvedIndex, comparison.earlier?.index ?? 0)
    if (dispute !== undefined && dispute.index > knownIndex) comparison.earlier = dispute
    // An established learner waits for nothing, and a hundred of them would each cost an evaluation.
    const isWaiting = isVoter(state.quorum, from) || answer.standing !== 'established' || this.#promotions.awaits(from)
    if (!comparison.isOpen) this.#evaluateLateAnswer(comparison)
    else if (this.#isOver(comparison)) this.#close(comparison)
    else if (isWaiting) this.#evaluateIfConclusive(comparison)
    this.#runtime.wake()
  }

  /** Whether this node leads that member in that term. */
  #leads(id: NodeId, term: Term): boolean {
    const { state, options } = this.#runtime
    const isLeader = state.role === 'leader' && state.currentTerm === term && this.#ledTerm === term
    return isLeader && (id === options.id || state.progress.has(id))
  }

  /** Returns the comparison at an index in which a member's answer would still count; null if there is none. */
  #comparisonAt(id: NodeId, index: LogIndex): Comparison | null {
    if (this.#comparison?.index === index) return this.#comparison
    const pending = this.#pending.get(id)
    // Once it or a later comparison has found a difference, its verdicts could undo those that have followed.
    const isOutdated = Math.max(this.dispute?.index ?? 0, this.#resolvedIndex) >= index
    return pending?.index === index && !isOutdated ? pending : null
  }

  #onLeadership(ledTerm: Term | null): void {
    this.#ledTerm = ledTerm
    this.#comparison = null
    this.#agreedIndex = 0
    this.#majorityIndex = 0
    this.#pending.clear()
    this.#schedule.reset()
    this.windows.reset()
    if (ledTerm === null) this.#requests.clear()
    if (this.#isReporting) this.dispute = null
  }

  /** All members, this leader first. */
  get #members(): readonly NodeId[] {
    return [this.#runtime.options.id, ...this.#runtime.state.progress.keys()]
  }

  /** The members that are up, and so will probably answer. */
  get #awaited(): readonly NodeId[] {
    const { options, state, settings, peers } = this.#runtime
    const isUp = (id: NodeId): boolean =>
      peers.isConnected(id) && state.now - heardAt(state, state.progress.get(id)) < settings.electionTimeoutMs
    return this.#members.filter((id) => id === options.id || isUp(id))
  }

  /** Whether a running member has yet to show that it no longer differs. */
  #hasRunningSuspect(dispute: Dispute | null): boolean {
    return !this.#isReporting && dispute !== null && this.#awaited.some((id) => dispute.suspects.includes(id))
  }

  /** A difference in a window can be resolved only by that window. */
  #windowToRepeat(dispute: Dispute | null): HashWindow | undefined {
    if (dispute?.window === undefined || this.#isReporting) return undefined
    return dispute.isSplit || this.#hasRunningSuspect(dispute) ? dispute.window : undefined
  }

  #begin(): void {
    const { options, state, settings } = this.#runtime
    const term = state.currentTerm
    const index = state.log.lastIndex
    // A lone node compares itself only to store its answer.
    if (state.progress.size === 0 && options.logStore.markers === undefined) {
      this.dispute = null
      this.#requests.clear()
      return
    }
    const window = this.#windowToRepeat(this.dispute) ?? this.windows.next
    const request = {
      type: 'digestRequest',
      term,
      index,
      outvotedAt: 0,
      ...(window && { pathWindow: window }),
    } as const
    for (const peer of state.progress.keys()) this.#runtime.send(peer, request)
    this.#schedule.onAsked(this.#awaited)
    this.#promotions.onAsked(this.#requests)
    this.#requests.clear()
    for (const id of this.#pending.keys()) if (!this.#leads(id, term)) this.#pending.delete(id)
    this.#comparison = {
      term,
      index,
      window,
      endsAt: state.now + ANSWER_TIMEOUTS * settings.electionTimeoutMs,
      answers: new Map(),
      hashes: new Map(),
      told: new Map(),
      earlier: this.dispute,
      isOpen: true,
    }
    this.#own.receive(request)
  }

  #hasQuorum({ answers }: Comparison): boolean {
    return hasMajorityAnswered({ answers, quorum: this.#runtime.state.quorum })
  }

  #isOver(comparison: Comparison): boolean {
    const { state } = this.#runtime
    if (state.now >= comparison.endsAt) return true
    // A learner that waits for the next comparison may have joined too late for this one.
    const awaitsNext = (id: NodeId): boolean =>
      !isVoter(state.quorum, id) && (this.#requests.has(id) || this.#promotions.needsComparison(id))
    return this.#hasQuorum(comparison) && this.#awaited.every((id) => comparison.answers.has(id) || awaitsNext(id))
  }

  #close(comparison: Comparison): void {
    comparison.isOpen = false
    const { names, containerKeys } = this.#own.summaries
    this.windows.evaluate({ ...comparison, members: this.#members, names, containerKeys })
    this.#evaluate(comparison)
  }

  #ballotOf({ answers, earlier }: Comparison): Ballot {
    const members = this.#members
    const current = new Map([...answers].filter(([id]) => members.includes(id)))
    const { recordKey } = this.#own.summaries
    return { answers: current, members, quorum: this.#runtime.state.quorum, earlier, recordKey }
  }

  #evaluateIfConclusive(comparison: Comparison): void {
    if (isConclusive(this.#ballotOf(comparison), this.#awaited)) this.#evaluate(comparison)
  }

  #evaluateLateAnswer(comparison: Comparison): void {
    // It may lack the voter that breaks a tie, and must not contradict members that have had a majority since.
    const isOvertaken = comparison.index < this.#majorityIndex
    if (isOvertaken && [...evaluate(this.#ballotOf(comparison)).outcomes.values()].includes('contradicted')) return
    this.#evaluate(comparison)
    const latest = this.#comparison
    if (latest === null || latest === comparison) return
    // The latest comparison began before this result, and must neither forget a difference nor revive one.
    if ((latest.earlier?.index ?? 0) <= comparison.index) latest.earlier = this.dispute
  }

  #evaluate(comparison: Comparison): void {
    const { state, settings } = this.#runtime
    if (this.#missesDisputedWindow(comparison)) {
      // Its answers would clear the suspects, so another comparison replaces it.
      if ((comparison.earlier?.index ?? 0) > (this.dispute?.index ?? 0)) this.dispute = comparison.earlier
      this.#schedule.hurry(state.now)
      return
    }
    const { index } = comparison
    const ballot = this.#ballotOf(comparison)
    const evaluation = evaluate(ballot)
    const before = this.dispute
    const dispute = this.#disputeOf(comparison, evaluation)
    this.dispute = dispute
    if (dispute === null && ballot.answers.size === ballot.members.length) {
      this.#agreedIndex = Math.max(this.#agreedIndex, index)
    }
    if (evaluation.majority.size > 0) this.#majorityIndex = Math.max(this.#majorityIndex, index)
    if (this.#hasRunningSuspect(dispute)) {
      this.#schedule.hurry(state.now + DISPUTE_TIMEOUTS * settings.electionTimeoutMs)
    }
    if (dispute !== null && evaluation.differingKeys.length > 0) {
      // Under 'report', `windows` logs its own differences, because it remembers them from one pass to the next.
      const isLogged = describes(before, dispute) || (this.#isReporting && dispute.window !== undefined)
      if (!isLogged) this.#runtime.onDiverged(divergenceOf(dispute))
    }
    this.#promotions.onEvaluated({ index, ballot, evaluation, running: this.#awaited, fields: dispute?.fields })
    // A member that has skipped effects waits for the majority's record, even if no whole state has a majority.
    const majority = new Map([...evaluation.majority, ...majorityRecordOf(ballot)])
    this.#sendVerdicts(comparison, { ...evaluation, majority })
  }

  /** Whether a comparison began before this leader knew that it must repeat a window. */
  #missesDisputedWindow({ window, earlier }: Comparison): boolean {
    const disputed = this.#windowToRepeat(earlier)
    return disputed !== undefined && (window === undefined || idOfWindow(window) !== idOfWindow(disputed))
  }

  #disputeOf(comparison: Comparison, { differingKeys, suspects, objectors, isSplit }: Evaluation): Dispute | null {
    const { index, window, answers, earlier } = comparison
    if (differingKeys.length === 0) {
      return earlier && suspects.length > 0 ? { ...earlier, suspects, objectors, isSplit } : null
    }
    const all = [...answers.values()]
    const digestKeys = differingKeys.filter((key) => all.some(({ digestKey }) => digestKey === key))
    const isOfWindow = (key: number): boolean => all.some(({ windowKeys }) => windowKeys.includes(key))
    const { groups, keys } = groupByKeys(answers, digestKeys.length > 0 ? digestKeys : differingKeys)
    const dispute = { index, agreedIndex: this.#agreedIndex, groups, suspects, objectors, isSplit }
    if (digestKeys.length > 0) return dispute
    const nameOf = (key: number): string =>
      this.#own.summaries.names.get(window && isOfWindow(key) ? window.key : key) ?? '…'
    const fields = [...new Set(keys.map(nameOf))]
    // Other records of the field may have differed when the members last agreed.
    if (window && differingKeys.every(isOfWindow)) return { ...dispute, agreedIndex: 0, fields, window }
    const isOfSomeRecords = differingKeys.every((key) => isOfWindow(key) || this.#own.summaries.newestKeys.has(key))
    return isOfSomeRecords ? { ...dispute, agreedIndex: 0, fields } : { ...dispute, fields }
  }

  #sendVerdicts({ term, index, told }: Comparison, { outcomes, majority }: Evaluation): void {
    const { options } = this.#runtime
    const { dispute } = this
    this.#verdictCount += 1
    const common = { type: 'digestVerdict', term, index, number: this.#verdictCount, hashes: [...majority] } as const
    // The leader comes last, because its verdict may stop it.
    for (const id of this.#members.toReversed()) {
      const outcome = outcomes.get(id)
      if (outcome === undefined) continue
      if ((this.#requests.get(id) ?? 0) <= index) this.#requests.delete(id)
      const news = JSON.stringify([outcome, majority.size, dispute])
      if (told.get(id) === news) continue
      told.set(id, news)
      const verdict = { ...common, outcome }
      if (id === options.id) this.#own.receive(verdict)
      else this.#runtime.send(id, this.withDispute(id, verdict))
    }
  }

  /** Adds what this node knows of a difference to a message, provided that the peer can still receive it. */
  withDispute<M extends DigestResponse | DigestVerdict>(peer: NodeId, message: M): M {
    const { dispute } = this
    if (dispute === null) return message
    const fields = dispute.fields?.slice(0, MAX_SENT_FIELDS).map((name) => name.slice(0, MAX_SENT_NAME_LENGTH))
    const extended = { ...message, dispute: { ...dispute, ...(fields && { fields }) } }
    return encodedSize(extended) <= this.#runtime.peers.maxMessageBytesOf(peer) ? extended : message
  }
}

function divergenceOf({ index, agreedIndex, groups, fields }: Dispute): Divergence {
  return { index, agreedIndex, groups, ...(fields && { fields }) }
}

/** Whether a known dispute already describes this one. */
function describes(known: Dispute | null, { groups, fields }: Dispute): boolean {
  return known?.groups.join('|') === groups.join('|') && (known.fields === undefined) === (fields === undefined)
}
