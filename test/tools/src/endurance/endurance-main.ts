// `npm run endurance`: three real processes with a large LevelState on limited volumes, in everyday operation. Prints
// its progress on stderr and its figures on stdout. Exits with 0 on success, 1 after a violation, 2 if the run can't
// start. The program runs twice: it starts itself in a mount namespace, and cleans up afterwards.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../base/command-line.js'
import { ENDURANCE_USAGE, type EnduranceArguments, parseEnduranceArguments } from './endurance-arguments.js'
import { EnduranceRun } from './endurance-run.js'
import { summaryOf } from './summary.js'
import { findNamespace } from './volumes.js'

/** The environment variable that names the run's directory. It is set only inside the namespace. */
const RUN_DIRECTORY = 'HELIOS_ENDURANCE_DIRECTORY'

async function main(argv: readonly string[]): Promise<number> {
  const options = parseEnduranceArguments(argv)
  if (options.wantsHelp) {
    console.log(ENDURANCE_USAGE)
    return 0
  }
  const directory = process.env[RUN_DIRECTORY]
  if (directory === undefined) return await runInNamespace(options)
  process.on('disconnect', () => process.exit(1))
  const results = await new EnduranceRun({ ...options, directory }, console.error).run()
  console.log(summaryOf(results))
  return results.violation === null ? 0 : 1
}

async function runInNamespace(options: EnduranceArguments): Promise<number> {
  mkdirSync(options.directory, { recursive: true })
  const namespace = findNamespace(options.directory)
  if (namespace === null) {
    console.error("can't mount a volume: that needs Linux with `unshare`, and either root or user namespaces")
    return 2
  }
  const directory = mkdtempSync(join(options.directory, 'helios-endurance-'))
  const run = spawn('unshare', [...namespace, process.execPath, ...process.argv.slice(1)], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, [RUN_DIRECTORY]: directory },
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => run.kill(signal))
  const [code] = (await once(run, 'exit')) as [number | null]
  if (code === 1) console.error(`the members' logs and volume images are kept in ${directory}`)
  else rmSync(directory, { recursive: true, maxRetries: 5 })
  return code ?? 1
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  console.error(`${error.message}\n${ENDURANCE_USAGE}`)
  process.exitCode = 2
}
// A run leaves timers and proxies behind.
process.stdout.write('', () => process.exit())
