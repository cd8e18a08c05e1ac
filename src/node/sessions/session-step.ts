// A single session call in the session's queue. It may be sent several times. If any attempt may have been applied, the
// outcome is unknown, and the command keeps its sequence.
import type { LogIndex, Term } from '../../core/types.js'
import { isRaftError, RaftError, type RaftErrorCode, textOf } from '../../base/errors.js'
import type { Proposed, ResolvedProposeOptions } from '../options/call-options.js'
import type { Span, Spans } from '../options/spans.js'
import type { EndReason } from '../rules/node-rules.js'
import { CHECK_ADVICE, earlyEnd, endText, PendingCall, type PendingCalls } from '../calls/pending-call.js'
import type { ProposalCall } from '../proposals/proposal-call.js'
import { commandChecksum, type SessionAnswer } from '../replicated/session-record.js'
import type { SessionRefusal, SessionReply } from '../replicated/session-table.js'
import { SESSION_LIMIT_ADVICE } from '../failures/advice.js'
import { EarlierAttempts } from './earlier-attempts.js'

const PLAIN_ADVICE = new RegExp(`[;:] ${CHECK_ADVICE}`)

/** The way out when two clients use one session. */
export const OWN_ID_ADVICE = 'give each client its own id, or call openSession without one'

/** What a `SessionStep` (one call on a session) needs from the `SessionQueue` that owns it. */
export interface SessionStepOwner {
  readonly calls: PendingCalls
  /** Whether this node knows no leader. */
  readonly isLeaderless: boolean
  /** Null if tracing is off. */
  readonly spans: Spans | null
  released(step: SessionStep): void
  /** Reports a call that wasn't answered within its timeout. */
  timedOut(timeoutMs: number): void
  /** Logs a refusal that affects every session of the cluster. */
  logRefusal(reason: string): void
  /** Counts calls that the session table refused. Their proposal succeeded, so nothing else counts them. */
  countRefusal(code: RaftErrorCode, callCount: number): void
}

/** Describes one call on a session: the entries that it appends to the log, and how their replies become its result. */
export interface SessionStepPlan {
  /** Names the call in errors. */
  readonly what: string
  /** Sequence of the first command; null for open and close. */
  readonly sequence: number | null
  /** Whether the caller may have sent the command before, possibly through another node. */
  readonly mayHaveRun: boolean
  /** The node's applied index when the session chose the sequence, if known. No command of the call is at or before it. */
  readonly numberedAt?: LogIndex | undefined
  /** The encoded commands, if every attempt has these bytes, also an earlier one of the caller. */
  readonly commands?: readonly Uint8Array[] | undefined
  /** Number of log entries that this item of the session's queue (a step) proposes. */
  readonly count: number
  /** Number of calls that are batched in this step. @defaultValue 1 */
  readonly callCount?: number
  /** For a batch, the longest timeout of its calls, because the batch has none of its own. */
  readonly timeoutMs?: number
  readonly sizeBytes: number
  readonly ifTerm?: Term | undefined
  /** Whether the result isn't kept for a retry, in which case errors don't suggest one. @defaultValue false */
  readonly isForgotten?: boolean
  /**
   * Encodes the entries. Called for each attempt, so that they carry the session's latest acknowledgement of received
   * results.
   * @param isInDoubt - whether an earlier attempt may have been applied
   */
  entries(isInDoubt: boolean): readonly Uint8Array[]
  /** For a batch, returns the tracing span of one of its calls, because the batch has no span of its own. */
  span?(): Span | null
  /** Replaces a batch with one step per call; returns null if it has only one call. */
  split?(): readonly SessionStep[] | null
  /** Whether the acknowledgement has advanced since the entries were last encoded. */
  hasNewAcknowledgement(): boolean
  /**
   * Converts the session table's replies into the call's result.
   * @param replies - one for each entry; none of them is a refusal
   */
  resultOf(replies: readonly SessionReply[]): unknown
  /**
   * Called when the call ends: it was answered, it will never run, its outcome is unknown, or another client has used
   * its sequence.
   */
  onEnd(end: 'answered' | 'rejected' | 'unknown' | 'collided'): void
}

/** The outcome details for a call's error. */
interface ErrorOutcome {
  readonly isInDoubt: boolean
  readonly cause: unknown
  /** Whether the call may be retried. @defaultValue the default for the error's code */
  readonly retryable?: boolean
}

export class SessionStep extends PendingCall<unknown> {
  readonly plan: SessionStepPlan
  /** Whether this session call is queued and has reserved its share of the node's proposal limits. */
  isReserved = false
  readonly #owner: SessionStepOwner
  readonly #timeoutMs: number
  /** The earlier attempts that may have been applied; null if there is none. */
  #earlier: EarlierAttempts | null = null
  #attempt: ProposalCall | null = null
  /** Why the last attempt failed. */
  #lastFailure: RaftError | null = null

  constructor(owner: SessionStepOwner, options: ResolvedProposeOptions, plan: SessionStepPlan) {
    const spans = plan.span === undefined ? owner.spans : null
    super(owner.calls, options, spans?.begin('raft.session', { 'raft.commands': plan.count }) ?? null)
    this.#owner = owner
    this.plan = plan
    this.#timeoutMs = options.timeoutMs
  }

