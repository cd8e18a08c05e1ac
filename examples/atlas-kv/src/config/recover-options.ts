// Parses and validates the arguments of `atlasctl recover`: the directories, the surviving node and --dry-run. Does no
// I/O.
import type { CommandUsage, Flags } from './flags.js'
import { booleanFlag, quote, valueFlag } from './flags.js'
import { raftDirectoryIn } from './store.js'
import { UsageError } from './usage-error.js'
import { addressOf, formatAddress, isWildcard, nodeIdOf, splitMember } from './values.js'

export interface RecoverCommand {
  readonly command: 'recover'
  readonly dataDirectory: string
  readonly raftDirectory: string
  /** Id of the surviving node. */
  readonly nodeId: string
  /** Raft address of the surviving node, as `host:port`. */
  readonly raft: string
  /** Whether to only show what would be kept, without changing anything. */
  readonly dryRun: boolean
}

export const RECOVER_COMMAND: CommandUsage = {
  usage: 'recover          lets one survivor of a lost quorum continue alone; its server must be stopped',
  flags: [
    valueFlag('data-dir', 'DIR', 'data directory of the survivor; required'),
    valueFlag('raft-data-dir', 'DIR', 'directory of its Raft log (default <data-dir>/raft)'),
    valueFlag('members', 'ID=HOST:PORT', 'the survivor, with its --raft-addr; required'),
    booleanFlag('dry-run', 'print what would be kept, change nothing (default false)'),
  ],
}

const USAGE = 'atlasctl recover --data-dir DIR --members ID=HOST:PORT [--dry-run]'

/**
 * Parses a `recover` command. Throws UsageError.
 * @param words - the command and its arguments
 */
export function resolveRecoverCommand(words: readonly string[], flags: Flags): RecoverCommand {
  const [, extra] = words
  if (extra !== undefined) throw new UsageError(`unexpected argument ${quote(extra)}: ${USAGE}`)
  const dataDirectory = flags.get('data-dir') ?? ''
  if (dataDirectory === '') throw new UsageError(`recover needs --data-dir DIR, that of the survivor: ${USAGE}`)
  return {
    command: 'recover',
    dataDirectory,
    raftDirectory: flags.get('raft-data-dir') ?? raftDirectoryIn(dataDirectory),
    ...survivorOf(flags.get('members') ?? ''),
    dryRun: flags.get('dry-run') === 'true',
  }
}

/** Parses --members, which must name exactly one node, because the logs of two survivors could differ. */
function survivorOf(members: string): Pick<RecoverCommand, 'nodeId' | 'raft'> {
  if (members === '') throw new UsageError(`recover needs --members ID=HOST:PORT, the survivor: ${USAGE}`)
  if (members.includes(',')) {
    throw new UsageError(
      `--members ${quote(members)} names several: one survivor continues, the others are wiped and added again`,
    )
  }
  const member = splitMember(members)
  if (member === null || !member.address.includes(':')) {
    throw new UsageError(`--members ${quote(members)} is not ID=HOST:PORT, such as node-1=10.0.0.1:7000`)
  }
  const raft = addressOf(member.address, '--members')
  if (isWildcard(raft)) {
    throw new UsageError(`--members ${quote(members)} has no host: other nodes need one to reach the survivor`)
  }
  return { nodeId: nodeIdOf(member.id, '--members'), raft: formatAddress(raft) }
}
