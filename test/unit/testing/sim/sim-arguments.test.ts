import { describe, expect, it } from 'vitest'
import { UsageError } from '../../../tools/src/base/command-line.js'
import { parseSimArguments } from '../../../tools/src/sim/sim-arguments.js'

describe('parseSimArguments', () => {
  it('the simulator CLI runs --seeds consecutive seeds starting at --seed, by default 100 seeds starting at 1', () => {
    expect(parseSimArguments([])).toMatchObject({ firstSeed: 1n, seedCount: 100, profile: 'default' })
    expect(parseSimArguments(['--seeds', '5', '--seed', '7'])).toMatchObject({ firstSeed: 7n, seedCount: 5 })
    expect(parseSimArguments(['--trace', 'f'])).toMatchObject({ seedCount: 1, traceFile: 'f' })
    expect(parseSimArguments(['--seed', '18446744073709551615', '--seeds', '1']).firstSeed).toBe(2n ** 64n - 1n)
  })

  it.each([
    [['--seeds', '0'], /--seeds is '0'/],
    [['--seeds', '10000001'], /--seeds is '10000001'/],
    [['--seeds', 'many'], /--seeds is 'many'/],
    [['--seed', '18446744073709551616'], /--seed is/],
    [['--seed', '18446744073709551615', '--seeds', '2'], /beyond the last seed/],
    [['--shrink', '--seed', '7', '--profile', 'cluster'], /leave it out with --profile cluster/],
    [['--profile', 'sunshine'], /unknown --profile 'sunshine'/],
    [['--bug', 'toString'], /unknown --bug 'toString': use .*commit-old-term/],
    [['--trace', 'f', '--seeds', '2'], /--trace writes one run/],
    [['--like', 'x'], /--like is 'x'/],
    [['--like', '7', '--profile', 'cluster'], /--like is for the other profiles/],
    [['--like', '7', '--corpus', 'f'], /--like changes what a seed draws/],
    [['--histories', 'd', '--profile', 'sessions'], /--histories needs every write/],
    [['--histories', 'd', '--shrink'], /--histories is for the runs of seeds/],
    [['--speed', '9'], /--speed/],
    [['everything'], /everything/],
  ])('parseSimArguments rejects %j with an explanation', (argv, message) => {
    expect(() => parseSimArguments(argv)).toThrow(UsageError)
    expect(() => parseSimArguments(argv)).toThrow(message)
  })
})
