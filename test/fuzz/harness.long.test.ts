// Tests of the fuzzer itself: it detects each kind of fault, and reports an input that reproduces it.
import { expect, test } from 'vitest'
import { fuzzTarget } from './src/harness/fuzz-target.js'
import { expect as demand, type FuzzTarget } from './src/harness/target.js'

class Refusal extends Error {}

/**
 * Returns a text parser that rejects digits with its documented error, and calls `harm` if the input contains an
 * exclamation mark.
 */
function parser(harm: (input: Uint8Array) => void | Promise<void>): FuzzTarget {
  return {
    name: 'broken',
    samples: () => [Buffer.from('some text!')],
    feed(input) {
      if (/\d/.test(Buffer.from(input).toString('latin1'))) throw new Refusal('a digit')
      return input.includes(0x21) ? harm(input) : undefined
    },
    isRefusal: (error) => error instanceof Refusal,
  }
}

const run = { firstSeed: 1n, inputs: 200, forMs: Number.POSITIVE_INFINITY }

test.each<readonly [string, RegExp, (input: Uint8Array) => void | Promise<void>]>([
  [
    'an undocumented error',
    /^TypeError: no/,
    () => {
      throw new TypeError('no')
    },
  ],
  ['a failed check', /^Fault: it lied/, () => demand(false, 'it lied')],
  ['a parser that modifies its input', /^the parser changed its input$/, (input) => void input.fill(0x21)],
])(
  'when fuzzing %s, the fuzzer reports exactly one fault, with a minimal input and a seed that reproduces the fault',
  async (_what, expected, harm) => {
    const { faults } = await fuzzTarget(parser(harm), run)
    expect(faults).toHaveLength(1)
    const [{ what, input, seed }] = faults as [(typeof faults)[number]]
    expect(what).toMatch(expected)
    expect(input.length).toBeLessThanOrEqual(2)
    const again = await fuzzTarget(parser(harm), { ...run, firstSeed: seed, inputs: 1 })
    expect(again.faults).toEqual(faults)
  },
)

test('the fuzzer reports an allocation that is out of proportion to the input', async () => {
  let held: unknown
  const { faults } = await fuzzTarget(
    parser(() => {
      held = new Uint8Array(2 ** 24)
    }),
    run,
  )
  expect(held).toBeDefined()
  // How small the input becomes depends on when memory is freed.
  expect(faults.map(({ what }) => what)).toEqual([expect.stringMatching(/^it allocated \d+ KiB$/)])
})

test('the fuzzer reports no fault for a parser that throws only its documented error', async () => {
  const { faults, inputs, taken } = await fuzzTarget(
    parser(() => undefined),
    run,
  )
  expect([faults, inputs]).toEqual([[], 200])
  expect(taken).toBeGreaterThan(0)
  expect(taken).toBeLessThan(200)
})
