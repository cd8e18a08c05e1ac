// `helios-raft backup`: saves a member's backup, or streams it to standard output. Only a complete, verified and synced
// file gets the final name.
import { randomUUID } from 'node:crypto'
import { lstat, open, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isRaftError, textOf } from '../../base/errors.js'
import { syncDirectory } from '../../stores/files/directory.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import { backupLines, type BackupSummary, readBackup, summarizeBackup } from '../offline/backup-file.js'
import type { Terminal } from '../terminal.js'
import type { Exchange } from './admin-client.js'
import { exchangeWith } from './call.js'
import { CONNECTION_FLAGS, CONNECTION_HELP, connectionOf } from './connection.js'
import { type Answer, bestMember, chosenMember, type ClusterSurvey, surveyCluster } from './survey.js'

export const HELP: string = `Usage: helios-raft backup FILE [--member ID] [--force] [FLAG...]

Saves a backup with every write acknowledged so far, and verifies it. --timeout limits only a stall.
If FILE is -, the backup goes to standard output, and is valid only if the exit code is 0.

  --member ID         which member (default: a healthy follower); required while the members' states differ
  --force             replace FILE if it exists
${CONNECTION_HELP}`

/** The FILE that means standard output. */
const STDOUT = '-'

/** Asks the member for its backup, and passes the response to `read`. */
type Request = <T>(read: (chunks: AsyncIterable<Uint8Array>) => Promise<T>) => Promise<T>

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, [...CONNECTION_FLAGS, 'member', 'force'], ['FILE'])
  const file = operands.FILE
  const connection = await connectionOf(flags)
  if (file === STDOUT) checkOutput(terminal, flags.json)
  else await checkName(file, flags.force)
  const cluster = await surveyCluster(connection, terminal)
  const member = chosenMember(cluster, flags.member) ?? healthyFollower(cluster) ?? bestMember(cluster)
  const call = { route: 'backup', fields: {}, step: 'taking a backup' }
  const request: Request = (read) =>
    exchangeWith(member, { connection, call, terminal }, (exchange) => read(download(exchange, terminal)))
  if (file === STDOUT) {
    for (const line of backupLines(await stream(request, terminal))) terminal.warn(line)
    return EXIT.ok
  }
  const summary = {
    ...(await save(request, { file, mayReplace: flags.force }, terminal)),
    file,
    member: member.status.id,
  }
  await (flags.json ? terminal.printJson([summary]) : terminal.print(backupLines(summary)))
  return EXIT.ok
}

function checkOutput(terminal: Terminal, isJson = false): void {
  if (isJson) throw new UsageError('standard output is for the backup: leave out --json, or name a file')
  if (terminal.isInteractive) throw new UsageError('standard output is a terminal: redirect it, or name a file')
}

async function checkName(file: string, mayReplace = false): Promise<void> {
  const found = await lstat(file).catch(() => null)
  if (found?.isFile() === false) {
    throw new UsageError(`'${file}' is not a regular file: name a new file`)
  }
  if (found !== null && !mayReplace) throw new CommandError(`'${file}' exists: choose another name, or add --force`)
}

/** A snapshot costs a follower less than the leader, which all writes wait for. */
function healthyFollower({ answers }: ClusterSurvey): Answer | undefined {
  return answers.find(
    ({ status }) =>
      status.role === 'follower' && status.ready && status.explanation === null && !status.snapshotFailure,
  )
}

/** Writes the backup to standard output, and verifies it on the way. */
async function stream(request: Request, terminal: Terminal): Promise<BackupSummary> {
  async function* printed(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      if (!(await terminal.printBytes(chunk))) throw new Error('the program that reads standard output has ended')
      yield chunk
    }
  }
  try {
    return await request((chunks) => summarizeBackup(printed(chunks), 'standard output'))
  } catch (error) {
    throw failure('the output is not a valid backup, so discard it', error, 'standard output')
  }
}

async function save(
  request: Request,
  { file, mayReplace }: { readonly file: string; readonly mayReplace: boolean | undefined },
  terminal: Terminal,
): Promise<BackupSummary> {
  const temporary = `${file}.${randomUUID()}.tmp`
  let summary: BackupSummary
  try {
    await request((chunks) => write(temporary, chunks))
    summary = await readBackup(temporary, terminal)
    terminal.endStep()
    await checkName(file, mayReplace)
    await rename(temporary, file)
  } catch (error) {
    await rm(temporary, { force: true })
    throw failure('no backup was saved', error, `'${file}'`)
  }
  await syncDirectory(dirname(file))
  return summary
}

async function write(file: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  // Opened before the request is sent, so that the member takes no snapshot for a file that can't be written.
  const handle = await open(file, 'wx', 0o600)
  try {
    await writeFile(handle, chunks)
    await handle.sync()
  } finally {
    await handle.close()
  }
}

async function* download(exchange: Exchange, terminal: Terminal): AsyncGenerator<Uint8Array> {
  let isFirst = true
  for await (const chunk of exchange.chunks()) {
    if (isFirst) terminal.begin('downloading the backup', { unit: 'bytes' })
    isFirst = false
    terminal.advance(chunk.length)
    yield chunk
    exchange.extend()
  }
}

function failure(result: string, error: unknown, destination: string): CommandError {
  const { syscall, code } = error as NodeJS.ErrnoException
  const problem = syscall
    ? `${destination} can't be written on this machine (${code}): check its folder and the free space`
    : textOf(error)
  return new CommandError(`${result}: ${problem}`, isRaftError(error, 'RAFT_CORRUPTION') ? EXIT.damaged : EXIT.failed)
}
