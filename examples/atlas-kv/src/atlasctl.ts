// atlasctl, the operator's tool. `status`, `doctor`, `members`, `transfer-leader` and `snapshot` manage a running cluster, and `backup`
// copies its state to a file. `restore` creates a data directory from such a file, `recover` lets a survivor continue alone, and `log`
// reads a log. Exits with 2 for wrong usage and 1 for any other failure, printing one line. Each command loads only what it needs: people
// wait for it, and scripts call it in loops.
import { setTimeout as wait } from 'node:timers/promises'
import { atlasctlHelp, resolveAtlasctlOptions } from './config/atlasctl-options.js'
import type { BackupCommand } from './config/backup-options.js'
import { UsageError } from './config/usage-error.js'
import { oneLine } from './log/one-line.js'
import { exitWith } from './server/program.js'
import { VERSION } from './server/version.js'
import type { OperatorCommand } from './config/operator-options.js'
import type { BackupSummary } from './tools/backup-file.js'

const NAME = 'atlasctl'
/** Between two tables. */
const WATCH_MS = 1_000

async function main(): Promise<void> {
  const command = resolveAtlasctlOptions(process.argv.slice(2), process.env)
  if (command === 'help') return say(atlasctlHelp())
  if (command === 'version') return say(`${NAME} ${VERSION}\n`)
  switch (command.command) {
    case 'backup':
      return backUp(command)
    case 'backup verify': {
      const { verifyBackup } = await import('./tools/backup-file.js')
      return say(`${oneLine(command.file)} is whole: ${summaryText(await verifyBackup(command.file))}\n`)
    }
    case 'restore': {
      const { restoreFile } = await import('./tools/backup-file.js')
      const { startLine } = await import('./tools/start-line.js')
      const { lastIncludedIndex } = await restoreFile(command)
      const where = `${oneLine(command.raftDirectory)}: the state of index ${lastIncludedIndex}`
      return say(`${where}\nstart it: ${startLine(command)}\n`)
    }
    case 'drill': {
      const { drill } = await import('./tools/drill.js')
      const { text, isSame } = await drill(command, untilSignal())
      return conclude(text, isSame)
    }
    case 'recover': {
      const { recoverDirectory } = await import('./tools/recover-directory.js')
      return say(await recoverDirectory(command))
    }
    case 'log verify': {
      const { verifyLog } = await import('./tools/log-verify.js')
      const { text, isHealthy } = await verifyLog(command.directory)
      return conclude(text, isHealthy)
    }
    case 'log dump': {
      const { dumpLog } = await import('./tools/log-dump.js')
      return dumpLog(command, { write: tell, warn: (line) => process.stderr.write(`${NAME}: ${line}\n`) })
    }
    case 'get':
    case 'put':
    case 'del': {
      const { accessData } = await import('./tools/data-access.js')
      const { text, isThere } = await accessData(command)
      // A terminal would interpret control characters in a value. A file or a pipe gets the raw bytes.
      return conclude(process.stdout.isTTY ? oneLine(text.toString()) : text, isThere)
    }
    case 'bench': {
      const { bench } = await import('./tools/bench.js')
      const { text, isHealthy } = await bench(command, untilSignal())
      return conclude(text, isHealthy)
    }
    default:
      return operate(command)
  }
}

async function backUp(command: BackupCommand): Promise<void> {
  const { file } = command
  if (file === null && process.stdout.isTTY)
    throw new UsageError('a terminal is no place for a backup: atlasctl backup - > FILE, or atlasctl backup FILE')
  const { fetchBackup } = await import('./tools/backup-file.js')
  const summary = summaryText(await fetchBackup(command, untilSignal()))
  if (file === null) process.stderr.write(`${NAME}: ${summary}\n`)
  else say(`${oneLine(file)}: ${summary}\n`)
}

function summaryText({ index, term, sizeBytes }: BackupSummary): string {
  return `index ${index}, term ${term}, ${sizeBytes} bytes`
}

function conclude(text: string | Uint8Array, isGood: boolean): void {
  process.exitCode = isGood ? 0 : 1
  process.stdout.write(text)
  say('\n')
}

/** Sets the exit code of the process when something is wrong with the cluster. */
async function operate(command: OperatorCommand): Promise<void> {
  const { runOperatorCommand } = await import('./tools/operator.js')
  const { jsonText } = await import('./tools/status-text.js')
  const isWatching = command.command === 'status' && command.watch
  // A read-only command is ended by the signal itself, without a message.
  const signal = ['status', 'doctor', 'members list'].includes(command.command) ? undefined : untilSignal()
  for (;;) {
    const { text, isHealthy } = await runOperatorCommand(command, signal).catch((error: unknown) => {
      // A watch continues, because the node may come back.
      if (!isWatching || !(error instanceof Error)) throw error
      const text = oneLine(error.message)
      const isJson = command.command === 'status' && command.output === 'json'
      return { text: isJson ? jsonText({ healthy: false, problems: [text] }) : text, isHealthy: false }
    })
    // On a terminal each table replaces the one before.
    say(`${isWatching && process.stdout.isTTY ? '\u001b[2J\u001b[H' : ''}${text}\n`)
    process.exitCode = isHealthy ? 0 : 1
    if (!isWatching) return
    await wait(WATCH_MS)
  }
}

/** Aborts on a termination signal, so that no partial file is left and a change still in progress is reported. */
function untilSignal(): AbortSignal {
  const abort = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => abort.abort(new Error(`interrupted by ${signal}`)))
  }
  return abort.signal
}

/** Resolves with false when the reader has gone away, as `head` does. */
async function tell(text: string): Promise<boolean> {
  // The same failure also comes as an event.
  if (process.stdout.listenerCount('error') === 0) process.stdout.on('error', () => {})
  return await new Promise((resolve) => process.stdout.write(text, (error) => resolve(!error)))
}

function say(text: string): void {
  process.stdout.write(text)
}

main().catch((error: unknown) => exitWith(NAME, error))
