import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { literalOf } from '../../../../src/testing/base/literal.js'

const evaluate = (text: string): unknown => (new Function(`return (${text})`) as () => unknown)()

describe('literalOf', () => {
  it('literalOf prints a value as JavaScript source that evaluates to an equal value', async () => {
    const withAll = { withBigInt: true, withDate: true, withMap: true, withSet: true, withUint8Array: true } as const
    const value = fc.anything({ ...withAll, withTypedArray: false, withNullPrototype: false, maxDepth: 4 })
    await fc.assert(
      fc.property(
        value.filter((drawn) => !hasFieldWithoutValue(drawn)),
        (drawn) => {
          expect(evaluate(literalOf(drawn))).toEqual(drawn)
        },
      ),
    )
  })

  it('literalOf, which prints values as JavaScript source, prints a function as undefined followed by a comment', () => {
    expect(literalOf({ run: () => 1 })).toBe('{ run: undefined /* a function */ }')
  })
})

/** Returns whether the value has an `undefined` field, which `literalOf` omits. */
function hasFieldWithoutValue(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Date) return false
  if (value instanceof Map || value instanceof Set) return [...value].flat().some(hasFieldWithoutValue)
  return Object.values(value).some((field) => field === undefined || hasFieldWithoutValue(field))
}
