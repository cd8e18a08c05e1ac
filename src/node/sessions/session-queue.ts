// Sends the steps (calls) of one session in order. One proposal is in flight at a time, with as many steps as fit.
// Failed steps are resent before all later ones, so that a later sequence never overtakes one that is still being
// retried. A step may reach the log twice; the session table detects the duplicate.
import { RaftError, type RaftErrorCode, isRaftError } from '../../base/errors.js'
import type { LogIndex } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { Proposed, ResolvedProposeOptions } from '../options/call-options.js'
import type { Span, Spans } from '../options/spans.js'
import { longestTimeoutOf, type PendingCalls } from '../calls/pending-call.js'
import { ignore } from '../../base/promises.js'
import { turnScheduler } from '../platform/system-clock.js'
import type { ProposalCall } from '../proposals/proposal-call.js'
import type { Proposals } from '../proposals/proposals.js'
import { PROBE } from '../replicated/session-entry.js'
import type { LogThrottle } from '../platform/logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { SOON } from '../../base/timers.js'
import { SessionStep, type SessionStepOwner, type SessionStepPlan } from './session-step.js'

/** Maximum number of calls that may wait in one session. */
const MAX_QUEUED_CALLS = 65_536
/** Maximum number of commands in one proposal. A call is never split, however large. */
const BATCH_COMMANDS = 256
// A proposal may have as many bytes as the previous one's rate carries in `BATCH_MS`, within these bounds. A long link
// needs large proposals, but on a slow one they would hold up the node's other proposals, such as lease renewals.
const MIN_BATCH_BYTES = 256 * 1024
const MAX_BATCH_BYTES = 2 * 1024 * 1024
const BATCH_MS = 1_000
/** Longest wait between two probes for an unanswered proposal, in election timeouts. */
const MAX_PROBE_TIMEOUTS = 16

export interface QueueDependencies {
  readonly calls: PendingCalls
  readonly proposals: Proposals
}

export class SessionQueue implements SessionStepOwner {
  readonly calls: PendingCalls
  readonly spans: Spans | null
  readonly #runtime: NodeRuntime
  /** Shared by all sessions of the node. */
  readonly #throttle: LogThrottle
  readonly #proposals: Proposals
  #waiting: SessionStep[] = []
  #waitingCalls = 0
  /** Whether the last proposal had several calls. */
  #isConcurrent = false
  #isPumpScheduled = false
  #nextTurn: ((run: () => void) => void) | null = null
  /** The steps in the proposal that is in progress. */
  #sent: readonly SessionStep[] = []
  #attempt: ProposalCall | null = null
  #isAbandoned = false
  #retryTimer: Timer | null = null
  #watchTimer: Timer | null = null
  /** Whether the next proposal is limited to a single step, for example because the last one was too large. */
  #oneByOne = false
  /**
   * The size limit for proposals in this term. It drops to half the size of any proposal that the leader refuses as too
   * large.
   */
  #leaderLimit = { term: 0, bytes: MAX_BATCH_BYTES }
  #batchBytes = MIN_BATCH_BYTES
  #isClosing = false

  constructor(runtime: NodeRuntime, { calls, proposals }: QueueDependencies, throttle: LogThrottle) {
    this.calls = calls
    this.spans = runtime.options.spans
    this.#runtime = runtime
    this.#throttle = throttle
    this.#proposals = proposals
  }

  get isLeaderless(): boolean {
    return this.#runtime.state.leaderId === null
  }

  /** The last index that this node has applied. */
  get appliedIndex(): LogIndex {
    return this.#runtime.appliedIndex
  }