  /** How long a caller waits for this step, in ms. */
  get callerTimeoutMs(): number {
    return this.plan.timeoutMs ?? this.#timeoutMs
  }

  /** Returns the log entries for a new attempt. Every attempt has the same sequence numbers (H114). */
  entries(): readonly Uint8Array[] {
    return this.plan.entries(this.#mayHaveRun)
  }

  /** The tracing span of this step or, for a batch, of one of its calls. */
  get callSpan(): Span | null {
    return this.span ?? this.plan.span?.() ?? null
  }

  /**
   * Replaces a batch with one step per call. Returns null if this step isn't a batch, or if splitting could apply a
   * call twice.
   */
  split(): readonly SessionStep[] | null {
    return this.#mayHaveRun ? null : (this.plan.split?.() ?? null)
  }

  /** Records that this session call was submitted as part of the proposal `attempt`. */
  sent(attempt: ProposalCall): void {
    this.#attempt = attempt
  }

  /** Records that the proposal was withdrawn before any leader saw it. Another attempt follows. */
  withdrawn(): void {
    this.#attempt = null
  }

  /** Records that the proposal failed. Another attempt may follow. */
  attemptFailed(error: RaftError): void {
    if (error.outcome === 'unknown') this.#recordAttempt()
    this.#attempt = null
    this.#lastFailure = error
  }

  /** Rejects the call after a failure that a retry can't fix. */
  giveUp(error: RaftError): void {
    this.#end(error.code, error.message, { isInDoubt: this.#mayHaveRun, cause: error, retryable: error.retryable })
  }

  /**
   * Handles the session table's replies to this call's entries. Returns true if the call should be resent: it was
   * refused because the session stores too many results, and a resend would acknowledge some of them, which frees
   * space.
   */
  onReplies(proposed: readonly Proposed<unknown>[]): boolean {
    const replies: SessionReply[] = []
    let isProven = true
    for (let at = 0; at < proposed.length; at++) {
      const { index, result } = proposed[at] as Proposed<unknown>
      const reply = result as SessionReply
      if (reply.type !== 'answered' || reply.answer.index === index) replies.push(reply)
      else if (this.#isOfOtherClient(reply.answer)) continue
      else if (!this.#isToOtherCommand(reply.answer, at)) replies.push(reply)
      // The caller may have retried through another node, with a command that it had built differently.
      else if (this.plan.mayHaveRun) isProven = false
    }
    if (replies.length < proposed.length) {
      this.#rejectCollided(replies, isProven)
      return false
    }
    const refused = replies.find((reply) => reply.type === 'refused')
    if (refused === undefined) {
      this.#answer(replies)
      return false
    }
    const { reason } = refused
    const isPartlyDone = replies.some((reply) => reply.type !== 'refused')
    if (reason === 'answersFull' && this.plan.hasNewAcknowledgement() && !this.isSettled) {
      if (isPartlyDone) this.#recordAttempt()
      return true
    }
    if (reason === 'tableFull') this.#owner.logRefusal(REFUSALS[reason])
    const isInDoubt = reason === 'overtaken' ? isPartlyDone : isPartlyDone || this.#mayHaveRun
    const code = reason === 'answersFull' || reason === 'tableFull' ? 'RAFT_OVERLOADED' : 'RAFT_SESSION_EXPIRED'
    this.#owner.countRefusal(code, this.plan.callCount ?? 1)
    // A client that shares a session and has fallen behind gets these refusals, instead of the other's results.
    const mayBeShared = (reason === 'acknowledged' || reason === 'overtaken') && !this.plan.mayHaveRun
    const advice = mayBeShared ? `. If another client uses this session, ${OWN_ID_ADVICE}` : ''
    this.#end(code, `${this.plan.what} was refused: ${REFUSALS[reason]}${advice}`, { isInDoubt, cause: undefined })
    return false
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const isInDoubt = this.#mayHaveRun || (this.#attempt !== null && this.#attempt.stage !== 'waiting')
    const failure = this.#lastFailure ?? this.#attempt?.endError(reason, cause) ?? null
    // A rejection of the last attempt doesn't rule out that an earlier one was applied.
    const isRepeated = isInDoubt && failure?.outcome === 'rejected'
    const waited = failure === null ? 'it was waiting for earlier calls' : 'it was being sent again'
    const why =
      failure === null || isRepeated
        ? waited + this.#owner.calls.whyUnanswered(this.#owner.isLeaderless)
        : failure.message
    const { code, how } = earlyEnd(reason, !isInDoubt && isRaftError(failure, 'RAFT_NO_LEADER'))
    const text = endText(`${how} before ${this.plan.what} was answered: ${why}`, reason, cause)
    return this.#errorOf(code, text, { isInDoubt, cause })
  }

  override end(reason: EndReason, cause: unknown): void {
    if (reason === 'timeout') this.#owner.timedOut(this.#timeoutMs)
    super.end(reason, cause)
  }

  protected override onSettled(): void {
    this.#owner.released(this)
  }

  override reject(error: unknown): void {
    if (!this.isSettled) this.plan.onEnd(isRaftError(error) && error.outcome === 'rejected' ? 'rejected' : 'unknown')
    super.reject(error)
  }

  get #mayHaveRun(): boolean {
    return this.#earlier !== null || this.plan.mayHaveRun
  }

  /** Records that the current attempt may have been applied. */
  #recordAttempt(): void {
    this.#earlier ??= new EarlierAttempts()
    if (this.#attempt !== null) this.#earlier.add(this.#attempt)
  }

  /** Whether a stored answer provably belongs to no attempt of this call. */
  #isOfOtherClient(answer: SessionAnswer): boolean {
    if (answer.index <= (this.plan.numberedAt ?? 0)) return true
    // The caller's own earlier attempts may have gone through any node.
    if (this.plan.mayHaveRun) return false
    return this.#earlier === null || !this.#earlier.mayInclude(answer)
  }

  /** Whether this node saw other bytes run than those of the call's command at position `at`. */
  #isToOtherCommand({ checksum }: SessionAnswer, at: number): boolean {
    const command = this.plan.commands?.[at]
    return checksum !== undefined && command !== undefined && checksum !== commandChecksum(command)
  }

