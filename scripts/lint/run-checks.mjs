// Runs independent checks, one for each core. A failure stops no other check, and the failures are printed last, where
// a terminal or a log viewer shows them.
import { spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP']

/**
 * Resolves with whether all checks passed.
 * @param checks - maps the name of each check to its program and arguments
 */
export async function runChecks(checks, print = console.log) {
  const interruption = new AbortController()
  const interrupt = () => interruption.abort()
  const { signal } = interruption
  const waiting = Object.entries(checks)
  const failures = new Map()
  const runWaiting = async () => {
    while (waiting.length > 0 && !signal.aborted) {
      const [name, command] = waiting.shift()
      const startedAt = performance.now()
      const { hasPassed, output } = await run(command, signal)
      print(`${hasPassed ? '✓' : '✗'} ${name} (${Math.round((performance.now() - startedAt) / 1000)} s)`)
      if (!hasPassed) failures.set(name, output)
      else if (output !== '') print(output.replace(/^/gm, '    '))
    }
  }
  // Without this, a signal sent to this process alone would leave the checks running.
  for (const name of SIGNALS) process.on(name, interrupt)
  await Promise.all(Array.from({ length: availableParallelism() }, runWaiting))
  for (const name of SIGNALS) process.off(name, interrupt)
  if (signal.aborted) return false

  const failed = Object.keys(checks).filter((name) => failures.has(name))
  for (const name of failed) print(`\n FAIL ${name}\n${failures.get(name)}`)
  if (failed.length > 0) {
    print(`\n${failed.length} of ${Object.keys(checks).length} checks failed: ${failed.join(', ')}`)
  }
  return failed.length === 0
}

function run([program, ...args], signal) {
  const child = spawn(...commandLine(program, args), { cwd: root, signal, stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text))
  child.on('error', (error) => (output += `${program} can't be run: ${error.message}`))
  return new Promise((resolve) => {
    child.once('close', (code, endingSignal) => {
      if (endingSignal !== null) output += `${program} was ended by ${endingSignal}`
      resolve({ hasPassed: code === 0, output: output.trimEnd() })
    })
  })
}
