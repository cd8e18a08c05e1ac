// Parses and validates the arguments of `atlasctl backup`, `restore` and `drill`. Does no I/O.
import type { LogKind } from 'helios-raft/files'
import type { CommandUsage, Flags } from './flags.js'
import { booleanFlag, quote, valueFlag } from './flags.js'
import { LOGIN_FLAGS, type Login } from './login-options.js'
import { raftDirectoryIn, STORE_FLAG, storeOf } from './store.js'
import { UsageError } from './usage-error.js'
import type { Address } from './values.js'
import { addressOf, memberAddress, nodeIdOf } from './values.js'

/** File argument that stands for standard output. */
const STDOUT = '-'

export interface BackupCommand {
  readonly command: 'backup'
  /** Output file, or null for standard output. */
  readonly file: string | null
  /** HTTP address of the node to back up. */
  readonly node: Address
  readonly login?: Login | undefined
  /** Whether to overwrite `file` if it exists. */
  readonly force: boolean
}

export interface VerifyBackupCommand {
  readonly command: 'backup verify'
  readonly file: string
}

export interface RestoreCommand {
  readonly command: 'restore'
  readonly file: string
  readonly dataDirectory: string
  readonly raftDirectory: string
  /** Log store type, or null for the default. */
  readonly store: LogKind | null
  readonly nodeId: string
  /** Raft address of the new node, as `host:port`. */
  readonly raft: string
}

export interface DrillCommand {
  readonly command: 'drill'
  /** Backup file to restore, or null to take a fresh backup for the drill. */
  readonly file: string | null
  /** HTTP address of the node to take the backup from. */
  readonly node: Address
  readonly login?: Login | undefined
}

const ADDR = valueFlag('addr', 'HOST:PORT', 'HTTP address of a node (default 127.0.0.1:8080)')

export const BACKUP_COMMANDS = {
  backup: {
    usage:
      'backup FILE | backup verify FILE   the state of a running cluster into a file, from any node; - for standard output',
    flags: [ADDR, ...LOGIN_FLAGS, booleanFlag('force', 'replace FILE if it exists (default false)')],
  },
  restore: {
    usage: 'restore FILE     a new cluster of one node in an empty directory, from such a file',
    flags: [
      valueFlag('data-dir', 'DIR', 'data directory of the new node; required'),
      valueFlag('raft-data-dir', 'DIR', 'directory of its Raft log (default <data-dir>/raft)'),
      STORE_FLAG,
      valueFlag('node-id', 'ID', 'its --raft-node-id (default node-1)'),
      valueFlag('raft-addr', 'HOST:PORT', 'its --raft-addr (default 127.0.0.1:7000)'),
    ],
  },
  drill: {
    usage:
      'drill [FILE]     restores a backup into a fresh cluster on this machine, and compares all keys; exit 1 if they differ',
    flags: [ADDR, ...LOGIN_FLAGS],
  },
} as const satisfies Record<string, CommandUsage>

/**
 * Parses a backup, restore or drill command. Throws UsageError.
 * @param words - the command and its arguments
 */
export function resolveBackupCommand(
  name: keyof typeof BACKUP_COMMANDS,
  words: readonly string[],
  flags: Flags,
  environment: Readonly<Record<string, string | undefined>>,
): BackupCommand | VerifyBackupCommand | RestoreCommand | DrillCommand {
  const isCheck = name === 'backup' && words[1] === 'verify' && words.length > 2
  const [file, extra] = words.slice(isCheck ? 2 : 1)
  const whole = isCheck ? 'backup verify' : name
  if (extra !== undefined) throw new UsageError(`unexpected argument ${quote(extra)}: ${whole} takes one file`)
  if (name === 'drill') return { command: name, file: file ?? null, node: nodeOf(flags) }
  if (file === undefined || file === '') throw new UsageError(`${whole} needs a file: atlasctl ${whole} FILE`)
  if (isCheck) {
    const [given] = flags.keys()
    if (given === undefined) return { command: 'backup verify', file }
    throw new UsageError(`--${given} has no effect here: backup verify reads a file, and asks no node`)
  }
  if (name === 'restore') return restoreOf(file, flags, environment)
  return {
    command: name,
    file: file === STDOUT ? null : file,
    node: nodeOf(flags),
    force: flags.get('force') === 'true',
  }
}

function nodeOf(flags: Flags): Address {
  return addressOf(flags.get('addr') ?? '127.0.0.1:8080', '--addr')
}

function restoreOf(
  file: string,
  flags: Flags,
  environment: Readonly<Record<string, string | undefined>>,
): RestoreCommand {
  const dataDirectory = flags.get('data-dir')
  if (dataDirectory === undefined) {
    throw new UsageError('restore needs --data-dir DIR: an empty directory for the new node')
  }
  const raft = addressOf(flags.get('raft-addr') ?? '127.0.0.1:7000', '--raft-addr')
  return {
    command: 'restore',
    file,
    dataDirectory,
    raftDirectory: flags.get('raft-data-dir') ?? raftDirectoryIn(dataDirectory),
    store: storeOf(flags, environment),
    nodeId: nodeIdOf(flags.get('node-id') ?? 'node-1', '--node-id'),
    raft: memberAddress(raft),
  }
}
