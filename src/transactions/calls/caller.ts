// A member's side of its calls. A request goes to the leader over a channel, and names the one term in which it may run.
// Its outcome comes from the log. So a batch of a later term proves that an unanswered request never took effect, and
// the caller can send it to the new leader.
import type { NodeId, Term } from '../../core/types.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { RunningHost, TransactionHost } from '../../node/layer-access.js'
import type { ResolvedCallOptions } from '../../node/options/call-options.js'
import { MAX_CALLS, MAX_INPUT_LENGTH } from '../limits.js'
import { type Outcome, OUTCOMES, SAMPLE_BATCH } from '../state/batch-format.js'
import type { OutcomeListener, TransactionState } from '../state/transaction-state.js'
import { transactionErrorOf } from '../transaction-error.js'
import { reviveValue } from '../values/value-text.js'
import { Call, type CallOwner, type LocalRequest } from './call.js'
import type { Refusal, Request } from './messages.js'
import type { CallArguments } from './request.js'
import { RequestSender } from './request-sender.js'

/** The executor of this member, while it leads. */
export interface LocalLeader {
  readonly term: Term
  /** Asks for the first batch of the term. */
  begin(): void
  addLocal(caller: string, request: Request): LocalRequest
}

export class Caller implements OutcomeListener, CallOwner {
  /** Differs at each start, so that a replay never answers a call of this process. */
  readonly id: string
  readonly host: RunningHost
  readonly #node: TransactionHost
  readonly #replicated: TransactionState
  readonly #sender: RequestSender
  /** The unsettled calls, in call order. */
  readonly #pending = new Map<number, Call>()
  /** Those of them that no leader can run yet, in call order. */
  #unsent = new Set<Call>()
  #lastNumber = 0
  /** The number of the latest call whose outcome the log has shown. */
  #answeredNumber = 0
  #inputLength = 0

  constructor(node: TransactionHost, host: RunningHost, replicated: TransactionState) {
    this.id = `${host.id}/${host.boot.toString(36)}`
    this.host = host
    this.#node = node
    this.#replicated = replicated
    this.#sender = new RequestSender(node, host, { id: this.id, pending: this.#pending })
  }

  /** The number of the latest call, by which the simulator finds it in the log. */
  get lastNumber(): number {
    return this.#lastNumber
  }

