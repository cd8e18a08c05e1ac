// Keeps `node benchmarks/NAME.mjs` working for the benchmarks that used to be scripts: it translates their arguments
// into those of `npm run bench`.
import { tmpdir } from 'node:os'
import { join } from 'node:path'

type Translate = (positionals: readonly string[], env: NodeJS.ProcessEnv) => readonly string[]

const LEAST_ROUNDS = 3

/**
 * Turns a former script's positional argument into a flag. Extra arguments are passed on, so that the parser refuses
 * them.
 */
const flag = (name: string, [value, ...rest]: readonly (string | undefined)[]): readonly string[] =>
  value === undefined ? [] : [`--${name}`, value, ...rest.map(String)]

/**
 * Turns a round count into `--rounds`. The former scripts accepted 1 or 2 rounds, which are too few for a median, so
 * those counts become 3.
 */
const rounds = ([count, ...rest]: readonly (string | undefined)[]): readonly string[] =>
  flag('rounds', [count === '1' || count === '2' ? String(LEAST_ROUNDS) : count, ...rest])

const COMMANDS = {
  queue: (given) => ['queue', ...rounds(given)],
  'queue-kills': (given) => ['queue-kills', ...flag('kills', given)],
  'without-redis': (given) => ['web', ...rounds(given)],
  'cluster-map': (given) => ['map-reads', ...flag('keys', given)],
  'map-writes': (given, env) => [
    'map-writes',
    ...flag('checkouts', given.length === 0 ? [] : [given.join(',')]),
    ...rounds([env['ROUNDS']]),
    ...flag('isolated', [env['LONE_WRITES']]),
    ...flag('seconds', [env['LOAD_SECONDS']]),
  ],
  'flight-recorder': (given) => ['instrumentation', '--rows', 'recorder', ...rounds(given)],
  metrics: () => ['instrumentation', '--rows', 'metrics'],
  traces: () => ['instrumentation', '--rows', 'traces', '--rounds', '25'],
  tuning: (given) => ['tuning', ...flag('rows', given)],
} satisfies Readonly<Record<string, Translate>>

export function translate(script: keyof typeof COMMANDS, args: readonly string[], env: NodeJS.ProcessEnv): string[] {
  const isValue = (at: number) => /^--(?!help$)[^=]+$/.test(args[at - 1] ?? '')
  const isPositional = (arg: string, at: number) => !arg.startsWith('--') && !isValue(at)
  const command: Translate = COMMANDS[script]
  // Keep the defaults of the former scripts: measure the temporary folder's disk, and don't wait for an idle machine.
  const defaults = ['--directory', join(tmpdir(), 'helios-bench'), '--idle', '0']
  return [...command(args.filter(isPositional), env), ...defaults, ...args.filter((arg, at) => !isPositional(arg, at))]
}

export async function runFormer(script: keyof typeof COMMANDS): Promise<void> {
  const args = translate(script, process.argv.slice(2), process.env)
  console.error(`npm run bench -- ${args.join(' ')}`)
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args)
  await import('./main.js')
}
