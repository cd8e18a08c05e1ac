// Tracks calls whose commands are in a log, and settles them when their index is applied locally (H35). The entry's
// term confirms that it belongs to the call: matching by index alone could give a client the result of another client's
// command.
import type { LogIndex, Term } from '../../core/types.js'
import { Queue } from '../../base/queue.js'
import type { ProposalCall } from './proposal-call.js'

export class AppendedCalls {
  /** Calls that this node appended as leader in `#ownTerm`, in index order. */
  readonly #own = new Queue<ProposalCall>()
  #ownTerm: Term = 0
  /** Calls from earlier terms and from other leaders, stored under each of their indexes. */
  readonly #scattered = new Map<LogIndex, ProposalCall[]>()
  /** Term of the last entry that was applied. */
  #appliedTerm: Term = 0
  /** Index of the first entry of `#appliedTerm` that was applied, or of a snapshot installed since. */
  #termStartIndex: LogIndex = 0

  /** Number of waiting calls. Those in `#scattered` count once per index. */
  get size(): number {
    return this.#own.size + this.#scattered.size
  }

  /**
   * Tracks a call whose commands this node appended as the leader of `call.term`. Calls of one term must be added in
   * index order.
   */
  addOwn(call: ProposalCall): void {
    if (call.term !== this.#ownTerm) {
      for (let earlier = this.#own.shift(); earlier !== undefined; earlier = this.#own.shift()) {
        if (!earlier.isSettled) this.addScattered(earlier)
      }
      this.#ownTerm = call.term
    }
    this.#own.push(call)
  }

  /** Adds a call that was appended by another leader, or by this node in an earlier term. */
  addScattered(call: ProposalCall): void {
    // A deposed leader may answer after a later term has overwritten its entries. An idle log would never reach them.
    call.onTerm(this.#termStartIndex, this.#appliedTerm)
    if (call.isSettled) return
    // Register the call only under indexes that aren't applied yet. A registration under an applied index would never
    // be removed.
    for (let index = call.nextIndex; index <= call.lastIndex; index++) {
      const held = this.#scattered.get(index)
      if (held === undefined) this.#scattered.set(index, [call])
      else held.push(call)
    }
  }

  /** Whether a call still waits for the result at `index`, which is the next to be applied. */
  awaits(index: LogIndex): boolean {
    const own = this.#own.first
    if (own !== undefined && own.firstIndex <= index && !own.isSettled) return true
    return this.#scattered.get(index)?.some((call) => !call.isSettled) === true
  }

  /** Settles the calls waiting for the applied entry at `index`. Called once per index, in order. */
  onApplied(index: LogIndex, term: Term, result: unknown): void {
    this.#applyOwn(index, term, result)
    if (term > this.#appliedTerm) this.onTerm(index, term)
    if (this.#scattered.size === 0) return
    const calls = this.#scattered.get(index)
    if (calls === undefined) return
    this.#scattered.delete(index)
    for (const call of calls) call.onApplied(index, term, result)
  }

  /** Removes the calls that wait for an entry up to `index`: a snapshot replaced those entries, so they are never applied here. */
  takeUpTo(index: LogIndex): readonly ProposalCall[] {
    const taken: ProposalCall[] = []
    for (let call = this.#own.first; call !== undefined && call.firstIndex <= index; call = this.#own.first) {
      taken.push(call)
      this.#own.shift()
    }
    for (const [at, calls] of this.#scattered) {
      if (at > index) continue
      taken.push(...calls)
      this.#scattered.delete(at)
    }
    return taken
  }

  /**
   * Called when the first entry of a new term is applied at `index`, or a snapshot ends there. Rejects calls from earlier
   * terms that are waiting for a later index: terms never decrease along a log, so their entries were overwritten.
   */
  onTerm(index: LogIndex, term: Term): void {
    this.#appliedTerm = term
    this.#termStartIndex = index
    if (this.#own.size > 0 && this.#ownTerm < term) for (const call of this.#own.toArray()) call.onTerm(index, term)
    for (const calls of this.#scattered.values()) for (const call of calls) call.onTerm(index, term)
  }

  #applyOwn(index: LogIndex, term: Term, result: unknown): void {
    const call = this.#own.first
    if (call === undefined || call.firstIndex > index) return
    call.onApplied(index, term, result)
    if (call.lastIndex > index && term === call.term) return
    this.#own.shift()
  }
}
