// Types of a model of a sequential object, and of the result of a check.
import type { Operation } from './operation.js'

/**
 * What the answer of an operation says about its effect, whatever the state was:
 * - `none`: it changes no state in which this answer is possible (a read, a failed cas).
 * - `overwrites`: it is possible in every state, and always leads to the same state (a blind write).
 * - `depends`: anything else. This is always a correct answer.
 */
export type Effect = 'none' | 'overwrites' | 'depends'

/**
 * A sequential object, which takes one operation at a time. All methods are pure: they return a new state and never
 * mutate one.
 */
export interface LinearizabilityModel<State, Input, Output> {
  /** The state before the first operation. With `key`, each key has its own. */
  init(): State
  /** Returns the state afterwards, or null if that output is impossible in this state. `output` is undefined for an unknown outcome. */
  step(state: State, input: Input, output: Output | undefined): State | null
  /** The key of an operation. Operations on different keys are independent. @defaultValue all operations are on one object */
  key?(input: Input): string
  /** Whether two states are equal. @defaultValue structural equality, for plain data; it ignores private fields of classes */
  equal?(a: State, b: State): boolean
  /** Formats an operation for a failure message. @defaultValue the input and the output as they are */
  describe?(input: Input, output: Output | undefined): string
  /**
   * Makes checks faster without changing their result: reads are placed at once, and unknown writes that no read saw are left out. Any
   * answer but `depends` must be true in every state. @defaultValue `depends`
   */
  effect?(input: Input, output: Output | undefined): Effect
  /** A hash for models with `equal`, whose states are otherwise compared one by one. Equal states must have the same number. */
  hash?(state: State): number
}

/** What `checkLinearizability` found. */
export interface LinearizabilityResult<Input, Output> {
  /** `undecided` means that the time ran out. */
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  /** For the first illegal key that was found; null unless illegal. */
  readonly failure: LinearizabilityFailure<Input, Output> | null
}

/** Why a history is illegal. */
export interface LinearizabilityFailure<Input, Output> {
  /** Empty if the model has no keys. */
  readonly key: string
  /**
   * Operations of that key, sorted by invocation time. They have no legal order, even if each of the others may have
   * happened at any time after its invocation, or never.
   */
  readonly window: readonly Operation<Input, Output>[]
  /** The window as lines of a timeline. */
  readonly text: string
}
