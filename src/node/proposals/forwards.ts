// Tracks proposals that were forwarded to the leader and await its response, by forward number. A forward is sent only
// once. Its outcome is determined by the leader's response and then the local apply, or else remains unknown. A deposed
// leader may still respond, so it gets a short grace period.
import type { CoreView } from '../../core/state.js'
import type { ProposeRefusal } from '../../core/messages.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { AppliedResults } from './applied-results.js'
import type { AppendedCalls } from './appended-calls.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ProposalCall } from './proposal-call.js'
import { CHECK_ADVICE } from '../calls/pending-call.js'
import { tooLargeError, refusalError } from './proposal-errors.js'
import { type NodeRuntime, PROPOSALS_WAIT } from '../runtime/runtime.js'

export interface Reachability {
  isUnreachable(peer: NodeId): boolean
}

interface Forward {
  readonly term: Term
  readonly leader: NodeId | null
  /** When that leader had last been heard from, at the time of sending. */
  readonly heardAt: number
  /** The last index that was applied at the time of sending. The leader appends the calls after it. */
  readonly appliedIndex: LogIndex
  readonly calls: readonly ProposalCall[]
  unsettled: number
}

export class Forwards {
  readonly #runtime: NodeRuntime
  readonly #appended: AppendedCalls
  readonly #peers: Reachability
  readonly #open = new Map<number, Forward>()
  readonly #results = new AppliedResults()
  #currentTerm: Term = 0
  #isTermNew = false
  /** Timer that abandons the forwards of earlier terms. */
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime, appended: AppendedCalls, peers: Reachability) {
    this.#runtime = runtime
    this.#peers = peers
    this.#appended = appended
  }

  /** Records that the core forwarded the calls to the leader. */
  sent(number: number, term: Term, calls: readonly ProposalCall[]): void {
    const unsettled = calls.filter((call) => !call.isSettled)
    if (unsettled.length === 0) return
    for (const call of unsettled) call.forwarded(number, term)
    const { leaderId: leader, leaderContactAt: heardAt } = this.#runtime.state
    const { appliedIndex } = this.#runtime
    this.#open.set(number, { term, leader, heardAt, appliedIndex, calls, unsettled: unsettled.length })
  }

  /** Handles the leader's confirmation that it appended the calls starting at `firstIndex`. */
  accepted(number: number, firstIndex: LogIndex, term: Term): void {
    const forward = this.#close(number)
    if (forward === undefined) return
    let index = firstIndex
    for (const call of forward.calls) {
      call.appendedAt(index, term)
      index += call.commandCount
      if (!call.isSettled) this.#await(call)
    }
    this.#dropOldResults()
  }

  /**
   * Stops tracking a forwarded batch that the leader rejected but that can be retried with another leader. Returns its
   * term and its unsettled calls, whose commands aren't in any log.
   */
  takeBack(number: number): { readonly term: Term; readonly calls: readonly ProposalCall[] } {
    const forward = this.#close(number)
    const calls = (forward?.calls ?? []).filter((call) => !call.isSettled)
    for (const call of calls) call.takenBack()
    this.#dropOldResults()
    return { term: forward?.term ?? 0, calls }
  }

  /**
   * Whether a batch forwarded in a later term than batch `number` is still unanswered. If so, a retry of batch `number`
   * would have to wait for that response, and would block all other proposals.
   */
  isFollowedInLaterTerm(number: number): boolean {
    const forward = this.#open.get(number)
    return forward !== undefined && [...this.#open.values()].some(({ term }) => term > forward.term)
  }

  /**
   * Rejects the calls with the largest command in a forwarded batch that the leader refused as too large, because its
   * size limit is lower than this node's. The batch's other calls may still fit.
   */
  refuseLargest(number: number): void {
    const sizes = (this.#open.get(number)?.calls ?? []).map((call) => ({ call, size: largestOf(call) }))
    const largest = Math.max(...sizes.map(({ size }) => size))
    for (const { call, size } of sizes) if (size === largest) call.reject(tooLargeError())
  }

  /**
   * Whether new forwards should wait, for at most a heartbeat interval after a term change. The former leader may still
   * refuse earlier ones, which can be retried in order only if no other has followed.
   */
  get awaitsFormerLeader(): boolean {
    if (!this.#isTermNew) return false
    const [oldest] = this.#open.values()
    return oldest !== undefined && oldest.term < this.#currentTerm && this.#mayBeAnswered(oldest)
  }

  /** Number of unanswered forwards. */
  get openCount(): number {
    return this.#open.size
  }

  /** Rejects the calls of a forwarded batch that the leader didn't append and never will. */
  refused(number: number, refusal: ProposeRefusal): void {
    const forward = this.#close(number)
    for (const call of forward?.calls ?? []) call.reject(refusalError(refusal))
    this.#dropOldResults()
  }

  /**
   * Handles a term change. A batch forwarded in an earlier term is abandoned if it is still unanswered one heartbeat
   * interval later, unless its leader may yet answer, as a far one does after a leadership transfer.
   */
  onTerm(currentTerm: Term): void {
    const isLate = [...this.#open.values()].some(({ term }) => term < currentTerm)
    this.#isTermNew = isLate && currentTerm > this.#currentTerm
    this.#currentTerm = currentTerm
    if (this.#timer !== null || !isLate) return
    const { clock, settings } = this.#runtime
    this.#timer = clock.schedule(clock.now() + settings.heartbeatIntervalMs, () => {
      this.#timer = null
      this.#abandonBefore(currentTerm)
      // Check again, because the term may have advanced further while the timer ran.
      this.onTerm(this.#currentTerm)
      this.#runtime.push(PROPOSALS_WAIT)
    })
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #abandonBefore(term: Term): void {
    for (const [number, forward] of this.#open) {
      if (forward.term >= term || this.#mayBeAnswered(forward)) continue
      this.#open.delete(number)
      for (const call of forward.calls) {
        call.reject(
          new RaftError(
            'RAFT_LEADERSHIP_LOST',
            `the leader of term ${forward.term} lost its leadership before it answered: the command may or may not be ` +
              `applied; ${CHECK_ADVICE}`,
            { outcome: this.#runtime.rules.outcomeOfEnded('forwarded') },
          ),
        )
      }
    }
    this.#dropOldResults()
  }

  #mayBeAnswered({ leader, heardAt }: Forward): boolean {
    const { clock, settings } = this.#runtime
    return leader !== null && !this.#peers.isUnreachable(leader) && clock.now() < heardAt + settings.electionTimeoutMs
  }

  /** Handles a call that settled on its own. The forward is dropped once all of its calls have settled. */
  released(call: ProposalCall): void {
    const forward = this.#open.get(call.forwardNumber)
    if (forward === undefined) return
    forward.unsettled -= 1
    if (forward.unsettled === 0) this.#open.delete(call.forwardNumber)
    this.#dropOldResults()
  }

  /** Whether results are kept, because any entry may turn out to belong to an unanswered forward. */
  get keepsResults(): boolean {
    return this.#runtime.rules.keepsResults(this.#open.size)
  }

  onApplied(index: LogIndex, term: Term, result: unknown): void {
    if (this.keepsResults) this.#results.add(index, term, result)
  }

  #close(number: number): Forward | undefined {
    const forward = this.#open.get(number)
    this.#open.delete(number)
    return forward
  }

  /** Tracks an appended call until its entries are applied on this node. Some or all of them may be applied already. */
  #await(call: ProposalCall): void {
    const { appliedIndex } = this.#runtime
    for (let index = call.firstIndex; index <= Math.min(call.lastIndex, appliedIndex); index++) {
      const applied = this.#results.at(index)
      if (applied.type === 'gone') {
        call.reject(
          new RaftError(
            'RAFT_TIMEOUT',
            `the leader appended the command at index ${index}, but its answer came after this node had applied that ` +
              `index and dropped the result: ${CHECK_ADVICE}`,
            { outcome: 'unknown' },
          ),
        )
        return
      }
      call.onApplied(index, applied.term, applied.result)
    }
    if (!call.isSettled) this.#appended.addScattered(call)
  }

  /** Each kept result is a copy that may be large, and a busy follower always has some forward open. */
  #dropOldResults(): void {
    const [oldest] = this.#open.values()
    this.#results.dropUpTo(oldest?.appliedIndex ?? Number.POSITIVE_INFINITY)
  }
}

function largestOf({ commands }: ProposalCall): number {
  return commands.reduce((largest, { length }) => Math.max(largest, length), 0)
}

/** Whether the connection to the leader has closed, with no contact since. */
export function isCutOff({ leaderId, leaderContactAt }: Pick<CoreView, 'leaderId' | 'leaderContactAt'>): boolean {
  return leaderId !== null && leaderContactAt === Number.NEGATIVE_INFINITY
}
