// Where in the log the earlier attempts of a session call may be. The session table answers a used sequence with its
// stored result, whichever client used it, and the position of that result may show whether it is the call's own.
import type { LogIndex, Term } from '../../core/types.js'
import type { ProposalCall } from '../proposals/proposal-call.js'

/** One range of terms and one of indexes, which cover all attempts, so that a call may be resent any number of times. */
export class EarlierAttempts {
  #firstTerm: Term = Number.POSITIVE_INFINITY
  #lastTerm: Term = 0
  #firstIndex: LogIndex = Number.POSITIVE_INFINITY
  #lastIndex: LogIndex = 0

  /** Adds an attempt that may have been applied. */
  add({ stage, term, firstIndex, lastIndex }: ProposalCall): void {
    this.#firstTerm = Math.min(this.#firstTerm, term)
    this.#lastTerm = Math.max(this.#lastTerm, term)
    // An unanswered forward may be at any index, but a leader appends it only in the term in which it was sent.
    const isPlaced = stage === 'appended'
    this.#firstIndex = Math.min(this.#firstIndex, isPlaced ? firstIndex : 0)
    this.#lastIndex = Math.max(this.#lastIndex, isPlaced ? lastIndex : Number.POSITIVE_INFINITY)
  }

  /** Returns false only if the entry at this position is none of the attempts. */
  mayInclude({ index, term }: { readonly index: LogIndex; readonly term: Term }): boolean {
    return term >= this.#firstTerm && term <= this.#lastTerm && index >= this.#firstIndex && index <= this.#lastIndex
  }
}
