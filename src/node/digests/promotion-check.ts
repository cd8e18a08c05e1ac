// On the leader: checks the learners that a membership change is about to promote, and reports the result to the core. An
// answer to a comparison proves that a learner has applied the log, so even a state that isn't compared is asked for one.
import type { LearnerCheckedEvent } from '../../core/event.js'
import { mayRefusePromotion } from '../../core/learner-check.js'
import { SILENT_TIMEOUTS } from '../../core/membership.js'
import { heardAt } from '../../core/progress.js'
import type { Change } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import { type UncheckedCause, uncheckedLearnerText, wrongLearnerText } from '../failures/promotion-text.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { type Answer, type Ballot, type Evaluation, hasNothingToCompare, promotionOf } from './divergence-rules.js'

/** How long the leader waits for a sign of a learner before it asks again, in election timeouts. */
const REPEAT_TIMEOUTS = 2
/** How long a learner may apply nothing, or give answers that prove nothing, in election timeouts. */
const STALL_TIMEOUTS = 20
/** The same for a learner of helios-raft 0.2, whose replay looks like a stall, because it can't report progress. */
const UNREPORTED_TIMEOUTS = 120
/** A learner that restarts this often during one change is in a crash loop, in which it is neither silent nor stalled. */
const MAX_RESTARTS = 3

export interface PromotionRuntime extends NodeRuntime {
  readonly peers: {
    hasNewProtocol(peer: NodeId): boolean
    runOf(peer: NodeId): string | null
  }
}

/** A comparison, as far as the check needs it. */
interface Compared {
  readonly isOpen: boolean
  readonly answers: ReadonlyMap<NodeId, Answer>
}

interface Learner {
  /** The index that it must apply. */
  readonly index: LogIndex
  lastApplied: LogIndex
  /** When it last advanced or answered, or when its check began. */
  activeAt: number
  /** When the latest comparison since then began; null if none has. */
  askedAt: number | null
  /** When it first answered; null if it hasn't. */
  answeredAt: number | null
  /** Whether its latest answer lacked a part of its state. */
  isPartial?: boolean
  /** Whether the core has been told the result. */
  isDecided: boolean
}

export class PromotionCheck {
  readonly #runtime: PromotionRuntime
  readonly #isReporting: boolean
  readonly #learners = new Map<NodeId, Learner>()
  /** The runs of each future voter's process that have connected, also before its check has begun. */
  readonly #runs = new Map<NodeId, Set<string>>()
  /** Identifies the change that both belong to. */
  #changeKey = ''

  constructor(runtime: PromotionRuntime) {
    this.#runtime = runtime
    this.#isReporting = runtime.options.onDivergence === 'report'
  }

  awaits(id: NodeId): boolean {
    return this.#learners.get(id)?.isDecided === false
  }

  /** Whether this learner needs another comparison. One that reports progress is on its way to an answer. */
  needsComparison(id: NodeId): boolean {
    const learner = this.#learners.get(id)
    if (learner === undefined || learner.isDecided) return false
    if (learner.askedAt === null) return true
    const { state, settings } = this.#runtime
    return state.now - Math.max(learner.askedAt, learner.activeAt) >= REPEAT_TIMEOUTS * settings.electionTimeoutMs
  }

  get isComparisonNeeded(): boolean {
    return this.#learners.size > 0 && this.#learners.keys().some((id) => this.needsComparison(id))
  }

