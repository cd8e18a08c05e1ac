// Results of recently applied entries, kept only while this node has an unanswered forward. The leader's response,
// which gives the command's index, may arrive after the command was applied locally (H116).
import type { LogIndex, Term } from '../../core/types.js'

/** Maximum number of results kept. If a response arrives after its result was evicted, the outcome is unknown. */
export const APPLIED_RESULTS = 8_192

type AppliedResult =
  | { readonly type: 'held'; readonly term: Term; readonly result: unknown }
  /** The entry was applied, but its result was never kept or has been evicted. */
  | { readonly type: 'gone' }

export class AppliedResults {
  readonly #terms: Term[] = []
  readonly #results: unknown[] = []
  /** First index whose result is stored; `#last` is the last. No results are stored when `#last` is below `#first`. */
  #first: LogIndex = 1
  #last: LogIndex = 0

  /** Stores a result. Called once per index, in order, while results are being kept. */
  add(index: LogIndex, term: Term, result: unknown): void {
    if (index !== this.#last + 1) {
      this.dropUpTo(this.#last)
      this.#first = index
    }
    const slot = index % APPLIED_RESULTS
    this.#terms[slot] = term
    this.#results[slot] = result
    this.#last = index
    this.#first = Math.max(this.#first, index - APPLIED_RESULTS + 1)
  }

  at(index: LogIndex): AppliedResult {
    if (index < this.#first || index > this.#last) return { type: 'gone' }
    const slot = index % APPLIED_RESULTS
    return { type: 'held', term: this.#terms[slot] ?? 0, result: this.#results[slot] }
  }

  /** Drops the results up to `index`, which no unanswered forward can claim. */
  dropUpTo(index: LogIndex): void {
    const last = Math.min(index, this.#last)
    for (; this.#first <= last; this.#first++) this.#results[this.#first % APPLIED_RESULTS] = undefined
  }
}
