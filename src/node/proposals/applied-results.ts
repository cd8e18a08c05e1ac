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
      this.clear()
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

  /** Drops all stored results. Called once no forwarded proposal is waiting for the leader's response. */
  clear(): void {
    for (let index = this.#first; index <= this.#last; index++) this.#results[index % APPLIED_RESULTS] = undefined
    this.#last = 0
    this.#first = 1
  }
}
