// Finds the smallest window of an illegal history: operations that have no legal order even if each of the others may
// or may not have happened. Starts from the shortest illegal prefix by return time, and makes operations optional, in
// large chunks first, while the rest stays illegal. Removing a write would be wrong, because the read that observed it
// would become illegal and prove nothing. Reads can be removed, because no operation depends on them.
import type { Operation } from './operation.js'
import { effectsOf, NONE } from './effects.js'
import { MemoBudget } from './failed-configurations.js'
import { failureText } from './failure-text.js'
import type { LinearizabilityFailure, LinearizabilityModel } from './model.js'
import type { Partition } from './partition.js'
import { ListMemory } from './pending-list.js'
import { Search } from './search.js'

/** Step limits for shrinking the window: in total, and per search. */
const WINDOW_STEPS = 20_000_000
const TRIAL_STEPS = 1_000_000
/** Cost of setting up a search, in steps per operation. */
const SETUP_STEPS = 4
/** Memo size of each shrinking search, in words. */
const TRIAL_MEMO_WORDS = 2 * 1024 * 1024

/**
 * Builds the failure report for an illegal partition.
 * @param furthest - position in `required` of the earliest-returning operation that no ordering can explain
 * @param isLate - stops the shrinking once it returns true
 */
export function failureOf<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  partition: Partition<Input, Output>,
  furthest: number,
  isLate: () => boolean,
): LinearizabilityFailure<Input, Output> {
  const culprit = partition.required[furthest] as Operation<Input, Output>
  const window = new WindowSearch(model, partition, culprit, isLate).smallest()
  const text = failureText(model, { key: partition.key, window, culprit, total: partition.required.length })
  return { key: partition.key, window, text }
}

class WindowSearch<State, Input, Output> {
  readonly #model: LinearizabilityModel<State, Input, Output>
  readonly #culprit: Operation<Input, Output>
  /**
   * Operations that are optional from the start: those still pending at the culprit's return, or with an unknown
   * outcome.
   */
  readonly #optional: readonly Operation<Input, Output>[]
  /** Operations that returned before the culprit, in return order. */
  readonly #returned: readonly Operation<Input, Output>[]
  readonly #reads: ReadonlySet<Operation<Input, Output>>
  readonly #memory = new ListMemory()
  readonly #isLate: () => boolean
  #stepsLeft = WINDOW_STEPS

  constructor(
    model: LinearizabilityModel<State, Input, Output>,
    { required, optional }: Partition<Input, Output>,
    culprit: Operation<Input, Output>,
    isLate: () => boolean,
  ) {
    const { returnedMs } = culprit
    const isInvoked = (operation: Operation<Input, Output>): boolean => operation.invokedMs <= returnedMs
    this.#model = model
    this.#culprit = culprit
    this.#isLate = isLate
    // The same order of returns as that of the search, including ties.
    const byReturn = [...required].sort((a, b) =>
      a.returnedMs < b.returnedMs ? -1 : a.returnedMs > b.returnedMs ? 1 : 0,
    )
    const rank = byReturn.indexOf(culprit)
    this.#returned = byReturn.slice(0, rank)
    this.#optional = [...optional, ...byReturn.slice(rank + 1)].filter(isInvoked)
    const effects = effectsOf(model, required)
    this.#reads = new Set(required.filter((_, at) => effects[at] === NONE))
  }

  /** Returns the smallest window found, sorted by invocation time. */
  smallest(): readonly Operation<Input, Output>[] {
    let kept = this.#withoutReads(this.#returned)
    kept = this.#shortestSuffix(kept)
    for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      kept = this.#withoutPieces(kept, size)
    }
    return [...kept, this.#culprit].sort(byInvocation)
  }

  #withoutReads(kept: readonly Operation<Input, Output>[]): readonly Operation<Input, Output>[] {
    const writes = kept.filter((operation) => !this.#reads.has(operation))
    return writes.length < kept.length && this.#isIllegal(writes) ? writes : kept
  }

  #shortestSuffix(kept: readonly Operation<Input, Output>[]): readonly Operation<Input, Output>[] {
    for (let length = 0; length < kept.length; length = Math.max(1, 2 * length)) {
      const suffix = kept.slice(kept.length - length)
      if (this.#isIllegal(suffix)) return suffix
    }
    return kept
  }

  /** Scans `kept` from oldest to newest, and drops each chunk that isn't needed. */
  #withoutPieces(kept: readonly Operation<Input, Output>[], size: number): readonly Operation<Input, Output>[] {
    let rest = kept
    for (let at = 0; at < rest.length; ) {
      const fewer = [...rest.slice(0, at), ...rest.slice(at + size)]
      if (this.#isIllegal(fewer)) rest = fewer
      else at += size
    }
    return rest
  }

  /** Returns true only if `kept` is proven to have no legal order, even with all other operations optional. */
  #isIllegal(kept: readonly Operation<Input, Output>[]): boolean {
    const setupSteps = SETUP_STEPS * (this.#returned.length + this.#optional.length)
    if (this.#stepsLeft <= setupSteps || this.#isLate()) return false
    const required = [...kept, this.#culprit].sort(byInvocation)
    const isKept = new Set(kept)
    const loosened = this.#returned.filter((other) => !isKept.has(other) && !this.#reads.has(other))
    const optional = [...this.#optional, ...loosened].sort(byInvocation)
    const search = new Search(this.#model, { required, optional }, new MemoBudget(TRIAL_MEMO_WORDS), this.#memory)
    const verdict = search.run(Math.min(TRIAL_STEPS, this.#stepsLeft - setupSteps))
    this.#stepsLeft -= search.steps + setupSteps
    search.release()
    return verdict === 'illegal'
  }
}

function byInvocation(a: Operation<unknown, unknown>, b: Operation<unknown, unknown>): number {
  return a.invokedMs - b.invokedMs
}
