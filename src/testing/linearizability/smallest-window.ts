// Shrinks an illegal history to a smallest window: a set of operations that has no legal order, whether or not the
// operations outside it happened. Starts from the shortest illegal prefix by return time. Then makes operations
// optional, in large chunks first, as long as the history stays illegal. Writes are made optional rather than removed,
// because a read that observed a removed write would become illegal for the wrong reason. Reads are removed, because no
// operation depends on them.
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
/** Memo size, in 32-bit words, of each search that runs while a failing history is being shrunk. */
const TRIAL_MEMO_WORDS = 2 * 1024 * 1024

const CUT_SHORT = '\n  (shrinking stopped at its limit, so fewer operations may have no order either)'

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
  const search = new WindowSearch(model, partition, culprit, isLate)
  const window = search.smallest()
  const text = failureText(model, { key: partition.key, window, culprit, total: partition.required.length })
  return { key: partition.key, window, text: search.isCutShort ? text + CUT_SHORT : text }
}

class WindowSearch<State, Input, Output> {
  /** Whether the steps or the time ran out before the last attempt. */
  isCutShort = false
  readonly #model: LinearizabilityModel<State, Input, Output>
  readonly #culprit: Operation<Input, Output>
  /**
   * Operations that are optional in every shrinking attempt: those with an unknown outcome, and those still in progress
   * when the failing operation returned.
   */
  readonly #optional: readonly Operation<Input, Output>[]
  /** Operations that returned before the failing operation (`#culprit`), in return order. */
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
    // Sort by return time exactly as `Search` does, so that ties are broken in the same way.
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

  /**
   * Goes through the operations in `kept` in chunks of `size`, oldest first, and drops each chunk if the history is
   * still illegal without it.
   */
  #withoutPieces(kept: readonly Operation<Input, Output>[], size: number): readonly Operation<Input, Output>[] {
    let rest = kept
    for (let at = 0; at < rest.length;) {
      const fewer = [...rest.slice(0, at), ...rest.slice(at + size)]
      if (this.#isIllegal(fewer)) rest = fewer
      else at += size
    }
    return rest
  }

  /**
   * Returns true only if the operations in `kept` plus the failing operation are proven to have no legal order, even
   * when all other operations are optional.
   */
  #isIllegal(kept: readonly Operation<Input, Output>[]): boolean {
    const setupSteps = SETUP_STEPS * (this.#returned.length + this.#optional.length)
    this.isCutShort = this.#stepsLeft <= setupSteps || this.#isLate()
    if (this.isCutShort) return false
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
