// Checks how the arguments of the former benchmark scripts are translated for `npm run bench`. No benchmark runs.
import { expect, it } from 'vitest'
import { translate } from '../../../benchmarks/src/former-commands.js'
import { parseCommandLine } from '../../../benchmarks/src/scenarios/options.js'

const parse = (script: Parameters<typeof translate>[0], args: string, env = {}) =>
  parseCommandLine(translate(script, args.split(' ').filter(Boolean), env))

it.each([
  [
    'queue',
    '--systems bullmq3,redis 5 --rows=adds',
    'queue',
    { rounds: 5, queueSystems: ['bullmq3', 'redis'], queueRows: ['adds'] },
  ],
  ['queue', '1 --packages kept', 'queue', { rounds: 3, packages: 'kept' }],
  ['queue-kills', '2 --rows leader', 'queue-kills', { queueKills: 2, killRows: ['leader'] }],
  ['without-redis', '', 'web', { rounds: 3, requests: 50_000 }],
  ['cluster-map', '500', 'map-reads', { keys: 500 }],
  ['flight-recorder', '9', 'instrumentation', { instruments: ['recorder'], rounds: 9 }],
  ['metrics', '', 'instrumentation', { instruments: ['metrics'] }],
  ['traces', '', 'instrumentation', { instruments: ['traces'], rounds: 25 }],
  ['tuning', 'starts', 'tuning', { tunings: ['starts'] }],
] as const)('the benchmark script %s.mjs with "%s" runs the benchmark %s', (script, args, benchmark, options) => {
  expect(parse(script, args)).toMatchObject({ benchmark, options })
})

it('the benchmark script map-writes.mjs turns its checkout arguments and environment variables into options of npm run bench', () => {
  const { options } = parse('map-writes', 'one two', { ROUNDS: '4', LONE_WRITES: '9', LOAD_SECONDS: '0.5' })
  expect(options).toMatchObject({ checkouts: ['one', 'two'], rounds: 4, isolatedWrites: 9, seconds: 0.5 })
})

it('the benchmark script queue.mjs rejects a second positional argument', () => {
  expect(() => parse('queue', '3 4')).toThrow("unexpected argument '4'")
})
