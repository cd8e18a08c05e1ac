// Runs an operator command, and turns its failure into a message and an exit code. Each command is loaded on demand, so
// that `try` and `vote` start without them.
import { isRaftError, textOf } from '../base/errors.js'
import { exhaustionAdvice } from '../stores/files/exhaustion.js'
import { causesOf, hasCode } from '../base/values.js'
import { type Command, CommandError, EXIT } from './command.js'
import { withoutCredentials } from './stray-credentials.js'
import { type Streams, Terminal } from './terminal.js'

export type CommandName =
  | 'status'
  | 'members'
  | 'transfer-leader'
  | 'snapshot'
  | 'backup'
  | 'inspect'
  | 'verify'
  | 'dump'
  | 'restore'
  | 'recover'
  | 'export'
  | 'certs'

const COMMANDS: Readonly<Record<CommandName, () => Promise<Command>>> = {
  status: () => import('./online/status.js'),
  members: () => import('./online/members.js'),
  'transfer-leader': () => import('./online/transfer-leader.js'),
  snapshot: () => import('./online/snapshot.js'),
  backup: () => import('./online/backup.js'),
  inspect: () => import('./offline/inspect.js'),
  verify: () => import('./offline/verify.js'),
  dump: () => import('./offline/dump.js'),
  restore: () => import('./offline/restore.js'),
  recover: () => import('./offline/recover.js'),
  export: () => import('./offline/export.js'),
  certs: () => import('./certs/certs.js'),
}

const EXIT_CODES = `Exit codes: 0 success, 1 failed or refused, 2 wrong arguments, 3 damage found, 4 directory in use, 130 interrupted.`

export function isCommand(name: string | undefined): name is CommandName {
  return name !== undefined && Object.hasOwn(COMMANDS, name)
}

/** Resolves with the exit code. Never rejects. */
export async function runCommand(name: CommandName, args: readonly string[], streams: Streams): Promise<number> {
  const terminal = new Terminal(`helios-raft ${name}`, streams)
  try {
    const command = await COMMANDS[name]()
    if (!args.includes('--help') && !args.includes('-h')) return await command.run(args, terminal)
    await terminal.print([...command.HELP.split('\n'), '', EXIT_CODES])
    return EXIT.ok
  } catch (thrown) {
    // The library wraps what it doesn't know, with advice for a node.
    const error = causesOf(thrown).find((cause) => cause instanceof CommandError) ?? thrown
    const isInterrupted = streams.signal?.aborted === true
    terminal.warn(isInterrupted ? 'interrupted' : withoutCredentials(textOf(error), args))
    const advice = hasCode(error, 'EBUSY', 'EPERM') ? exhaustionAdvice(error) : null
    if (advice !== null) terminal.warn(advice)
    return isInterrupted ? EXIT.interrupted : exitCodeOf(error)
  } finally {
    terminal.endStep()
  }
}

function exitCodeOf(error: unknown): number {
  if (error instanceof CommandError) return error.exitCode
  if (isRaftError(error, 'RAFT_INVALID_OPTION')) return EXIT.usage
  if (isRaftError(error, 'RAFT_LOCKED')) return EXIT.inUse
  return hasCode(error, 'RAFT_CORRUPTION', 'LEVEL_CORRUPTION') ? EXIT.damaged : EXIT.failed
}
