// On the leader: checks the learners that a membership change is about to promote, and reports the result to the core. An
// answer to a comparison proves that a learner has applied the log, so even a state that isn't compared is asked for one.
import type { LearnerCheckedEvent } from '../../core/event.js'
import { mayRefusePromotion } from '../../core/learner-check.js'
import { SILENT_TIMEOUTS } from '../../core/membership.js'
import { heardAt } from '../../core/progress.js'
import { isVoter } from '../../core/quorum.js'
import type { Change } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import { type UncheckedCause, uncheckedLearnerText, wrongLearnerText } from '../failures/promotion-text.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import {
  type Answer,
  type Ballot,
  type Evaluation,
  hasMajorityAnswered,
  hasNothingToCompare,
  haveVotersAnswered,
  promotionOf,
} from './divergence-rules.js'

/** How long the leader waits for a sign of a learner before it asks again, in election timeouts. */
const REPEAT_TIMEOUTS = 2
/**
 * How long a learner may apply nothing, in election timeouts. A migration or a snapshot may take long, and the whole
 * replay of a learner of helios-raft 0.2 looks like a stall, because it can't report progress.
 */
const LEARNER_STALL_TIMEOUTS = 120
/** How long the voters may apply nothing while a learner that has answered waits for them, in election timeouts. */
const VOTER_STALL_TIMEOUTS = 20
/**
 * How often the leader asks again after a partial answer. That doesn't count the comparisons that a learner asks for
 * itself, as it does until its answers have covered a large state.
 */
const MAX_PARTIAL_REPEATS = 10
/** A learner that restarts this often during one change is in a crash loop, in which it is neither silent nor stalled. */
const MAX_RESTARTS = 3

export interface PromotionRuntime extends NodeRuntime {
  readonly peers: {
    hasNewProtocol(peer: NodeId): boolean
    runOf(peer: NodeId): string | null
  }
}

type Report = Omit<LearnerCheckedEvent, 'type' | 'now'>

interface Evaluated {
  readonly index: LogIndex
  readonly ballot: Ballot
  readonly evaluation: Evaluation
  /** The members that are up. */
  readonly running: readonly NodeId[]
  /** The fields in which the members differ, as in `Divergence`. */
  readonly fields: readonly string[] | undefined
}

interface Learner {
  /** The index that it must apply. */
  readonly index: LogIndex
  lastApplied: LogIndex
  /** When the latest comparison since then began; null if none has. */
  askedAt: number | null
  /** When the members that it waits for last advanced: itself until it has given a whole answer, and then the voters. */
  activeAt: number
  /** Its best answer so far. */
  answer: 'none' | 'partial' | 'whole'
  /** Whether the leader has begun the latest comparison because of that answer, and how often that hasn't helped. */
  isRepeat: boolean
  partialRepeats: number
  /** The members that have answered a comparison together with it. */
  readonly comparedWith: Set<NodeId>
  /** How it compares with the leader. That decides only if a running voter never answers; null if it isn't known. */
  fallback: Report | null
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