  /**
   * Follows the core's change, and gives up on a learner that has stalled. Called in each turn.
   * @param current - the latest comparison
   */
  advance(current: Compared | null): void {
    const { change } = this.#runtime.state
    if (change === null && this.#changeKey === '') return
    this.#follow(change)
    for (const { id } of change?.catchUps ?? []) this.#countRestarts(id)
    for (const [id, learner] of this.#learners) {
      // It has done its part, and the voters are still working through their backlog.
      const awaitsVoters = current?.isOpen === true && current.answers.has(id)
      const cause = learner.isDecided || awaitsVoters ? null : this.#stallOf(id, learner)
      if (cause !== null) this.#giveUp(id, learner, cause)
    }
  }

  /** Called when a comparison begins. */
  onAsked(): void {
    for (const learner of this.#learners.values()) learner.askedAt = this.#runtime.state.now
  }

  onProgress(id: NodeId, lastApplied: LogIndex): void {
    const learner = this.#learners.get(id)
    if (learner === undefined || learner.isDecided || lastApplied === learner.lastApplied) return
    learner.lastApplied = lastApplied
    learner.activeAt = this.#runtime.state.now
    this.#tellCore({ member: id, outcome: 'applying', index: lastApplied })
  }

  onAnswer(id: NodeId, index: LogIndex, answer: Answer): void {
    const learner = this.#undecided(id, index)
    if (learner === null) return
    this.onProgress(id, index)
    learner.answeredAt ??= this.#runtime.state.now
    learner.isPartial = answer.standing === 'partial'
    if (this.#isReporting || hasNothingToCompare(answer)) this.#pass(id, learner, index)
  }

  /** @param fields - the fields in which the members differ, as in `Divergence` */
  onEvaluated(
    index: LogIndex,
    { ballot, evaluation, fields }: { ballot: Ballot; evaluation: Evaluation; fields: readonly string[] | undefined },
  ): void {
    const { state, options } = this.#runtime
    if (state.change === null || this.#isReporting) return
    for (const id of ballot.answers.keys()) {
      const learner = this.#undecided(id, index)
      // A learner that is outvoted stops, even before its check has begun.
      const isOutvoted = evaluation.outcomes.get(id) === 'outvoted' && mayRefusePromotion(state, id)
      if (learner === null && !isOutvoted) continue
      const promotion = promotionOf(id, { ballot, evaluation, leader: options.id })
      if (promotion === 'differs') {
        const problem = wrongLearnerText(id, { index, fields, isOutvoted })
        this.#tellCore({ member: id, outcome: 'diverged', index, problem })
      }
      if (learner === null) continue
      if (promotion === 'differs') learner.isDecided = true
      else if (promotion === 'agrees') this.#pass(id, learner, index)
    }
  }

  #follow(change: Change | null): void {
    const key = change === null ? '' : JSON.stringify([change.origin, change.boot, change.id])
    if (key !== this.#changeKey) {
      this.#changeKey = key
      this.#learners.clear()
      this.#runs.clear()
    }
    if (change?.learnerCheck === undefined || this.#learners.size > 0) return
    const { index, awaited } = change.learnerCheck
    const { now: activeAt } = this.#runtime.state
    for (const { id } of awaited) {
      this.#learners.set(id, { index, lastApplied: 0, activeAt, askedAt: null, answeredAt: null, isDecided: false })
    }
  }

  #countRestarts(id: NodeId): void {
    const { peers, state } = this.#runtime
    const run = peers.runOf(id)
    const runs = this.#runs.getOrInsert(id, new Set())
    if (run === null || runs.has(run)) return
    runs.add(run)
    if (runs.size <= MAX_RESTARTS || !mayRefusePromotion(state, id)) return
    const problem = uncheckedLearnerText(id, { cause: 'restarting', index: 0, lastApplied: 0 })
    this.#tellCore({ member: id, outcome: 'unchecked', index: 0, problem })
  }

  /** Returns the learner if a comparison at this index can decide its check; otherwise null. */
  #undecided(id: NodeId, index: LogIndex): Learner | null {
    const learner = this.#learners.get(id)
    return learner !== undefined && !learner.isDecided && index >= learner.index ? learner : null
  }

  #stallOf(id: NodeId, { activeAt, answeredAt, isPartial }: Learner): UncheckedCause | null {
    const { state, settings, peers } = this.#runtime
    const timeoutsSince = (at: number): number =>
      (state.now - Math.max(at, state.quorumCheckSince)) / settings.electionTimeoutMs
    if (timeoutsSince(heardAt(state, state.progress.get(id))) >= SILENT_TIMEOUTS) return 'silent'
    if (answeredAt !== null) {
      const cause = isPartial === true ? 'partial' : 'voters'
      return timeoutsSince(answeredAt) >= STALL_TIMEOUTS ? cause : null
    }
    if (peers.hasNewProtocol(id)) return timeoutsSince(activeAt) >= STALL_TIMEOUTS ? 'stalled' : null
    return timeoutsSince(activeAt) >= UNREPORTED_TIMEOUTS ? 'unreported' : null
  }

  #pass(id: NodeId, learner: Learner, index: LogIndex): void {
    learner.isDecided = true
    this.#tellCore({ member: id, outcome: 'passed', index })
  }

  #giveUp(id: NodeId, learner: Learner, cause: UncheckedCause): void {
    learner.isDecided = true
    const { index, lastApplied } = learner
    const problem = uncheckedLearnerText(id, { cause, index, lastApplied })
    this.#tellCore({ member: id, outcome: 'unchecked', index: lastApplied, problem })
  }

  #tellCore(report: Omit<LearnerCheckedEvent, 'type' | 'now'>): void {
    this.#runtime.push({ type: 'learnerChecked', ...report })
  }
}
