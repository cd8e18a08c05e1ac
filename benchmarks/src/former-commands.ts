// Keeps `node benchmarks/NAME.mjs` working for the benchmarks that used to be scripts: it translates their arguments
// into those of `npm run bench`.
import { tmpdir } from 'node:os'
import { join } from 'node:path'

type Translate = (positionals: readonly string[], env: NodeJS.ProcessEnv) => readonly string[]

const LEAST_ROUNDS = 3

/** Passes the scripts' one positional argument as a flag. More of them are left for the parser to refuse. */
const flag = (name: string, [value, ...rest]: readonly (string | undefined)[]): readonly string[] =>
  value === undefined ? [] : [`--${name}`, value, ...rest.map(String)]

/** The scripts accepted fewer rounds than a median needs. */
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
  // The scripts measured the disk of the temporary folder, and didn't wait for an idle machine.
  const defaults = ['--directory', join(tmpdir(), 'helios-bench'), '--idle', '0']
  return [...command(args.filter(isPositional), env), ...defaults, ...args.filter((arg, at) => !isPositional(arg, at))]
}

export async function runFormer(script: keyof typeof COMMANDS): Promise<void> {
  const args = translate(script, process.argv.slice(2), process.env)
  console.error(`npm run bench -- ${args.join(' ')}`)
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args)
  await import('./main.js')
}