  /** Follows the core's change, and ends a check that has stalled. Called in each turn. */
  advance(): void {
    const { change } = this.#runtime.state
    if (change === null && this.#changeKey === '') return
    this.#follow(change)
    for (const { id } of change?.catchUps ?? []) this.#countRestarts(id)
    for (const [id, learner] of this.#learners) {
      const cause = learner.isDecided ? null : this.#stallOf(id, learner)
      if (cause === null) continue
      const { index, lastApplied, fallback } = learner
      const problem = uncheckedLearnerText(id, { cause, index, lastApplied })
      // Voters that have stalled must be replaceable.
      const hasFallback = fallback !== null && (cause === 'voters' || cause === 'partial')
      this.#decide(learner, hasFallback ? fallback : { member: id, outcome: 'unchecked', index: lastApplied, problem })
    }
  }

  /**
   * Called when a comparison begins.
   * @param requests - the members that have asked for it
   */
  onAsked(requests: { has(id: NodeId): boolean }): void {
    const { now } = this.#runtime.state
    for (const [id, learner] of this.#learners) {
      learner.isRepeat = learner.answer === 'partial' && this.needsComparison(id) && !requests.has(id)
      if (learner.askedAt === null) learner.activeAt = now
      learner.askedAt = now
    }
  }

  onProgress(id: NodeId, lastApplied: LogIndex): void {
    const { now, quorum } = this.#runtime.state
    for (const [each, learner] of this.#learners) {
      const isAwaited = learner.answer === 'whole' ? isVoter(quorum, id) && !learner.comparedWith.has(id) : each === id
      if (isAwaited) learner.activeAt = now
      if (each === id) this.#onApplied(id, learner, lastApplied)
    }
  }

  onAnswer(id: NodeId, index: LogIndex, answer: Answer): void {
    const learner = this.#undecided(id, index)
    if (learner === null) return
    this.#onApplied(id, learner, index)
    if (learner.answer !== 'whole') {
      learner.activeAt = this.#runtime.state.now
      learner.answer = answer.standing === 'partial' ? 'partial' : 'whole'
      if (learner.isRepeat) learner.partialRepeats += 1
    }
    if (this.#isReporting || hasNothingToCompare(answer)) {
      this.#decide(learner, { member: id, outcome: 'passed', index })
    }
  }

  onEvaluated({ index, ballot, evaluation, running, fields }: Evaluated): void {
    const { state, options } = this.#runtime
    if (state.change === null || this.#isReporting) return
    const { answers } = ballot
    // A voter with a backlog may yet give a state its majority.
    const hasAllVoters = hasMajorityAnswered(ballot) && haveVotersAnswered(ballot, running)
    for (const id of answers.keys()) {
      const learner = this.#undecided(id, index)
      // A learner that is outvoted stops, even before its check has begun.
      const outcome = evaluation.outcomes.get(id)
      const isOutvoted = outcome === 'outvoted' && mayRefusePromotion(state, id)
      if (learner === null && !isOutvoted) continue
      for (const each of answers.keys()) learner?.comparedWith.add(each)
      const promotion = promotionOf(id, { ballot, evaluation, leader: options.id })
      if (promotion === null) continue
      const report: Report =
        promotion === 'agrees'
          ? { member: id, outcome: 'passed', index }
          : { member: id, outcome: 'diverged', index, problem: wrongLearnerText(id, { index, fields, isOutvoted }) }
      if (learner === null) this.#tellCore(report)
      else if (hasAllVoters || isOutvoted || outcome === 'agreed') this.#decide(learner, report)
      else learner.fallback = report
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
    for (const { id } of awaited) {
      this.#learners.set(id, {
        index,
        lastApplied: 0,
        askedAt: null,
        activeAt: this.#runtime.state.now,
        answer: 'none',
        isRepeat: false,
        partialRepeats: 0,
        comparedWith: new Set(),
        fallback: null,
        isDecided: false,
      })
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

  #stallOf(id: NodeId, { askedAt, activeAt, answer, partialRepeats }: Learner): UncheckedCause | null {
    const { state, settings, peers } = this.#runtime
    const timeoutsSince = (at: number): number =>
      (state.now - Math.max(at, state.quorumCheckSince)) / settings.electionTimeoutMs
    if (timeoutsSince(heardAt(state, state.progress.get(id))) >= SILENT_TIMEOUTS) return 'silent'
    // An earlier comparison is still waiting for the voters' backlog.
    if (askedAt === null) return null
    if (answer === 'whole') return timeoutsSince(activeAt) >= VOTER_STALL_TIMEOUTS ? 'voters' : null
    if (partialRepeats >= MAX_PARTIAL_REPEATS) return 'partial'
    if (timeoutsSince(activeAt) < LEARNER_STALL_TIMEOUTS) return null
    return peers.hasNewProtocol(id) ? 'stalled' : 'unreported'
  }

  #onApplied(id: NodeId, learner: Learner, lastApplied: LogIndex): void {
    if (learner.isDecided || lastApplied <= learner.lastApplied) return
    learner.lastApplied = lastApplied
    this.#tellCore({ member: id, outcome: 'applying', index: lastApplied })
  }

  #decide(learner: Learner, report: Report): void {
    learner.isDecided = true
    this.#tellCore(report)
  }

  #tellCore(report: Report): void {
    this.#runtime.push({ type: 'learnerChecked', ...report })
  }
}
