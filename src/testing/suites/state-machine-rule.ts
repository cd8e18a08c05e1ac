// Defines a StateMachine conformance rule: a name, a description of the contract, and a property that fast-check tries
// to falsify.
import type { Arbitrary } from '../base/fast-check.js'
import type { ConformanceCase } from './conformance.js'
import type { StateMachineFixture } from './state-machine-fixture.js'

export type Fixture = StateMachineFixture<unknown>
export type StateMachineCase = ConformanceCase<Fixture>

/** Creates a conformance case from one property. */
export function rule<Input>(options: {
  readonly name: string
  /** A description of what the interface guarantees. */
  readonly contract: string
  readonly input: (fixture: Fixture) => Arbitrary<Input>
  /** Rejects if the rule is violated for this input. */
  readonly body: (fixture: Fixture, input: Input) => Promise<void>
}): StateMachineCase {
  const { name, contract, input, body } = options
  return { name, body: (fixture) => fixture.check(contract, input(fixture), (value) => body(fixture, value)) }
}
