// A single `propose` or `proposeMany` call, from being queued until its last command's result. Tracks the outcome to
// report if it fails, which is `rejected` only while none of its commands can ever be applied (H36).
import type { LogIndex, ProposedType, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { OverloadLimit } from './overload-limit.js'
import type { ProposalMeter } from './proposal-meter.js'
import { ProposalTrace } from './proposal-trace.js'
import type { ProposalTraces } from './proposal-traces.js'
import type { Proposed, ResolvedProposeOptions } from '../options/call-options.js'
import type { EndReason, ProposalStage } from '../rules/node-rules.js'
import { CHECK_ADVICE, earlyEnd, endText, PendingCall, type PendingCalls } from '../calls/pending-call.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** The interface between a call and its owner. */
export interface ProposalOwner {
  readonly runtime: NodeRuntime
  readonly calls: PendingCalls
  readonly overload: Pick<OverloadLimit, 'timedOut'>
  /** Records proposal metrics; null if metrics are off. */
  readonly meter: Pick<ProposalMeter, 'failed' | 'ended'> | null
  /** Null if tracing is off. */
  readonly traces: Pick<ProposalTraces, 'begin'> | null
  /**
   * Called when the call's commands are appended to a log. From then on they count as log bytes rather than as queued
   * bytes.
   */
  placed(call: ProposalCall): void
  /** Called when the call settles, to release its bytes and its pending slot. */
  released(call: ProposalCall): void
}

/** The encoded commands of one `propose` or `proposeMany` call, and their entry type. */
export interface Proposal {
  readonly entryType: ProposedType
  readonly commands: readonly Uint8Array[]
  /** Whether the call resolves with a list of results. */
  readonly isMany: boolean
  /** Set for a session's probe, which must get through even if the proposal that it follows has used up the limits. */
  readonly isProbe?: boolean
  /** Set if the call must wait until this node is first ready, and `commands` are provisional until then. */
  readonly choice?: Choice
  /** Set for a session's proposal, which has no timeout of its own: the longest one of the calls that it carries. */
  readonly callerTimeoutMs?: number
}

/** The possible encodings of a call's commands. */
export interface Choice {
  readonly candidates: readonly (readonly Uint8Array[])[]
  /** Returns the candidate to submit. @throws the error with which the call must be rejected instead */
  readonly choose: () => readonly Uint8Array[]
}

const NOTHING: readonly Uint8Array[] = Object.freeze([])

export class ProposalCall extends PendingCall<unknown> {
  readonly options: ResolvedProposeOptions
  readonly commandCount: number
  readonly entryType: ProposedType
  /** The encoded commands. Emptied once they are in a log, which then holds them. */
  commands: readonly Uint8Array[]
  /** The choice that is still to be made before the call is submitted, if any. */
  choice: Choice | undefined
  /** Called each time the call is forwarded to a leader. */
  onForwarded: (() => void) | null = null
  readonly sizeBytes: number
  /** How long a caller waits for these commands, in ms. */
  readonly callerTimeoutMs: number
  /** The tracing spans of the call's stages; null if the call isn't being traced. */
  readonly trace: ProposalTrace | null
  readonly #owner: ProposalOwner
  /** Results collected so far. Null for a single-command call, which resolves directly with its result. */
  readonly #results: Proposed<unknown>[] | null
  #stage: ProposalStage = 'waiting'
  #forwardNumber = 0
  firstIndex: LogIndex = 0
  /** The term in which the commands were appended, or else forwarded. */
  term: Term = 0

  constructor(owner: ProposalOwner, options: ResolvedProposeOptions, proposal: Proposal, sizeBytes: number) {
    const span = owner.traces?.begin(proposal.commands.length, options.span) ?? null
    super(owner.calls, options, span)
    this.trace = span instanceof ProposalTrace ? span : null
    this.options = options
    this.#owner = owner
    this.entryType = proposal.entryType
    this.commands = proposal.commands
    this.choice = proposal.choice
    this.commandCount = proposal.commands.length
    this.sizeBytes = sizeBytes
    this.callerTimeoutMs = proposal.callerTimeoutMs ?? options.timeoutMs
    this.#results = proposal.isMany ? [] : null
  }

  get stage(): ProposalStage {
    return this.#stage
  }

  /** Number of the forward that carries this call; 0 if none. */
  get forwardNumber(): number {
    return this.#forwardNumber
  }

  get lastIndex(): LogIndex {
    return this.firstIndex + this.commandCount - 1
  }

  /** Log index of the call's first command that has no result yet. */
  get nextIndex(): LogIndex {
    return this.firstIndex + (this.#results?.length ?? 0)
  }

  /** Marks the call as sent to the leader of `term` in the forwarded batch with this `number`. */
  forwarded(number: number, term: Term): void {
    this.#stage = 'forwarded'
    this.trace?.taken()
    this.#forwardNumber = number
    this.term = term
    this.onForwarded?.()
  }

  /** Returns the call to the waiting stage after the leader rejected its forward. No other node holds it. */
  takenBack(): void {
    this.#stage = 'waiting'
    this.#forwardNumber = 0
    this.trace?.queued()
  }

  /** Marks the call as appended to a log. */
  appendedAt(firstIndex: LogIndex, term: Term): void {
    if (!this.isSettled) this.#owner.placed(this)
    this.#stage = 'appended'
    this.#forwardNumber = 0
    this.commands = NOTHING
    this.firstIndex = firstIndex
    this.term = term
    this.trace?.appendedAt(this.lastIndex, term)
  }

  /**
   * Handles the local apply of one of the call's indexes. The entry is either the call's own, or one from another term
   * that overwrote it.
   */
  onApplied(index: LogIndex, term: Term, result: unknown): void {
    if (this.isSettled) return
    if (!this.#owner.runtime.rules.isOwnEntry(this.term, term)) {
      this.reject(this.#overwritten(index, term))
      return
    }
    const proposed: Proposed<unknown> = { index, term, result }
    if (this.#results === null) {
      this.resolve(proposed)
      return
    }
    this.#results.push(proposed)
    if (index === this.lastIndex) this.resolve(this.#results)
  }

  /** Rejects the call if its entries were overwritten, given that an entry of `term` was committed at `index`. */
  onTerm(index: LogIndex, term: Term): void {
    if (this.isSettled || this.firstIndex <= index || this.term >= term) return
    if (!this.#owner.runtime.rules.isOwnEntry(this.term, term)) this.reject(this.#overwritten(index, term))
  }

  override get needsAgreement(): boolean {
    return true
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const isLeaderless = this.#stage === 'waiting' && this.#owner.runtime.state.leaderId === null
    const { code, how } = earlyEnd(reason, isLeaderless)
    const outcome = this.#owner.runtime.rules.outcomeOfEnded(this.#stage)
    const why = this.#owner.calls.whyUnanswered(isLeaderless)
    const text = `${how} ${this.#describeStage(reason)}${why}`
    return new RaftError(code, endText(text, reason, cause), { outcome, cause })
  }

  override end(reason: EndReason, cause: unknown): void {
    if (reason === 'timeout') this.#owner.overload.timedOut(this.options.timeoutMs)
    super.end(reason, cause)
  }

  override reject(error: unknown): void {
    if (!this.isSettled) this.#owner.meter?.failed(error, this)
    super.reject(error)
  }

  protected override onSettled(): void {
    this.#owner.meter?.ended(this)
    this.#owner.released(this)
  }

  #describeStage(reason: EndReason): string {
    switch (this.#stage) {
      case 'waiting':
        return `before the command was appended anywhere${this.#describeLeader()}: it was not applied, and may be proposed again${reason === 'stopped' ? ' on another node' : ''}`
      case 'forwarded':
        return `before the leader answered: the command may or may not be applied; ${CHECK_ADVICE}`
      case 'appended': {
        const { state, applyDelay } = this.#owner.runtime
        const leads = state.role === 'leader' && state.currentTerm === this.term
        const lost = leads ? '' : '; this node does not lead that term'
        const stall = applyDelay === null ? '' : `; ${applyDelay}`
        return (
          `while the command waited at index ${this.firstIndex} of term ${this.term} to be applied here${lost}${stall}: ` +
          `it may or may not be applied; ${CHECK_ADVICE}`
        )
      }
    }
  }

  #describeLeader(): string {
    const { leaderId } = this.#owner.runtime.state
    return leaderId === null ? '' : ` (the leader is '${leaderId}')`
  }

  #overwritten(index: LogIndex, term: Term): RaftError {
    const isWhole = index <= this.firstIndex
    const fate = isWhole
      ? 'the command was not applied, and may be proposed again'
      : `the ${index - this.firstIndex} commands before it were applied, the rest were not`
    return new RaftError(
      'RAFT_LEADERSHIP_LOST',
      `another leader's entry, of term ${term}, was committed at index ${index} in place of term ${this.term}'s: ${fate}`,
      { outcome: isWhole ? 'rejected' : 'unknown' },
    )
  }
}

/** The commands of all calls, in their order. */
export function commandsOf(calls: readonly ProposalCall[]): readonly Uint8Array[] {
  const commands: Uint8Array[] = []
  for (const call of calls) for (const command of call.commands) commands.push(command)
  return commands
}
