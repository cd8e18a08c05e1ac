// Runs the transactions of one batch. Each sees the state as it will be after the earlier ones, while the state itself
// stays unchanged until the batch is committed.
import { isPromise } from '../../base/values.js'
import { encodeError } from '../values/error-text.js'
import { encodeValue } from '../values/value-text.js'
import { Scope } from '../views/scope.js'
import { Shadows } from '../views/shadows.js'
import { writeChanges } from './apply-effects.js'
import type { ParsedEffects } from './effects-format.js'
import { type Effects, encodeEffects } from './encode-effects.js'

export type { Effects } from './encode-effects.js'

/**
 * How many visits one transaction may make, including the copy of its result. Reading a field, an entry or an item is
 * one visit, and reaching an object for the first time is one more. So a loop that reads one field of each record
 * makes three for each. Setting or deleting counts 5, an item that is inserted or removed 1, listing a plain object's
 * keys 3 for each, and 128 bytes 1.
 */
export const MAX_VISITS: number = 1_000_000
/** For the fields of an error. One that needs more wouldn't fit its text. */
const MAX_ERROR_VISITS = 100_000

/** How a transaction ended. `value` is the text of its result, or of its error. */
export type RunOutcome =
  | { readonly kind: 'returned'; readonly value: string; readonly effects: Effects | null }
  | { readonly kind: 'threw'; readonly value: string }
  | { readonly kind: 'visitedTooMuch' }

/** A state with the effects that were accepted so far. It is valid only until the state changes. */
export class Draft {
  readonly #state: object
  readonly #shadows = new Shadows()
  /** The effects of the latest run, until they are accepted. */
  #latestEffects: Effects | null = null

  constructor(state: object) {
    this.#state = state
  }

  /** Runs a transaction on a view. It changes neither the state nor the draft, and never throws. */
  run(transaction: (state: never, input: never) => unknown, input: unknown): RunOutcome {
    const scope = new Scope(this.#shadows, MAX_VISITS)
    try {
      const result = transaction(scope.viewOf(this.#state, null, null) as never, input as never)
      if (isPromise(result)) refusePromise(result)
      if (scope.hasVisitedTooMuch) return { kind: 'visitedTooMuch' }
      const value = encodeValue(result)
      this.#latestEffects = encodeEffects(scope, this.#state)
      return { kind: 'returned', value, effects: this.#latestEffects }
    } catch (thrown) {
      if (scope.hasVisitedTooMuch) return { kind: 'visitedTooMuch' }
      scope.allowVisits(MAX_ERROR_VISITS)
      return { kind: 'threw', value: encodeError(thrown) }
    } finally {
      scope.end()
    }
  }

  /**
   * Lets later runs see these effects as a follower will decode them, not the objects that the transaction stored.
   * @throws Error unless they are those of this draft's latest run, because others may no longer fit
   */
  accept(effects: Effects): void {
    if (effects !== this.#latestEffects) throw new Error("a draft accepts only its latest run's effects, and only once")
    this.#latestEffects = null
    writeChanges(effects.parsed ?? (JSON.parse(effects.text) as ParsedEffects), effects.targets, this.#shadows)
  }
}

function refusePromise(promise: Promise<unknown>): never {
  // It rejects when the function uses its view again, and an unhandled rejection would end the process.
  promise.catch(() => {})
  throw new TypeError(
    'a transaction must be synchronous, but returned a promise: await before the call, and pass the value in its input',
  )
}
