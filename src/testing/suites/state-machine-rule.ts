// Defines a StateMachine conformance rule: a name, a description of the contract, and a property that fast-check tries
// to falsify.
import type { Arbitrary } from '../base/fast-check.js'
import type { ConformanceCase } from './conformance.js'
import type { CheckOptions, StateMachineFixture } from './state-machine-fixture.js'
import type { Traits } from './state-machine-instances.js'

export type Fixture = StateMachineFixture
export type StateMachineCase = ConformanceCase<Fixture>

/** Replicas with these options commit to disk only when a test case or a snapshot requires it. */
export const MANUAL: { readonly commitEvery: number } = { commitEvery: Number.POSITIVE_INFINITY }

export interface Rule<Input> extends CheckOptions<Input> {
  readonly name: string
  /**
   * Whether the case applies to the state machine; if not, it passes without running. A function, because cases are
   * registered before any instance exists.
   */
  readonly appliesTo?: (traits: Traits) => boolean
  readonly input: (fixture: Fixture) => Arbitrary<Input>
  /** Checks the property for one generated input, and rejects if it doesn't hold. */
  readonly body: (fixture: Fixture, input: Input) => Promise<void>
  /** Runs once the property has held for all inputs. */
  readonly afterPass?: (fixture: Fixture) => Promise<void>
}

/** Creates a StateMachine conformance case that checks a property with fast-check. */
export function rule<Input>(options: Rule<Input>): StateMachineCase {
  const { name, appliesTo, input, body } = options
  return {
    name,
    body: async (fixture) => {
      if (appliesTo?.(await fixture.traits()) === false) return
      await fixture.check(options, input(fixture), (value) => body(fixture, value))
      await options.afterPass?.(fixture)
    },
  }
}