  logRefusal(reason: string): void {
    const { id, logger } = this.#runtime.options
    if (this.#throttle.allows(reason)) logger.warn({ node: id, reason }, 'Writes through sessions are refused')
  }

  timedOut(timeoutMs: number): void {
    this.#proposals.overload.timedOut(timeoutMs)
  }

  countRefusal(code: RaftErrorCode, callCount: number): void {
    this.#runtime.options.meter?.count('raft_proposals_failed_total', callCount, { code })
  }

  /** Maximum size of a log entry that several calls share, in bytes. */
  get sharedEntryBytes(): number {
    return Math.min(this.#runtime.settings.limits.commandBytes, this.#proposalBytes)
  }

  get #proposalBytes(): number {
    const { term, bytes } = this.#leaderLimit
    return term === this.#runtime.state.currentTerm ? Math.min(bytes, this.#batchBytes) : this.#batchBytes
  }

  /**
   * Checks that the session's limits allow another call. Call it before assigning the call's sequence number.
   * @throws RaftError RAFT_OVERLOADED, RAFT_TOO_LARGE, RAFT_STOPPED
   */
  checkCapacity(sizeBytes: number, timeoutMs: number): void {
    if (this.calls.refusesNew) {
      throw new RaftError('RAFT_STOPPED', 'the node was stopped: resume the session on another node')
    }
    if (this.#waitingCalls >= MAX_QUEUED_CALLS) {
      throw new RaftError('RAFT_OVERLOADED', `${MAX_QUEUED_CALLS} calls wait in this session already: call again later`)
    }
    this.#proposals.requireCapacity(sizeBytes, timeoutMs)
  }

  /** Queues a call. Call `checkCapacity` first, in the same turn. */
  add(plan: SessionStepPlan, options: ResolvedProposeOptions): Promise<unknown> {
    const step = new SessionStep(this, options, plan)
    this.enqueue(step)
    return step.promise
  }

  enqueue(step: SessionStep): void {
    this.#reserve(step)
    this.#waiting.push(step)
    this.#pumpSoon()
  }

  /** Reserves capacity for a call that has joined a queued batch. */
  joined(sizeBytes: number): void {
    this.#waitingCalls += 1
    this.#proposals.reserveMore(sizeBytes)
  }

  /**
   * Cancels the proposal of a queued call or batch (a step) if no leader has received it yet, so that the step is
   * encoded again.
   */
  withdraw(step: SessionStep): void {
    if (!step.isReserved && this.#attempt?.stage === 'waiting') this.#abandon()
  }

  /**
   * Probes sooner while the session closes. The process may be about to exit, so a proposal lost on its way to the
   * leader must not delay the last calls.
   */
  hurry(): void {
    this.#isClosing = true
    if (this.#attempt?.stage === 'forwarded') this.#watch(this.#attempt)
  }

  released(step: SessionStep): void {
    if (step.isReserved) this.#unreserve(step)
    else if (this.#sent.length === 0) return
    else if (this.#sent.every((each) => each.isSettled) || this.#attempt?.stage === 'waiting') {
      // Abandon the proposal in progress in two cases. If all of its calls have settled, it shouldn't block later
      // calls. If no leader has seen it, the call that just ended was reported as `rejected`, so the remaining calls
      // must be resent without that call's commands.
      this.#abandon()
    }
  }

  /**
   * Sends the queued calls at the end of this event loop turn. Concurrent callers resume at different depths of the
   * microtask queue, and sending earlier would split them into groups that each cost a round trip.
   */
  #pumpSoon(): void {
    if (this.#isPumpScheduled) return
    this.#isPumpScheduled = true
    const pump = (): void => {
      this.#isPumpScheduled = false
      this.#pump()
    }
    if (this.#isConcurrent) (this.#nextTurn ??= turnScheduler(this.#runtime.clock))(pump)
    else void SOON.then(pump)
  }

  #pump(): void {
    if (this.#waiting.length === 0 || this.#sent.length > 0 || this.#retryTimer !== null || this.calls.isClosed) return
    const steps = this.#take()
    const [first] = steps
    if (first === undefined) return
    this.#sent = steps
    const { ifTerm } = first.plan
    // Several calls share this proposal, so attach its spans only once, to the first call that is being traced.
    const span = this.spans === null ? undefined : (tracedSpanOf(steps) ?? first.callSpan ?? undefined)
    this.#isConcurrent = steps.length > 1 || (first.plan.callCount ?? 1) > 1
    const sentAt = this.#runtime.clock.now()
    const options = { timeoutMs: Number.POSITIVE_INFINITY, signal: undefined, ifTerm, span }
    try {
      const commands = entriesOf(steps)
      const callerTimeoutMs = longestTimeoutOf(steps)
      const attempt = this.#proposals.propose(
        { entryType: 'session', commands, isMany: true, callerTimeoutMs },
        options,
      )
      this.#attempt = attempt
      for (const step of steps) step.sent(attempt)
      attempt.onForwarded = () => this.#watch(attempt)
      attempt.promise.then(
        (proposed) => {
          const bytes = (attempt.sizeBytes * BATCH_MS) / Math.max(1, this.#runtime.state.now - sentAt)
          this.#batchBytes = Math.min(Math.max(bytes, MIN_BATCH_BYTES), MAX_BATCH_BYTES)
          this.#onAnswered(proposed as readonly Proposed<unknown>[])
        },
        (error: unknown) => this.#onFailed(error),
      )
    } catch (error) {
      this.#onFailed(error)
    }
  }

  /**
   * Resends a forwarded proposal that the transport has lost. A late response proves nothing, because the link may be
   * slow, so a small probe follows the proposal: if the leader answers that first, the proposal or its response is
   * lost. Other stages need no retry: a queued proposal is sent when there is a leader, and an appended one is settled
   * from the log.
   */
  #watch(attempt: ProposalCall, backoffMs?: number): void {
    const { clock, settings } = this.#runtime
    const waitMs = backoffMs ?? (this.#isClosing ? settings.heartbeatIntervalMs : settings.electionTimeoutMs)
    this.#watchTimer?.cancel()
    this.#watchTimer = clock.schedule(clock.now() + waitMs, () => {
      if (attempt.isSettled || attempt.stage !== 'forwarded' || this.#abandonIfLost(attempt)) return
      const nextMs = Math.min(2 * waitMs, MAX_PROBE_TIMEOUTS * settings.electionTimeoutMs)
      this.#watch(attempt, nextMs)
      void this.#probe(nextMs).then(() => this.#abandonIfLost(attempt))
    })
  }

  #probe(timeoutMs: number): Promise<unknown> {
    const probe = { entryType: 'session', commands: [PROBE], isMany: false, isProbe: true } as const
    return this.#proposals.propose(probe, { timeoutMs, signal: undefined, ifTerm: undefined }).promise.catch(ignore)
  }

  #abandonIfLost(attempt: ProposalCall): boolean {
    if (attempt.isSettled || attempt.stage !== 'forwarded') return false
    // A proposal that may still be on its way is only slow, not lost.
    if (this.#proposals.isInFlight(attempt)) return false
    this.#abandon()
    return true
  }

  /**
   * Abandons the proposal in progress. Avoids an AbortController, because creating one costs as much as the rest of a
   * proposal.
   */
  #abandon(): void {
    this.#isAbandoned = true
    if (this.#attempt?.isSettled === false) this.#attempt.end('aborted', undefined)
  }

  /** Takes the next steps, as many as fit into one proposal. */
  #take(): readonly SessionStep[] {
    this.#waiting = this.#waiting.filter((step) => !step.isSettled)
    const maxBytes = this.#proposalBytes
    const [first] = this.#waiting
    const parts = first !== undefined && first.plan.sizeBytes > maxBytes ? first.split() : null
    if (parts) {
      this.#waiting.shift()
      this.#requeue(parts)
    }
    let taken = 0
    let count = 0
    let bytes = 0
    for (const { plan } of this.#waiting) {
      count += plan.count
      bytes += plan.sizeBytes
      const fits = count <= BATCH_COMMANDS && bytes <= maxBytes && plan.ifTerm === this.#waiting[0]?.plan.ifTerm
      if (taken > 0 && (!fits || this.#oneByOne)) break
      taken += 1
    }
    const steps = this.#waiting.splice(0, taken)
    for (const step of steps) this.#unreserve(step)
    this.#oneByOne = false
    return steps
  }

  #reserve(step: SessionStep): void {
    step.isReserved = true
    this.#waitingCalls += step.plan.callCount ?? 1
    this.#proposals.reserve(step.plan.sizeBytes)
  }

  #unreserve(step: SessionStep): void {
    step.isReserved = false
    this.#waitingCalls -= step.plan.callCount ?? 1
    this.#proposals.unreserve(step.plan.sizeBytes)
  }

  #requeue(steps: readonly SessionStep[]): void {
    if (steps.length === 0) return
    for (const step of steps) this.#reserve(step)
    this.#waiting = [...steps, ...this.#waiting]
  }

  #onAnswered(proposed: readonly Proposed<unknown>[]): void {
    const again: SessionStep[] = []
    let at = 0
    for (const step of this.#takeSent()) {
      if (step.onReplies(proposed.slice(at, at + step.plan.count))) again.push(step)
      at += step.plan.count
    }
    if (again.length > 0) this.#oneByOne = true
    this.#requeue(again)
    if (!this.#isConcurrent) this.#pump()
    else if (this.#waiting.length > 0) this.#pumpSoon()
  }

  #onFailed(error: unknown): void {
    const failure = isRaftError(error) ? error : new RaftError('RAFT_INVARIANT', String(error), { outcome: 'unknown' })
    const isGivenUp = this.#isAbandoned
    this.#batchBytes = MIN_BATCH_BYTES
    const steps = this.#takeSent().filter((step) => !step.isSettled)
    const isWithdrawn = isGivenUp && failure.outcome === 'rejected'
    for (const step of steps) {
      if (isWithdrawn) step.withdrawn()
      else step.attemptFailed(failure)
    }
    const isTooLarge = isRaftError(failure, 'RAFT_TOO_LARGE') && steps.length > 1
    const parts = isRaftError(failure, 'RAFT_TOO_LARGE') && !isTooLarge ? steps[0]?.split() : null
    // A leader with lower `limits` refused the proposal, so halve the proposal size for the rest of its term.
    if (parts || isTooLarge) {
      const bytes = steps.reduce((sum, { plan }) => sum + plan.sizeBytes, 0) / 2
      this.#leaderLimit = { term: this.#runtime.state.currentTerm, bytes }
    }
    if (parts) this.#requeue(parts)
    else if (isGivenUp || isTooLarge) {
      this.#oneByOne = isTooLarge
      this.#requeue(steps)
    } else if (this.#isFinal(failure)) {
      for (const step of steps) step.giveUp(failure)
    } else if (steps.length > 0) {
      // After RAFT_OVERLOADED, retry one call at a time, because a smaller proposal may still be accepted.
      this.#oneByOne = isRaftError(failure, 'RAFT_OVERLOADED')
      this.#requeue(steps)
      this.#retryLater()
      return
    }
    this.#pump()
  }

  #takeSent(): readonly SessionStep[] {
    const steps = this.#sent
    this.#sent = []
    this.#attempt = null
    this.#isAbandoned = false
    this.#watchTimer?.cancel()
    return steps
  }

  /** Whether `error` is permanent, so that retrying the proposal is pointless. */
  #isFinal(error: RaftError): boolean {
    if (isRaftError(error, 'RAFT_STOPPED')) return true
    if (isRaftError(error, 'RAFT_NOT_LEADER')) return !this.#runtime.options.forwardProposals
    return error.outcome === 'rejected' && !error.retryable
  }

  #retryLater(): void {
    const { clock, settings } = this.#runtime
    this.#retryTimer = clock.schedule(clock.now() + settings.heartbeatIntervalMs / 2, () => {
      this.#retryTimer = null
      this.#pump()
    })
  }
}

function entriesOf(steps: readonly SessionStep[]): readonly Uint8Array[] {
  // A loop, because `flatMap` takes several times as long.
  const entries: Uint8Array[] = []
  for (const step of steps) for (const entry of step.entries()) entries.push(entry)
  return entries
}

function tracedSpanOf(steps: readonly SessionStep[]): Span | null | undefined {
  return steps.map(({ callSpan }) => callSpan).find((span) => span?.carrier !== undefined)
}
