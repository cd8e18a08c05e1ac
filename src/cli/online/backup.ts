// `helios-raft backup`: saves a member's backup. Only a complete, verified and synced file gets the final name.
import { randomUUID } from 'node:crypto'
import { lstat, open, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isRaftError, textOf } from '../../base/errors.js'
import { syncDirectory } from '../../stores/files/directory.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import { backupLines, type BackupSummary, readBackup } from '../offline/backup-file.js'
import type { Terminal } from '../terminal.js'
import type { Exchange } from './admin-client.js'
import { exchangeWith } from './call.js'
import { CONNECTION_FLAGS, CONNECTION_HELP, connectionOf } from './connection.js'
import { type Answer, bestMember, chosenMember, type ClusterSurvey, surveyCluster } from './survey.js'

export const HELP: string = `Usage: helios-raft backup FILE [--member ID] [--force] [FLAG...]

Saves a backup with every write acknowledged so far, and verifies it. --timeout limits only a stall.

  --member ID         which member (default: a healthy follower); required while the members' states differ
  --force             replace FILE if it exists
${CONNECTION_HELP}`

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, { ...CONNECTION_FLAGS, member: 'string', force: 'boolean' }, [
    'FILE',
  ])
  const file = operands.FILE
  const connection = await connectionOf(flags)
  await checkName(file, flags.force)
  const cluster = await surveyCluster(connection, terminal)
  const member = chosenMember(cluster, flags.member) ?? healthyFollower(cluster) ?? bestMember(cluster)
  const temporary = `${file}.${randomUUID()}.tmp`
  let summary: BackupSummary & { readonly member: string }
  try {
    const call = { route: 'backup', fields: {}, step: 'taking a backup' }
    await exchangeWith(member, { connection, call, terminal }, (exchange) => save(exchange, temporary, terminal))
    summary = { ...(await readBackup(temporary, terminal)), file, member: member.status.id }
    terminal.endStep()
    await checkName(file, flags.force)
    await rename(temporary, file)
  } catch (error) {
    await rm(temporary, { force: true })
    throw notSaved(error, file)
  }
  await syncDirectory(dirname(file))
  await (flags.json ? terminal.printJson([summary]) : terminal.print(backupLines(summary)))
  return EXIT.ok
}

async function checkName(file: string, mayReplace = false): Promise<void> {
  const found = await lstat(file).catch(() => null)
  if (file === '-' || found?.isFile() === false) {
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

async function save(exchange: Exchange, file: string, terminal: Terminal): Promise<void> {
  // Opened before the request is sent, so that the member takes no snapshot for a file that can't be written.
  const handle = await open(file, 'wx', 0o600)
  try {
    await writeFile(handle, download(exchange, terminal))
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
    exchange.extend()
    terminal.advance(chunk.length)
    yield chunk
  }
}

function notSaved(error: unknown, file: string): CommandError {
  const { syscall, code } = error as NodeJS.ErrnoException
  const problem = syscall
    ? `'${file}' can't be written on this machine (${code}): check its folder and the free space`
    : textOf(error)
  return new CommandError(
    `no backup was saved: ${problem}`,
    isRaftError(error, 'RAFT_CORRUPTION') ? EXIT.damaged : EXIT.failed,
  )
}
