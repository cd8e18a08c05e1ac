// `npm run bench:results`: runs every benchmark on the results page in sequence, then writes that page and the README's
// figures. If a step fails, the others still run and the exit code is 1.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { progress, runProgram, UsageError } from './base/command-line.js'

const USAGE = `usage: npm run bench:results [-- --long]
measures the stores, the targets, a start and other systems, and writes benchmarks/measurements.md
and its summaries in docs/reference/benchmark-results.md and the README, in about 30 minutes
  --long   also what takes many minutes more
exit: 0, 1 when something failed, 2 for a wrong command line`

let signalled: NodeJS.Signals | null = null

async function run(args: readonly string[]): Promise<number> {
  const unknownArg = args.find((arg) => arg !== '--long')
  if (unknownArg !== undefined) throw new UsageError(`unexpected argument '${unknownArg}'`)
  const steps = [
    ['store'],
    ['main', ...args],
    ['main', 'start'],
    ['peers'],
    ['main', 'render'],
    ['../scripts/readme-figures'],
  ]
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
