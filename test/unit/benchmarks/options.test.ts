// Command-line parsing of the benchmarks. No measurement is tested.
import { describe, expect, it } from 'vitest'
import { UsageError } from '../../../benchmarks/src/base/command-line.js'
import { BENCHMARKS, helpFor, parseCommandLine } from '../../../benchmarks/src/scenarios/options.js'
import { chosen } from '../../../benchmarks/src/targets-run.js'

describe('benchmark command line', () => {
  it('parseCommandLine has a default for every option', () => {
    expect(parseCommandLine(['propose']).options).toEqual({
      rounds: 5,
      seconds: 1,
      warmUpSeconds: 2.5,
      idleSeconds: 20,
      placements: ['processes', 'memory'],
      stores: ['memory', 'level', 'wal'],
      proposers: [1, 16, 64, 256, 1_024],
      sizes: [256, 4_096],
      directory: 'data/bench',
      json: 'data/bench/propose.json',
    })
  })

  it('the benchmark command line selects the short set of performance checks by default, and the long set with --long', () => {
    const options = {
      idleSeconds: 20,
      only: [],
      strict: false,
      directory: 'data/bench',
      json: 'data/bench/targets.json',
    }
    expect(parseCommandLine([])).toEqual({ benchmark: 'targets', options: { ...options, long: false } })
    expect(parseCommandLine(['--long'])).toEqual({ benchmark: 'targets', options: { ...options, long: true } })
    const strict = { ...options, long: false, strict: true }
    expect(parseCommandLine(['--strict'])).toEqual({ benchmark: 'targets', options: strict })
  })

  it('the --only flag limits the performance checks to the named benchmarks, and rejects a benchmark that is not among them', () => {
    const parts = (long: boolean, ...only: readonly string[]) =>
      chosen({ long, only }).map(({ benchmark }) => benchmark)
    expect(parts(false, 'soak', 'core')).toEqual(['core', 'soak'])
    expect(parts(false)).not.toContain('soak')
    expect(parts(true)).toEqual([...parts(false), 'soak'])
    expect(() => parts(false, 'reads')).toThrow(/--only has 'reads': use latency/)
  })

  it('parseCommandLine parses every option of the propose benchmark', () => {
    const given = ['--rounds', '3', '--seconds=0.5', '--stores', 'level', '--proposers', '2,4', '--directory', '/d']
    const more = ['--bytes', '16', '--warm-up', '0', '--idle', '1', '--placements', 'memory', '--json', 'r.json']
    const { options } = parseCommandLine(['propose', ...given, ...more])
    expect(options).toEqual({
      rounds: 3,
      seconds: 0.5,
      warmUpSeconds: 0,
      idleSeconds: 1,
      placements: ['memory'],
      stores: ['level'],
      proposers: [2, 4],
      sizes: [16],
      directory: '/d',
      json: 'r.json',
    })
  })

  it('the default --json path is inside --directory', () => {
    expect(parseCommandLine(['core', '--directory', '/d']).options).toMatchObject({ json: '/d/core.json' })
  })

  it('the command line of the follower catch-up benchmark takes one value per option, and rejects a list for --proposers', () => {
    const given = [
      '--store',
      'memory',
      '--writes',
      '5',
      '--keys',
      '6',
      '--seconds',
      '7',
      '--proposers',
      '8',
      '--bytes',
      '9',
    ]
    const taken = { store: 'memory', writes: 5, keys: 6, seconds: 7, proposers: 8, commandBytes: 9 }
    expect(parseCommandLine(['catch-up', ...given]).options).toMatchObject(taken)
    expect(() => parseCommandLine(['catch-up', '--proposers', '8,9'])).toThrow(/--proposers is '8,9'/)
  })

  it('--help lists every benchmark and its options', () => {
    const { usage, command } = helpFor(['--help'])
    expect(command).toBe('npm run bench -- --help')
    for (const name of Object.keys(BENCHMARKS)) expect(usage).toContain(`\n${name}: `)
    for (const flag of ['rounds', 'warm-up', 'idle', 'long', 'profile', 'json']) expect(usage).toContain(`--${flag}`)
    expect(usage).not.toContain('undefined')
  })

  it("--help after a benchmark name lists only that benchmark's options", () => {
    const { usage, command } = helpFor(['core', '--rounds', '2'])
    expect(command).toBe('npm run bench -- core --help')
    const flags = [...usage.matchAll(/^ {2}--(\S+)/gm)].map(([, flag]) => flag)
    expect(flags).toEqual(['directory', 'idle', 'rounds', 'seconds', 'warm-up', 'batches', 'bytes', 'json'])
  })

  it.each([
    { args: ['catch-up', '--rounds', '3'], says: /catch-up has no option --rounds/ },
    { args: ['propose', '--keys', '3'], says: /propose has no option --keys/ },
    { args: ['propose', '--long'], says: /propose has no option --long/ },
    { args: ['catch-up', '--store', 'tape'], says: /--store has 'tape'/ },
    { args: ['read'], says: /unknown benchmark 'read'/ },
    { args: ['toString'], says: /unknown benchmark 'toString'/ },
    { args: ['propose', 'more'], says: /unexpected argument 'more'/ },
    { args: ['propose', '--round', '3'], says: /--round/ },
    { args: ['propose', '--rounds', '2'], says: /--rounds is '2': it must be a whole number from 3/ },
    { args: ['propose', '--rounds', '3.5'], says: /--rounds is '3.5'/ },
    { args: ['propose', '--seconds', 'x'], says: /--seconds is 'x': it must be a number/ },
    { args: ['propose', '--stores', 'tape'], says: /--stores has 'tape'/ },
    { args: ['propose', '--proposers', ''], says: /--proposers is empty/ },
    { args: ['propose', '--bytes', ' '], says: /--bytes is ' '/ },
  ])('parseCommandLine rejects $args with an explanation', ({ args, says }) => {
    expect(() => parseCommandLine(args)).toThrow(UsageError)
    expect(() => parseCommandLine(args)).toThrow(says)
  })
})
