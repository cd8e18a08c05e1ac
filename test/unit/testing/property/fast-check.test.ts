// fast-check is an optional peer dependency: users who don't use it needn't install it, and users with another copy can
// mix the two.
import { createRequire } from 'node:module'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type FastCheck, fastCheckFor } from '../../../../src/testing/base/fast-check.js'
import { arbFaultPlan } from '../../../../src/testing/property/arb-fault-plan.js'

describe('fast-check as an optional peer dependency', () => {
  it('if fast-check is missing, the error names the package, the caller and the install command', () => {
    const require = createRequire('/')
    const load = (name: string): unknown => require(name)
    expect(() => fastCheckFor('arbCluster', load)).toThrow(
      expect.objectContaining({
        code: 'RAFT_INVALID_OPTION',
        message: "arbCluster needs the package 'fast-check', which can't be loaded: npm install --save-dev fast-check",
        cause: expect.objectContaining({ code: 'MODULE_NOT_FOUND' }),
      }),
    )
  })

  it('if fast-check is installed but fails to load, the error advises version 4 and says what version 5 needs', () => {
    const load = (): never => {
      throw new ReferenceError('Iterator is not defined')
    }
    expect(() => fastCheckFor('arbCluster', load)).toThrow(/fast-check@4, because version 5 needs Node\.js 22\.12/)
  })

  it('arbitraries from the CommonJS and ESM copies of fast-check can be combined', () => {
    const other = fastCheckFor('this test')
    expect(other.array).not.toBe(fc.array)
    const nested = fc.array(other.integer()).chain((numbers) => other.constant(numbers))
    const both = fc.tuple(nested, other.tuple(fc.nat(), arbFaultPlan()))
    const property = fc.property(both, ([numbers]) => numbers.length < 3)
    const { counterexample } = fc.check(property, { seed: 1 })
    expect(counterexample).toEqual([
      [
        [0, 0, 0],
        [0, { faults: [] }],
      ],
    ])
  })

  it("fc.pre() preconditions work from both the user's copy of fast-check and the copy that the library loads", () => {
    const other: FastCheck = fastCheckFor('this test')
    const skipsOdd = fc.property(other.nat(), (number) => {
      other.pre(number % 2 === 0)
      fc.pre(number % 3 !== 0)
      return number % 2 === 0 && number % 3 !== 0
    })
    const { failed, numSkips } = fc.check(skipsOdd, { seed: 1 })
    expect(failed).toBe(false)
    expect(numSkips).toBeGreaterThan(0)
  })
})