  /**
   * Rejects a call that got another client's answer. The error has no `sequence`, because a retry could get that answer.
   * @param otherReplies - the replies to those of its commands that didn't collide
   * @param isProven - whether no attempt of the caller can have caused the answer
   */
  #rejectCollided(otherReplies: readonly SessionReply[], isProven: boolean): void {
    if (this.isSettled) return
    const isPartly = otherReplies.some(({ type }) => type === 'answered' || this.#mayHaveRun)
    const isInDoubt = isPartly || !isProven
    const unless = isProven ? '' : ', unless that was your own retry with a changed command'
    const fate = isPartly ? 'so only some of its commands may have run' : `so it did not run${unless}`
    const text = `${this.plan.what} was refused, because another client has used its sequence, ${fate}: ${OWN_ID_ADVICE}`
    this.#owner.countRefusal('RAFT_SESSION_EXPIRED', this.plan.callCount ?? 1)
    this.plan.onEnd('collided')
    super.reject(new RaftError('RAFT_SESSION_EXPIRED', text, { outcome: isInDoubt ? 'unknown' : 'rejected' }))
  }

  #answer(replies: readonly SessionReply[]): void {
    if (this.isSettled) return
    try {
      const result = this.plan.resultOf(replies)
      this.plan.onEnd('answered')
      this.resolve(result)
    } catch (error) {
      const isKnown = isRaftError(error, 'RAFT_INVALID_OPTION')
      // If the result couldn't be stored unchanged, no retry can get it, so the call counts as answered. If it only
      // failed to decode here, the outcome is `unknown`, so that a retry can fetch the result again.
      this.plan.onEnd(isKnown ? 'answered' : 'unknown')
      const text = `${this.plan.what} was applied, but the resultCodec can't decode its result: ${textOf(error)}`
      super.reject(isKnown ? error : this.#errorOf('RAFT_INVALID_OPTION', text, { isInDoubt: true, cause: error }))
    }
  }

  #end(code: RaftErrorCode, message: string, fate: ErrorOutcome): void {
    this.reject(this.#errorOf(code, message, fate))
  }

  #errorOf(code: RaftErrorCode, message: string, { isInDoubt, cause, retryable }: ErrorOutcome): RaftError {
    const { sequence, isForgotten = false } = this.plan
    const isFinal = code === 'RAFT_SESSION_EXPIRED' || code === 'RAFT_TOO_LARGE' || isForgotten
    const isRepeatable = isInDoubt && sequence !== null && !isFinal
    // Retrying within a session is safe, so replace the error's usual advice (check the outcome first) with advice to
    // retry.
    const text = isRepeatable
      ? `${message.replace(PLAIN_ADVICE, '')}; to learn its outcome, propose it again with sequence ${sequence}`
      : message
    const outcome = isInDoubt ? 'unknown' : 'rejected'
    return new RaftError(code, text, {
      outcome,
      cause,
      retryable,
      // Include the sequence number for a retry only if the outcome is unknown. A command that definitely didn't run
      // can be proposed as a new one.
      ...(sequence === null || !isInDoubt ? {} : { sequence }),
    })
  }
}

const REFUSALS: Readonly<Record<SessionRefusal, string>> = {
  expired:
    'the session is not known: it was idle for longer than its ttlMs, was closed, or never existed; nothing ran now; open a new one',
  acknowledged: 'its sequence was acknowledged, so its answer is not kept any more; nothing ran now',
  overtaken: 'a later sequence of the session ran first, so this one never will; propose it with a new sequence',
  answersFull: 'the session keeps too many answers: acknowledge those that you no longer need',
  tableFull: `the cluster has reached its session limit: retry, since each attempt clears some expired sessions. To free more, ${SESSION_LIMIT_ADVICE}`,
}