  /** @throws RaftError RAFT_OVERLOADED, RAFT_VERSION */
  call(given: CallArguments, options: ResolvedCallOptions): Promise<unknown> {
    if (this.#pending.size >= MAX_CALLS || this.#inputLength + given.input.length > MAX_INPUT_LENGTH) {
      const text = `${this.#pending.size} calls with ${this.#inputLength} characters of input are pending on this node`
      const limits = `the limits are ${MAX_CALLS} and ${MAX_INPUT_LENGTH}`
      throw new RaftError('RAFT_OVERLOADED', `${text}, and ${limits}: await some of them, and then call again`)
    }
    this.#requireVersion()
    const call = new Call(this, ++this.#lastNumber, given, options, this.#node.clock.now())
    this.#pending.set(call.number, call)
    this.#unsent.add(call)
    this.#inputLength += call.input.length
    this.host.wake()
    return call.promise
  }

  /** Sends the calls that wait, if the leader can take them. */
  endTurn(local: LocalLeader | null): void {
    if (this.#unsent.size === 0) return
    const { leaderId, term, isServing, id } = this.host
    if (this.#failIfRefused() || leaderId === null || !isServing) return
    const isLocal = leaderId === id
    if (isLocal && local === null) return
    // Until the leader's first batch, earlier calls may still take effect, or have to be sent before these.
    if (this.#replicated.record.term !== term) {
      if (local === null) this.#sender.askToBegin(leaderId, term)
      else local.begin()
    } else this.#send(leaderId, term, local)
  }

  onTerm(term: Term): void {
    for (const call of this.#pending.values()) {
      if (call.term === 0 || call.term >= term) continue
      // The leader has refused it, and that message was lost. Running it now would break the order of the calls.
      if (call.number < this.#answeredNumber) call.fail(overtakenError(call))
      // Only once, because the call itself may be what deposes each leader.
      else if (call.isResent) call.fail(twoLeadersError(call))
      else Object.assign(call, { term: 0, local: null, isResent: true })
    }
    this.#unsent = new Set(this.#pending.values().filter((call) => call.term === 0))
  }

  onOutcome(number: number, term: Term, outcome: Outcome, value: unknown): void {
    const call = this.#pending.get(number)
    if (call?.term !== term) return
    this.#answeredNumber = number
    if (outcome === OUTCOMES.returned) call.resolve(reviveValue(value))
    else if (outcome === OUTCOMES.threw) call.reject(transactionErrorOf(value))
    else call.fail(keyReusedError(call))
  }

  onGap(cause: 'snapshot' | 'skip'): void {
    const [code, what] =
      cause === 'snapshot'
        ? (['RAFT_TIMEOUT', 'this node installed a snapshot, which may cover'] as const)
        : (['RAFT_DIVERGED', "this node skipped effects that don't fit its state, which may include"] as const)
    for (const call of this.#pending.values()) {
      if (call.term === 0) continue
      call.fail(
        new RaftError(code, `${what} the outcome of ${call.transaction}: ${call.advice}`, { outcome: 'unknown' }),
      )
    }
  }

  onRefusal(number: number, term: Term, { code, message, retryable }: Refusal): void {
    const call = this.#pending.get(number)
    if (call?.term === term) call.fail(new RaftError(code, message, { retryable }))
  }

  onSettled(call: Call): void {
    this.#pending.delete(call.number)
    this.#inputLength -= call.input.length
    if (call.term === 0) this.#unsent.delete(call)
  }

  onFailed(error: RaftError): void {
    this.#node.onFailed(error)
  }

  close(): void {
    this.#sender.close()
  }

  #send(leaderId: NodeId, term: Term, local: LocalLeader | null): void {
    const calls = [...this.#unsent]
    this.#unsent.clear()
    for (const call of calls) call.term = term
    if (local === null) return this.#sender.send(leaderId, term, calls)
    for (const call of calls) call.local = local.addLocal(this.id, call)
  }

  /** Rejects the unsent calls if this node would refuse them now, and returns whether it did. */
  #failIfRefused(): boolean {
    let refusal = this.host.notLeader()
    try {
      this.#requireVersion()
    } catch (error) {
      refusal = isRaftError(error) ? error : new RaftError('RAFT_INVALID_OPTION', String(error), { cause: error })
    }
    if (refusal === null) return false
    for (const call of this.#unsent) call.fail(refusal)
    return true
  }

  /** A node that hasn't caught up doesn't know the version in force. @throws RaftError RAFT_VERSION */
  #requireVersion(): void {
    if (!this.#replicated.hasBegun && this.host.isServing) this.host.check(SAMPLE_BATCH)
  }
}

function overtakenError({ transaction }: Call): RaftError {
  const text = `the leader refused ${transaction}, ran a later call, and lost its leadership before this node learned why`
  return new RaftError('RAFT_LEADERSHIP_LOST', `${text}: it had no effect, and may be called again`)
}

function twoLeadersError({ transaction }: Call): RaftError {
  const text = `two leaders in a row lost their leadership before ${transaction} took effect`
  return new RaftError('RAFT_LEADERSHIP_LOST', `${text}: it had no effect, and may be called again`)
}

function keyReusedError({ transaction }: Call): RaftError {
  const text = `the idempotency key belongs to a call with another transaction or input, so ${transaction} didn't run`
  return new RaftError('RAFT_KEY_REUSED', `${text}: use a new key for each new call, and the same input for a retry`)
}
