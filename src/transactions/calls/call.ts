// One call of a transaction, from its start to its outcome. It is `rejected` only while it can never take effect (H36).
import type { Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { earlyEnd, type EndReason, endText, PendingCall, type RunningHost } from '../../node/layer-access.js'
import type { ResolvedCallOptions } from '../../node/options/call-options.js'
import type { Request } from './messages.js'
import type { CallArguments } from './request.js'

/** What a caller shares with the executor on the same member. */
export interface LocalRequest {
  /** Set by the executor from the start of the transaction, until it knows that its batch had no effect. */
  readonly mayTakeEffect: boolean
  /** Set by the caller, so that the executor skips the request. */
  isCancelled: boolean
}

export interface CallOwner {
  readonly host: RunningHost
  onSettled(call: Call): void
  onFailed(error: RaftError): void
}

export class Call extends PendingCall<unknown> implements Request {
  readonly number: number
  readonly transaction: string
  readonly input: string
  readonly key: string | null
  readonly fingerprint: string
  readonly deadline: number
  isResent = false
  /** The term whose leader has been sent the request; 0 while no leader can run it. */
  term: Term = 0
  /** Set if that leader is this member. */
  local: LocalRequest | null = null
  readonly #owner: CallOwner

  constructor(owner: CallOwner, number: number, given: CallArguments, options: ResolvedCallOptions, now: number) {
    super(owner.host.calls, options)
    this.#owner = owner
    this.number = number
    this.transaction = given.transaction
    this.input = given.input
    this.key = given.key
    this.fingerprint = given.fingerprint
    this.deadline = now + options.timeoutMs
  }

  override get needsAgreement(): boolean {
    return true
  }

  get mayTakeEffect(): boolean {
    return this.local?.mayTakeEffect ?? this.term !== 0
  }

  /** What to do about an unknown outcome. */
  get advice(): string {
    return this.key === null
      ? 'check whether it took effect before you retry, or give such calls an idempotencyKey'
      : 'call again with the same idempotencyKey'
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const { leaderId, calls } = this.#owner.host
    const { mayTakeEffect, transaction } = this
    const isLeaderless = !mayTakeEffect && leaderId === null
    const { code, how } = earlyEnd(reason, isLeaderless)
    const stage = mayTakeEffect
      ? `before the outcome of ${transaction} was applied here: it may or may not take effect; ${this.advice}`
      : `before a leader ran ${transaction}: it had no effect, and may be called again`
    const text = endText(`${how} ${stage}${calls.whyUnanswered(isLeaderless)}`, reason, cause)
    return new RaftError(code, text, { outcome: mayTakeEffect ? 'unknown' : 'rejected', cause })
  }

  override end(reason: EndReason, cause: unknown): void {
    this.fail(this.endError(reason, cause))
  }

  /** Rejects the call for a reason of the library's, and counts that. */
  fail(error: RaftError): void {
    if (this.isSettled) return
    this.#owner.onFailed(error)
    this.reject(error)
  }

  protected override onSettled(): void {
    if (this.local !== null) this.local.isCancelled = true
    this.#owner.onSettled(this)
  }
}
