// `npm run bench:results`: runs every benchmark on the results page in sequence, then writes that page and the README's
// figures. If a step fails, the others still run and the exit code is 1.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { parseFlags, progress, runProgram } from './base/command-line.js'
import { chosen } from './targets-run.js'

const USAGE = `usage: npm run bench:results [-- options]
measures the stores, the targets, startup and other systems, and writes benchmarks/measurements.md
and its summaries in docs/reference/benchmark-results.md and the README, in about 45 minutes
  --long         include the slow benchmarks
  --only NAMES   measure and replace only these sections, comma-separated: store, start, peers (about 21 minutes),
                 or those of a plain npm run bench, such as latency and failover
exit code: 0 on success, 1 on failure, 2 for an invalid command line`

/** The steps that measure a section of their own. All other sections come from the run of the targets. */
const STEPS: Readonly<Record<string, readonly string[]>> = {
  store: ['store'],
  start: ['main', 'start'],
  peers: ['peers'],
}

let signalled: NodeJS.Signals | null = null

async function run(args: readonly string[]): Promise<number> {
  const steps = stepsOf(args)
  const began = performance.now()
  let hasFailed = false
  for (const [position, step] of steps.entries()) {
    const minutes = Math.round((performance.now() - began) / 60_000)
    progress(`step ${position + 1} of ${steps.length}, after ${minutes} minutes`)
    hasFailed = (await runStep(step)) !== 0 || hasFailed
    if (signalled !== null) break
  }
  return hasFailed ? 1 : 0
}

/** @throws UsageError naming an unknown argument or section */
function stepsOf(args: readonly string[]): readonly (readonly string[])[] {
  const { values } = parseFlags({ args: [...args], options: { long: { type: 'boolean' }, only: { type: 'string' } } })
  const figures = ['../scripts/readme-figures']
  if (values.only === undefined) return [['main', ...args], ...Object.values(STEPS), ['main', 'render'], figures]
  const names = values.only.split(',')
  const only = names.filter((name) => !Object.hasOwn(STEPS, name))
  // Reject an unknown name now, not after minutes of measuring.
  chosen({ long: false, only })
  const own = Object.entries(STEPS).flatMap(([name, step]) => (names.includes(name) ? [step] : []))
  const targets = only.length === 0 ? [] : [['main', '--only', only.join(',')]]
  return [...targets, ...own, ['main', 'render', '--only', values.only], figures]
}

/** Runs a program, forwarding signals to it. Resolves with its exit code, or null if it was killed by a signal. */
async function runStep([name = '', ...args]: readonly string[]): Promise<number | null> {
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
