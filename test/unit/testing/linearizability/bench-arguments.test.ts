import { describe, expect, it } from 'vitest'
import { parseBenchArguments } from '../../../tools/src/linearizability/bench-arguments.js'
import { UsageError } from '../../../tools/src/base/command-line.js'

describe('parseBenchArguments', () => {
  it('parseBenchArguments defaults to one million operations and seed 1', () => {
    const assumed = { operationCount: 1_000_000, seed: 1n, isStrict: false, wantsHelp: false }
    expect(parseBenchArguments([])).toEqual(assumed)
    expect(parseBenchArguments(['--operations', '10000', '--seed', '7', '--strict'])).toEqual({
      ...assumed,
      operationCount: 10_000,
      seed: 7n,
      isStrict: true,
    })
  })

  it.each([
    [['--operations', '9999'], /--operations is '9999'/],
    [['--operations', '10000001'], /--operations is '10000001'/],
    [['--operations', '1e6'], /--operations is '1e6'/],
    [['--seed', '18446744073709551616'], /--seed is/],
    [['--speed', '9'], /--speed/],
  ])('parseBenchArguments rejects %j with an explanation', (argv, message) => {
    expect(() => parseBenchArguments(argv)).toThrow(UsageError)
    expect(() => parseBenchArguments(argv)).toThrow(message)
  })
})
