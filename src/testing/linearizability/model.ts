// Types of a model of a sequential object, and of the result of a check.
import type { Operation } from './operation.js'

/**
 * The effect of an operation, as implied by its output regardless of the state:
 * - `none`: it does not change any state in which this output is possible (a read, a failed cas).
 * - `overwrites`: it is possible in every state, and always leads to the same state (a blind write).
 * - `depends`: anything else. This value is always safe.
 */
export type Effect = 'none' | 'overwrites' | 'depends'

/**
 * A sequential object, which takes one operation at a time. All methods are pure: they return a new state and never
 * mutate one.
 */
export interface LinearizabilityModel<State, Input, Output> {
  /** Returns the initial state. With `key`, each key has its own state. */
  init(): State
  /**
   * Returns the next state, or null if the output is impossible in this state. `output` is undefined for an unknown
   * outcome.
   */
  step(state: State, input: Input, output: Output | undefined): State | null
  /**
   * Returns the key of an operation. Operations on different keys are independent.
   * @defaultValue all operations are on one object
   */
  key?(input: Input): string
  /**
   * Returns whether two states are equal.
   * @defaultValue structural equality, for plain data; it ignores private fields of classes
   */
  equal?(a: State, b: State): boolean
  /** Formats an operation for a failure message. @defaultValue the input and the output as they are */
  describe?(input: Input, output: Output | undefined): string
  /**
   * An optimization hint that never changes the verdict: reads are placed immediately, and unknown writes that no read
   * observed are skipped. Any value other than `depends` must hold in every state.
   * @defaultValue `depends`
   */
  effect?(input: Input, output: Output | undefined): Effect
  /**
   * Hashes a state. Useful for models with `equal`, whose states are otherwise compared one by one. Equal states must
   * have equal hashes.
   */
  hash?(state: State): number
}

/** The result of `checkLinearizability`. */
export interface LinearizabilityResult<Input, Output> {
  /** `undecided` means that the time ran out. */
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  /** The failure of the first illegal key found; null unless the verdict is `illegal`. */
  readonly failure: LinearizabilityFailure<Input, Output> | null
}

/** Why a history is illegal. */
export interface LinearizabilityFailure<Input, Output> {
  /** The key whose history is illegal; empty if the model has no keys. */
  readonly key: string
  /**
   * The operations on the failing key that show the violation, sorted by invocation time. They have no legal order,
   * even if every operation outside this list may take effect at any time after its invocation, or never.
   */
  readonly window: readonly Operation<Input, Output>[]
  /** The operations in `window`, formatted as a readable timeline. */
  readonly text: string
}
