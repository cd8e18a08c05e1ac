// `npm run bench:results`: measures the published results, one section after another. Each section is published as soon
// as it is measured, so a later failure or an interruption loses nothing. If a step fails, the exit code is 1.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseFlags, progress, runProgram, UsageError } from './base/command-line.js'
import { fileOfRun, MAX_RUNS } from './report/published.js'

/** A program in `benchmarks`, and its arguments. */
type Step = readonly string[]

const DIRECTORY = 'data/bench'

/** With an even number of rounds, each system is measured as often before its peer as after it. */
const peers = (systems: string, rows: string): Step => ['peers', '--rounds', '4', '--systems', systems, '--rows', rows]
const README_SYSTEMS = 'helios-wal-msgpack,helios-level-msgpack,helios-wal-heap,dragonboat'
const README_ROWS = 'propose-at-64,propose-at-1024,propose-at-64-16KiB'
const README_RUN = [...peers(README_SYSTEMS, README_ROWS), '--no-profiles']
const WIDE_RUN = peers(
  `${README_SYSTEMS},helios-wal,hashicorp-wal,helios-wal-slow-sync,hashicorp-wal-slow-sync,etcd,atlas,redis`,
  `${README_ROWS},propose-at-1,get-at-64,set-at-64,set-at-64x16`,
)
const FAILOVER_RUN: Step = ['main', 'failover', '--faults', 'kill,stop', '--rounds', '7']

/** A section that is measured with the options of a plain `npm run bench`. */
const ofTargets = (name: string): [string, Step[]] => [name, [['main', '--only', name]]]

/** The runs of each section that the manual or a target needs, the most important section first. */
const SECTIONS = new Map<string, readonly Step[]>([
  ['peers', [WIDE_RUN, README_RUN, README_RUN]],
  ['failover', [FAILOVER_RUN, FAILOVER_RUN, FAILOVER_RUN]],
  ['plain-cluster', [['main', 'plain-cluster', '--rows', 'plain,session,key', '--rounds', '5']]],
  ['plain-pauses', [['main', 'plain-pauses', '--rows', 'concurrent,one-step', '--rounds', '3']]],
  ...['cost', 'restart', 'snapshot', 'thread-pool', 'large-commands'].map(ofTargets),
])
const LONG_SECTIONS = new Map<string, readonly Step[]>([
  ['store', [['store']]],
  ['start', [['main', 'start']]],
  ...['latency', 'nodes', 'core', 'memory', 'soak'].map(ofTargets),
])
const ALL_SECTIONS = new Map([...SECTIONS, ...LONG_SECTIONS])

const USAGE = `usage: npm run bench:results [-- options]
measures these sections of benchmarks/measurements.md, and writes them and their summaries in the manual and the README,
in under 30 minutes: ${[...SECTIONS.keys()].join(', ')}
  --long         also these, which otherwise keep their results: ${[...LONG_SECTIONS.keys()].join(', ')}
  --only NAMES   only these sections, comma-separated
exit code: 0 on success, 1 on failure, 2 for an invalid command line`

let signalled: NodeJS.Signals | null = null

async function run(args: readonly string[]): Promise<number> {
  const failed: string[] = []
  for (const name of sectionsOf(args)) {
    if (!(await publish(name))) failed.push(name)
    if (signalled !== null) return 1
  }
  if (failed.length > 0) progress(`some steps failed; repeat them with --only ${failed.join(',')}`)
  return failed.length > 0 ? 1 : 0
}

/** @throws UsageError naming an unknown argument or section */
function sectionsOf(args: readonly string[]): readonly string[] {
  const { values } = parseFlags({ args: [...args], options: { long: { type: 'boolean' }, only: { type: 'string' } } })
  const names = values.only?.split(',') ?? [...(values.long === true ? ALL_SECTIONS : SECTIONS).keys()]
  const unknownName = names.find((name) => !ALL_SECTIONS.has(name))
  if (unknownName !== undefined) {
    throw new UsageError(`--only has '${unknownName}': use ${[...ALL_SECTIONS.keys()].join(', ')}`)
  }
  return names
}

/** Measures a section, and publishes it after each run. Resolves with whether every step succeeded. */
async function publish(name: string): Promise<boolean> {
  // Otherwise an older report would stand in for a run that fails.
  for (let run = 1; run <= MAX_RUNS; run += 1) rmSync(fileOfRun(DIRECTORY, name, run), { force: true })
  const statuses: (number | null)[] = []
  for (const [position, step] of (ALL_SECTIONS.get(name) ?? []).entries()) {
    if (signalled !== null) return false
    progress(`${name}, run ${position + 1}, after ${(performance.now() / 60_000).toFixed(1)} minutes`)
    const output = position === 0 ? [] : ['--json', fileOfRun(DIRECTORY, name, position + 1)]
    statuses.push(await runStep([...step, ...output]))
    if (signalled !== null || !existsSync(fileOfRun(DIRECTORY, name, 1))) return false
    statuses.push(await runStep(['main', 'render', '--only', name]))
    statuses.push(await runStep(['../scripts/readme-figures']))
  }
  return statuses.every((status) => status === 0)
}

/** Runs a program, forwarding signals to it. Resolves with its exit code, or null if it was killed by a signal. */
async function runStep([name = '', ...args]: Step): Promise<number | null> {
  const program = fileURLToPath(new URL(`../${name}.mjs`, import.meta.url))
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit' })
  const forwardSignal = (signal: NodeJS.Signals) => {
    signalled = signal
    child.kill(signal)
  }
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, forwardSignal)
  const [status] = (await once(child, 'exit')) as [number | null]
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.off(signal, forwardSignal)
  return status
}

const help = { usage: USAGE, command: 'npm run bench:results -- --help' }
process.exitCode = await runProgram(process.argv.slice(2), { ...help, run })
