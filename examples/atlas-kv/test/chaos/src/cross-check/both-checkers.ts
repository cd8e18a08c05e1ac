// A common interface for our checker and Porcupine. Reported times cover only the search, not reading the history.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { checkLinearizability } from '../../../../../../dist/testing/index.js'
import { type CountOperation, countModel } from '../../../../../../test/tools/dist/sim/count-history.js'
import { checkHistory } from '../checker/check-history.js'
import type { Calls } from './mutations.js'

export interface Decision {
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  readonly ms: number
}

const SOURCES = fileURLToPath(new URL('../../porcupine', import.meta.url))

/** Timeout for each search, the same as in the `npm run chaos` checker and the Go program. */
const TIMEOUT_MS = 60_000

export function ourDecision(history: Calls): Decision {
  const startedMs = performance.now()
  const verdict = isCountHistory(history)
    ? checkLinearizability(countModel(history), history, { timeoutMs: TIMEOUT_MS }).verdict
    : verdictOfChaos(history)
  return { verdict, ms: performance.now() - startedMs }
}

function isCountHistory(history: Calls): history is readonly CountOperation[] {
  return history.every(({ input }) => input.op === 'get' || (input.op === 'add' && input.by === 1))
}

function verdictOfChaos(history: Calls): Decision['verdict'] {
  const operations = history.map((call) => ({ node: '', ...call }))
  const { illegal, undecided } = checkHistory(operations, [])
  return illegal > 0 ? 'illegal' : undecided > 0 ? 'undecided' : 'ok'
}

/**
 * Builds the Go program into `directory` and returns a function that runs it on a history file. Both throw with Go's
 * error output on failure.
 */
export function buildPorcupine(directory: string): (file: string) => Decision {
  const program = join(directory, process.platform === 'win32' ? 'porcupine.exe' : 'porcupine')
  if (spawnSync('go', ['version']).error !== undefined) {
    throw new Error('Porcupine is written in Go, and there is no go on the PATH: install Go 1.27 or newer')
  }
  outputOf('go', ['build', '-buildvcs=false', '-o', program, '.'])
  return (file) => JSON.parse(outputOf(program, [file])) as Decision
}

function outputOf(program: string, args: readonly string[]): string {
  const { status, signal, error, stdout, stderr } = spawnSync(program, args, { cwd: SOURCES, encoding: 'utf8' })
  if (status === 0) return stdout
  throw new Error(`${program} ${args.join(' ')} failed: ${error?.message ?? signal ?? stderr.trim()}`)
}
