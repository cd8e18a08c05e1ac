// Tells which kind of log a storage directory holds. levelStorage and walStorage have separate folders for it, next to
// the same snapshots. So either would begin an empty log next to the other's, and the node would forget its votes (H1,
// H88). Owns the names of those folders; the stores judge what is in them.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { RaftError } from '../../errors.js'
import { fileFailure } from './directory.js'
import { hasCode } from '../../values.js'

/** `level`: written by `levelStorage`; `wal`: by `walStorage`. */
export type LogKind = 'level' | 'wal'

interface Kind {
  /** In the directory of the storage. */
  readonly folder: string
  /** Matches a file that exists as soon as anything may have been written. */
  readonly content: RegExp
}

const KINDS: Readonly<Record<LogKind, Kind>> = {
  level: { folder: 'log', content: /^(CURRENT|reached|\d+\.(ldb|sst|log))$/ },
  wal: { folder: 'wal', content: /^(reached|\d+\.wal)$/ },
}

/** Where a storage in `directory` keeps its log. */
export function logFolder(directory: string, kind: LogKind): string {
  return join(directory, KINDS[kind].folder)
}

/**
 * Which kind of log a directory holds. Only the storage that wrote it, `levelStorage` or `walStorage`, can use it. Null
 * if neither was ever started there. Changes nothing.
 * @throws RaftError RAFT_IDENTITY when the directory holds both, RAFT_STORAGE when it can't be read
 */
export async function logKindIn(directory: string): Promise<LogKind | null> {
  const isWal = await holds(directory, 'wal')
  if (await holds(directory, 'level')) {
    if (isWal) throw refusal(directory, 'level', 'wal')
    return 'level'
  }
  return isWal ? 'wal' : null
}

/**
 * Called before a store of kind `own` makes anything. Rejects with RAFT_IDENTITY when there is a log of the other kind.
 */
export async function refuseOtherLog(directory: string, own: LogKind): Promise<void> {
  const other = own === 'wal' ? 'level' : 'wal'
  if (!(await holds(directory, other))) return
  if (await holds(directory, own)) throw refusal(directory, own, other)
  const text = `'${directory}' holds a log of ${other}Storage, and ${own}Storage would start an empty one next to it`
  throw new RaftError(
    'RAFT_IDENTITY',
    `${text}. Use ${other}Storage({ directory }) there, or give this node another directory.`,
  )
}

async function holds(directory: string, kind: LogKind): Promise<boolean> {
  const folder = logFolder(directory, kind)
  try {
    return (await readdir(folder)).some((name) => KINDS[kind].content.test(name))
  } catch (error) {
    // Other errors don't answer the question: an unreadable log must not pass for a missing one (H88).
    if (hasCode(error, 'ENOENT')) return false
    throw fileFailure(`'${folder}' can't be read`, error)
  }
}

/** One of the two logs has votes that the other never heard of, and nothing here tells which. */
function refusal(directory: string, one: LogKind, other: LogKind): RaftError {
  const text = `'${directory}' holds two logs, one of ${one}Storage and one of ${other}Storage`
  const advice =
    `Move away the folder of the log that this node never ran on ('${KINDS[one].folder}' or '${KINDS[other].folder}')` +
    '; if it ran on both, remove the member, wipe the directory, and add it again'
  return new RaftError('RAFT_IDENTITY', `${text}. ${advice}.`)
}
