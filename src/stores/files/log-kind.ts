// Detects which kind of log a storage directory holds. levelStorage and walStorage use separate log folders next to the
// same snapshots, so either could start an empty log beside the other's, and the node would lose its votes (H1, H88).
// This file defines the folder names; the stores validate their content.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { RaftError } from '../../base/errors.js'
import type { LogOpenOptions } from '../../interfaces/log-store.js'
import { fileFailure } from './directory.js'
import { hasCode } from '../../base/values.js'

/** The format of a stored log: `level` for `levelStorage`, `wal` for `walStorage`. */
export type LogKind = 'level' | 'wal'

interface Kind {
  /** Name of the log's folder within the storage directory. */
  readonly folder: string
  /** Matches the names of the files whose presence shows that this kind of log may hold data. */
  readonly content: RegExp
}

const KINDS: Readonly<Record<LogKind, Kind>> = {
  level: { folder: 'log', content: /^(CURRENT|reached|\d+\.(ldb|sst|log))$/ },
  wal: { folder: 'wal', content: /^(reached|\d+\.wal)$/ },
}

/** Returns the path of the log folder for a storage in `directory`. */
export function logFolder(directory: string, kind: LogKind): string {
  return join(directory, KINDS[kind].folder)
}

/**
 * Resolves to the kind of log that a directory holds, or null if no storage was ever started there. Only the storage
 * that wrote the log, `levelStorage` or `walStorage`, can use it. Read-only.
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
 * Rejects with RAFT_IDENTITY if the directory holds a log of the other kind. Call it before a store of kind `own`
 * creates any files.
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

/**
 * Rejects with RAFT_IDENTITY if the options require an existing log and `folder` holds none.
 * @param given - the path as the user gave it, for the message
 */
export async function refuseMissingLog(
  { folder, kind, given }: { readonly folder: string; readonly kind: LogKind; readonly given: string },
  { mustExist = false, readOnly = false }: LogOpenOptions = {},
): Promise<void> {
  if (!(mustExist || readOnly) || (await folderHolds(folder, kind))) return
  const advice = "Check the path. A process of openCluster keeps its log in the folder 'node-ID' of its directory"
  throw new RaftError('RAFT_IDENTITY', `There is no log at '${given}', and nothing was created. ${advice}.`)
}

function holds(directory: string, kind: LogKind): Promise<boolean> {
  return folderHolds(logFolder(directory, kind), kind)
}

async function folderHolds(folder: string, kind: LogKind): Promise<boolean> {
  try {
    return (await readdir(folder)).some((name) => KINDS[kind].content.test(name))
  } catch (error) {
    // Only ENOENT means that there is no log. An unreadable log must not be mistaken for a missing one (H88).
    if (hasCode(error, 'ENOENT')) return false
    throw fileFailure(`'${folder}' can't be read`, error)
  }
}

/**
 * Builds the error for a directory that holds both a LevelDB log and a WAL. One log may have votes that the other
 * lacks, and there is no way to tell which one.
 */
function refusal(directory: string, one: LogKind, other: LogKind): RaftError {
  const text = `'${directory}' holds two logs, one of ${one}Storage and one of ${other}Storage`
  const advice =
    `Move away the folder of the log that this node never ran on ('${KINDS[one].folder}' or '${KINDS[other].folder}')` +
    '; if it ran on both, remove the member, wipe the directory, and add it again'
  return new RaftError('RAFT_IDENTITY', `${text}. ${advice}.`)
}
