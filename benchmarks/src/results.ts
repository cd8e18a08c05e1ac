// `npm run bench:results`: measures everything that the page of results shows, one program after the other, and writes the page
// and the figures of the README. A program that fails doesn't keep the others from running; exit 1 then.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { progress, runProgram, UsageError } from './base/command-line.js'

const USAGE = `usage: npm run bench:results [-- --long]
measures the stores, the targets, a start and other systems, and writes docs/internals/measurements.md
and its summaries in docs/reference/benchmark-results.md and the README, in about 30 minutes
  --long   also what takes many minutes more
exit: 0, 1 when something failed, 2 for a wrong command line`

let signalled: NodeJS.Signals | null = null

async function run(args: readonly string[]): Promise<number> {
  const stranger = args.find((arg) => arg !== '--long')
  if (stranger !== undefined) throw new UsageError(`unexpected argument '${stranger}'`)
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
    hasFailed = (await statusOf(step)) !== 0 || hasFailed
    if (signalled !== null) break
  }
  return hasFailed ? 1 : 0
}

/** Null for a program that a signal ended. Signals to this process reach it, too. */
async function statusOf([name = '', ...args]: readonly string[]): Promise<number | null> {
  const program = fileURLToPath(new URL(`../${name}.mjs`, import.meta.url))
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit' })
  const passOn = (signal: NodeJS.Signals) => {
    signalled = signal
    child.kill(signal)
  }
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, passOn)
  const [status] = (await once(child, 'exit')) as [number | null]
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.off(signal, passOn)
  return status
}

const help = { usage: USAGE, command: 'npm run bench:results -- --help' }
process.exitCode = await runProgram(process.argv.slice(2), { ...help, run })
