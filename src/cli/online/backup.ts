// `helios-raft backup`: saves a member's backup. Only a complete, verified and synced file gets the final name.
import { randomUUID } from 'node:crypto'
import { lstat, open, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isRaftError, textOf } from '../../base/errors.js'
import { syncDirectory } from '../../stores/files/directory.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import { backupLines, readBackup } from '../offline/backup-file.js'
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
  try {
    // Opened first, so that the member takes no snapshot for a file that can't be written.
    const handle = await open(temporary, 'wx', 0o600)
    const call = { route: 'backup', fields: {}, step: 'taking a backup' }
    await exchangeWith(member, { connection, call, terminal }, async (exchange) => {
      await writeFile(handle, download(exchange, terminal))
      await handle.sync()
    }).finally(() => handle.close())
    const verified = await readBackup(temporary, terminal).catch((error: unknown) => {
      throw isRaftError(error, 'RAFT_CORRUPTION') ? notSaved(error, EXIT.damaged) : error
    })
    const summary = { ...verified, file, member: member.status.id }
    terminal.endStep()
    await checkName(file, flags.force)
    await rename(temporary, file)
    await syncDirectory(dirname(file))
    await (flags.json ? terminal.printJson([summary]) : terminal.print(backupLines(summary)))
    return EXIT.ok
  } finally {
    await rm(temporary, { force: true })
  }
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

async function* download(exchange: Exchange, terminal: Terminal): AsyncGenerator<Uint8Array> {
  let isFirst = true
  try {
    for await (const chunk of exchange.chunks()) {
      if (isFirst) terminal.begin('downloading the backup', { unit: 'bytes' })
      isFirst = false
      exchange.extend()
      terminal.advance(chunk.length)
      yield chunk
    }
  } catch (error) {
    throw notSaved(error, EXIT.failed)
  }
}

function notSaved(error: unknown, exitCode: number): CommandError {
  return new CommandError(`no backup was saved: ${textOf(error)}`, exitCode)
}
