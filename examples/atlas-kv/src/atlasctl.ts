// atlasctl, the admin CLI. `status`, `doctor`, `members`, `transfer-leader` and `snapshot` manage a running cluster,
// and `backup` saves its state to a file. `restore` creates a data directory from a backup, `recover` turns a surviving
// node into a single-node cluster, and `log` inspects a log. On failure it prints one line and exits with 2 for a usage
// error, or 1 otherwise. Commands import their modules lazily to keep startup fast, since scripts call atlasctl in
// loops.
import { setTimeout as wait } from 'node:timers/promises'
import { atlasctlHelp, atlasctlWarnings, resolveAtlasctlOptions } from './config/atlasctl-options.js'
import type { BackupCommand } from './config/backup-options.js'
import { StartError, UsageError } from './config/usage-error.js'
import { oneLine } from './log/one-line.js'
import { exitWith } from './server/program.js'
import { standardOutput } from './tools/standard-output.js'
import { VERSION } from './server/version.js'
import type { OperatorCommand } from './config/operator-options.js'
import type { BackupSummary } from './tools/backup-file.js'

const NAME = 'atlasctl'
/** Refresh interval of `status --watch`. */
const WATCH_MS = 1_000
const stdout = standardOutput()

async function main(): Promise<void> {
  const command = resolveAtlasctlOptions(process.argv.slice(2), process.env)
  if (command === 'help') return print(atlasctlHelp())
  if (command === 'version') return print(`${NAME} ${VERSION}\n`)
  for (const warning of atlasctlWarnings(process.argv.slice(2))) process.stderr.write(`${NAME}: warning: ${warning}\n`)
  switch (command.command) {
    case 'backup':
      return backUp(command)
    case 'backup verify': {
      const { verifyBackup } = await import('./tools/backup-file.js')
      return print(`${oneLine(command.file)} is intact: ${summaryText(await verifyBackup(command.file))}\n`)
    }
    case 'restore': {
      const { restoreFile } = await import('./tools/backup-file.js')
      const { startLine } = await import('./tools/start-line.js')
      const { lastIncludedIndex } = await restoreFile(command)
      const where = `${oneLine(command.raftDirectory)}: the state of index ${lastIncludedIndex}`
      return print(
        `${where}\nrestore on one machine only: each one becomes a separate cluster\nstart it: ${startLine(command)}\n`,
      )
    }
    case 'drill': {
      const { drill } = await import('./tools/drill.js')
      const { text, isSame } = await drill(command, untilSignal())
      return printResult(text, isSame)
    }
    case 'recover': {
      const { recoverDirectory } = await import('./tools/recover-directory.js')
      return print(await recoverDirectory(command))
    }
    case 'log verify':
    case 'log dump': {
      const { runLogCommand } = await import('./tools/log-commands.js')
      const warn = (line: string): void => void process.stderr.write(`${NAME}: ${line}\n`)
      process.exitCode = (await runLogCommand(command, { write: writeOutput, warn })) ? 0 : 1
      return
    }
    case 'get':
    case 'put':
    case 'del': {
      const { accessData } = await import('./tools/data-access.js')
      const { text, isThere } = await accessData(command)
      // A terminal would interpret control characters in a value. A file or a pipe gets the raw bytes.
      return printResult(process.stdout.isTTY ? oneLine(text.toString()) : text, isThere)
    }
    case 'bench': {
      const { bench } = await import('./tools/bench.js')
      const { text, isHealthy } = await bench(command, untilSignal())
      return printResult(text, isHealthy)
    }
    default:
      return operate(command)
  }
}

async function backUp(command: BackupCommand): Promise<void> {
  const { file } = command
  if (file === null && process.stdout.isTTY) {
    throw new UsageError('cannot write a backup to a terminal: use atlasctl backup - > FILE, or atlasctl backup FILE')
  }
  const { fetchBackup } = await import('./tools/backup-file.js')
  const summary = summaryText(await fetchBackup(command, untilSignal(), stdout))
  if (file === null) process.stderr.write(`${NAME}: ${summary}\n`)
  else print(`${oneLine(file)}: ${summary}\n`)
}

function summaryText({ index, term, sizeBytes }: BackupSummary): string {
  return `index ${index}, term ${term}, ${sizeBytes} bytes`
}

function printResult(text: string | Uint8Array, isGood: boolean): void {
  process.exitCode = isGood ? 0 : 1
  stdout.write(text)
  print('\n')
}

/** Runs an admin command, and sets a non-zero exit code if the cluster is unhealthy. */
async function operate(command: OperatorCommand): Promise<void> {
  const { runOperatorCommand } = await import('./tools/operator.js')
  const { jsonText } = await import('./tools/status-text.js')
  const isWatching = command.command === 'status' && command.watch
  // Read-only commands keep the default signal handling and exit silently.
  const signal = ['status', 'doctor', 'members list'].includes(command.command) ? undefined : untilSignal()
  for (;;) {
    const { text, isHealthy } = await runOperatorCommand(command, signal).catch((error: unknown) => {
      // With --watch, keep polling after an error, because the node may come back.
      if (!isWatching || !(error instanceof Error)) throw error
      const text = oneLine(error.message)
      const isJson = command.command === 'status' && command.output === 'json'
      return { text: isJson ? jsonText({ healthy: false, problems: [text] }) : text, isHealthy: false }
    })
    // On a terminal, clear the screen so that each table replaces the previous one.
    print(`${isWatching && process.stdout.isTTY ? '\u001b[2J\u001b[H' : ''}${text}\n`)
    process.exitCode = isHealthy ? 0 : 1
    if (!isWatching) return
    await wait(WATCH_MS)
  }
}

/**
 * Returns a signal that aborts on SIGINT or SIGTERM, so that a command can remove a partial file or report a change
 * still in progress.
 */
function untilSignal(): AbortSignal {
  const abort = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => abort.abort(new Error(`interrupted by ${signal}`)))
  }
  return abort.signal
}

/** Writes to stdout. Resolves to false if the reader has closed the pipe, as `head` does. Rejects on a full disk. */
async function writeOutput(text: string): Promise<boolean> {
  // A write failure is also emitted as an 'error' event, which must be handled.
  if (stdout.listenerCount('error') === 0) stdout.on('error', () => {})
  const error = await new Promise<NodeJS.ErrnoException | null | undefined>((resolve) => stdout.write(text, resolve))
  if (error && error.code !== 'EPIPE' && error.code !== 'ECONNRESET') {
    throw new StartError(`cannot write the output: ${error.message}`, { cause: error })
  }
  return !error
}

function print(text: string): void {
  stdout.write(text)
}

main().catch((error: unknown) => exitWith(NAME, error))
