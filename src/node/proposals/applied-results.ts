// Results of recently applied entries. Kept only while a forward of this node is unanswered: the leader's answer, which says where the
// command is, may come after the command was applied here (H116).
import type { LogIndex, Term } from '../../core/types.js'

/** Maximum number of results kept. When an answer comes later than that, the outcome is unknown. */
export const APPLIED_RESULTS = 8_192

type AppliedResult =
  | { readonly type: 'held'; readonly term: Term; readonly result: unknown }
  /** Applied, but before results were kept, or too long ago. */
  | { readonly type: 'gone' }

export class AppliedResults {
  readonly #terms: Term[] = []
  readonly #results: unknown[] = []
  /** The results of `#first..#last` are held; none when `#last` is below `#first`. */
  #first: LogIndex = 1
  #last: LogIndex = 0

  /** Called once for each index, in order, as long as results are kept. */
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

  /** Forgets all results: nobody waits for them any more. */
  clear(): void {
    for (let index = this.#first; index <= this.#last; index++) this.#results[index % APPLIED_RESULTS] = undefined
    this.#last = 0
    this.#first = 1
  }
}
