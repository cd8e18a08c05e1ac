// Proposals that were forwarded to the leader and aren't answered yet, by the number of the forward. A forward is sent once. Its outcome is
// known from the leader's answer and then from this node's own apply, or not at all. A leader that lost its leadership may still answer, so
// it gets a moment for that.
import type { CoreView } from '../../core/state.js'
import { FORWARD_WINDOW } from '../../core/forward-origins.js'
import type { ProposeRefusal } from '../../core/messages.js'
import type { LogIndex, Term } from '../../core/types.js'
import { RaftError } from '../../errors.js'
import { AppliedResults } from './applied-results.js'
import type { AppendedCalls } from './appended-calls.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ProposalCall } from './proposal-call.js'
import { tooLargeError, refusalError } from './proposal-errors.js'
import type { NodeRuntime } from '../runtime/runtime.js'

interface Forward {
  readonly term: Term
  readonly calls: readonly ProposalCall[]
  unsettled: number
}

export class Forwards {
  readonly #runtime: NodeRuntime
  readonly #appended: AppendedCalls
  readonly #open = new Map<number, Forward>()
  readonly #results = new AppliedResults()
  #currentTerm: Term = 0
  /** Gives up on the forwards of earlier terms. */
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime, appended: AppendedCalls) {
    this.#runtime = runtime
    this.#appended = appended
  }

  /** Whether no forward may be added to the open ones and `handed` others: the leader remembers only so many numbers. */
  isFull(handed: number): boolean {
    return this.#open.size + handed >= FORWARD_WINDOW
  }

  /** The core forwarded the calls to the leader. */
  sent(number: number, term: Term, calls: readonly ProposalCall[]): void {
    const unsettled = calls.filter((call) => !call.isSettled)
    if (unsettled.length === 0) return
    for (const call of unsettled) call.forwarded(number)
    this.#open.set(number, { term, calls, unsettled: unsettled.length })
  }

  /** The leader appended the calls from `firstIndex` on, now or earlier. */
  accepted(number: number, firstIndex: LogIndex, term: Term): void {
    const forward = this.#close(number)
    if (forward === undefined) return
    let index = firstIndex
    for (const call of forward.calls) {
      call.appendedAt(index, term)
      index += call.commandCount
      if (!call.isSettled) this.#await(call)
    }
    this.#clearIfIdle()
  }

  /** Ends a forward that was refused and that another leader may take. Returns its term and its calls, which nobody holds now. */
  takeBack(number: number): { readonly term: Term; readonly calls: readonly ProposalCall[] } {
    const forward = this.#close(number)
    const calls = (forward?.calls ?? []).filter((call) => !call.isSettled)
    for (const call of calls) call.takenBack()
    this.#clearIfIdle()
    return { term: forward?.term ?? 0, calls }
  }

  /** Whether a later forward is on its way to a later leader. This one would have to wait for it, and all others with it. */
  isFollowedInLaterTerm(number: number): boolean {
    const forward = this.#open.get(number)
    return forward !== undefined && [...this.#open.values()].some(({ term }) => term > forward.term)
  }

  /** The leader allows smaller commands than this node: rejects the calls with the largest one. The others may still fit. */
  refuseLargest(number: number): void {
    const sizes = (this.#open.get(number)?.calls ?? []).map((call) => ({ call, size: largestOf(call) }))
    const largest = Math.max(...sizes.map(({ size }) => size))
    for (const { call, size } of sizes) if (size === largest) call.reject(tooLargeError())
  }

  /** How many forwards are not answered. */
  get openCount(): number {
    return this.#open.size
  }

  /** The leader did not append the calls, and never will. */
  refused(number: number, refusal: ProposeRefusal): void {
    const forward = this.#close(number)
    for (const call of forward?.calls ?? []) call.reject(refusalError(refusal))
    this.#clearIfIdle()
  }

  /** A forward is valid for one term. If it has no answer a heartbeat interval after that term, none will come. */
  onTerm(currentTerm: Term): void {
    this.#currentTerm = currentTerm
    const isLate = [...this.#open.values()].some(({ term }) => term < currentTerm)
    if (this.#timer !== null || !isLate) return
    const { clock, settings } = this.#runtime
    this.#timer = clock.schedule(clock.now() + settings.heartbeatIntervalMs, () => {
      this.#timer = null
      this.#giveUpBefore(currentTerm)
      // More forwards may have become late meanwhile.
      this.onTerm(this.#currentTerm)
    })
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #giveUpBefore(term: Term): void {
    for (const [number, forward] of this.#open) {
      if (forward.term >= term) continue
      this.#open.delete(number)
      for (const call of forward.calls) {
        call.reject(
          new RaftError(
            'RAFT_LEADERSHIP_LOST',
            `the leader of term ${forward.term} lost its leadership before it answered: the command may or may not be ` +
              'applied; check whether it took effect before you retry',
            { outcome: this.#runtime.rules.outcomeOfEnded('forwarded') },
          ),
        )
      }
    }
    this.#clearIfIdle()
  }

  /** A call settled by itself. When none of its forward is left, nobody waits for the answer. */
  released(call: ProposalCall): void {
    const forward = this.#open.get(call.forwardNumber)
    if (forward === undefined) return
    forward.unsettled -= 1
    if (forward.unsettled === 0) this.#open.delete(call.forwardNumber)
    this.#clearIfIdle()
  }

  onApplied(index: LogIndex, term: Term, result: unknown): void {
    if (this.#runtime.rules.keepsResults(this.#open.size)) this.#results.add(index, term, result)
  }

  #close(number: number): Forward | undefined {
    const forward = this.#open.get(number)
    this.#open.delete(number)
    return forward
  }

  /** Waits for the call's entries, some or all of which may already be applied here. */
  #await(call: ProposalCall): void {
    const { appliedIndex } = this.#runtime
    for (let index = call.firstIndex; index <= Math.min(call.lastIndex, appliedIndex); index++) {
      const applied = this.#results.at(index)
      if (applied.type === 'gone') {
        call.reject(
          new RaftError(
            'RAFT_TIMEOUT',
            `the leader appended the command at index ${index}, but its answer came after this node had applied that ` +
              'index and dropped the result: check whether it took effect before you retry',
            { outcome: 'unknown' },
          ),
        )
        return
      }
      call.onApplied(index, applied.term, applied.result)
    }
    if (!call.isSettled) this.#appended.addScattered(call)
  }

  #clearIfIdle(): void {
    if (this.#open.size === 0) this.#results.clear()
  }
}

function largestOf({ commands }: ProposalCall): number {
  return commands.reduce((largest, { length }) => Math.max(largest, length), 0)
}

/** The connection to the leader has ended, and nothing was heard from it since. */
export function isCutOff({ leaderId, leaderContactAt }: Pick<CoreView, 'leaderId' | 'leaderContactAt'>): boolean {
  return leaderId !== null && leaderContactAt === Number.NEGATIVE_INFINITY
}
