// The shape of a StateMachine rule: a name, the contract in words, and a property that fast-check tries to break.
import type { Arbitrary } from '../base/fast-check.js'
import type { ConformanceCase } from './conformance.js'
import type { StateMachineFixture } from './state-machine-fixture.js'

export type Bench = StateMachineFixture<unknown>
export type StateMachineCase = ConformanceCase<Bench>

/** A case that is one property. */
export function rule<Input>(options: {
  readonly name: string
  /** What the interface promises, in words. */
  readonly contract: string
  readonly input: (bench: Bench) => Arbitrary<Input>
  /** Rejects if the input shows that the rule is broken. */
  readonly body: (bench: Bench, input: Input) => Promise<void>
}): StateMachineCase {
  const { name, contract, input, body } = options
  return { name, body: (bench) => bench.check(contract, input(bench), (value) => body(bench, value)) }
}
