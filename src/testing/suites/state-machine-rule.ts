// Defines a StateMachine conformance rule: a name, a description of the contract, and a property that fast-check tries
// to falsify.
import type { Arbitrary } from '../base/fast-check.js'
import type { ConformanceCase } from './conformance.js'
import type { StateMachineFixture } from './state-machine-fixture.js'

export type Fixture = StateMachineFixture<unknown>
export type StateMachineCase = ConformanceCase<Fixture>

/** Creates a StateMachine conformance case that checks a property with fast-check. */
export function rule<Input>(options: {
  readonly name: string
  /** The guarantee of the StateMachine interface that this case tests, for the failure message. */
  readonly contract: string
  readonly input: (fixture: Fixture) => Arbitrary<Input>
  /** Checks the property for one generated input, and rejects if it doesn't hold. */
  readonly body: (fixture: Fixture, input: Input) => Promise<void>
}): StateMachineCase {
  const { name, contract, input, body } = options
  return { name, body: (fixture) => fixture.check(contract, input(fixture), (value) => body(fixture, value)) }
}
