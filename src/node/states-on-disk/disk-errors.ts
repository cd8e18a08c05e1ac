// The errors of states on disk, and the check that distinguishes corruption from other database failures.
import type { LogIndex } from '../../core/types.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import { causesOf, hasCode } from '../../base/values.js'
import { CORRUPTION_ADVICE } from '../failures/failures.js'

/** The primary result codes with which SQLite reports a damaged file: SQLITE_CORRUPT and SQLITE_NOTADB. */
const SQLITE_CORRUPTION = [11, 26]

/** The error for a state on disk that is damaged or doesn't match its log, as opposed to a bug in the state machine. */
export class StateCorruption extends RaftError {
  /** @param problem - completes the sentence "the state 'NAME' on disk …" */
  constructor(name: string, problem: string, cause?: unknown) {
    const text = `the state '${name}' on disk ${problem}: ${CORRUPTION_ADVICE}`
    super('RAFT_CORRUPTION', text, cause === undefined ? {} : { cause })
  }
}

/** Whether an error, or one of its causes, reports damaged data: from the application, LevelDB or SQLite. */
export function isCorruption(error: unknown): boolean {
  return causesOf(error).some((each) => {
    if (hasCode(each, 'RAFT_CORRUPTION', 'LEVEL_CORRUPTION', 'SQLITE_CORRUPT', 'SQLITE_NOTADB')) return true
    // `node:sqlite` has one code for all errors. The low byte of `errcode` is the primary result code.
    const { errcode = 0 } = each as { readonly errcode?: number }
    return hasCode(each, 'ERR_SQLITE_ERROR') && SQLITE_CORRUPTION.includes(errcode & 0xff)
  })
}

export function damagedError(name: string, cause: unknown): StateCorruption {
  return cause instanceof StateCorruption ? cause : new StateCorruption(name, `is damaged (${reasonOf(cause)})`, cause)
}

/** Returns an error's text with its causes, because Level gives the reason for a failed open only in the cause. */
function reasonOf(error: unknown): string {
  return causesOf(error).map(textOf).join(': ') || textOf(error)
}

export function openError(name: string, cause: unknown): RaftError {
  if (isCorruption(cause)) return damagedError(name, cause)
  const text = `the state '${name}' on disk can't be opened, so the node does not start: ${reasonOf(cause)}`
  return new RaftError(isRaftError(cause) ? cause.code : 'RAFT_STORAGE', text, { cause })
}

export function commitError(name: string, index: LogIndex, cause: unknown): RaftError {
  if (isCorruption(cause)) return damagedError(name, cause)
  return new RaftError(
    'RAFT_STORAGE',
    `the state '${name}' on disk could not commit index ${index}: ${textOf(cause)}; the node stops, because a failed commit is never ` +
      'tried again: fix the cause, then restart; the log still has every entry that the state lacks',
    { cause },
  )
}

export function foreignStateError(name: string, index: LogIndex, hasLog: boolean): RaftError {
  const problem = hasLog
    ? "was written next to another log: another node's, another cluster's, or one that was replaced"
    : 'has lost its log'
  return new RaftError(
    'RAFT_IDENTITY',
    `the state '${name}' on disk, at index ${index}, ${problem}; nothing was changed: put back the log and the state that belong ` +
      'together, or else remove the member and add it again with an empty log and an empty state; keep, copy and wipe the two only together',
  )
}

export function misplacedStateError(name: string, writtenAs: string): RaftError {
  return new RaftError(
    'RAFT_IDENTITY',
    `the state '${name}' on disk holds the data of the state '${writtenAs}'; nothing was changed: put each state back into its own folder`,
  )
}

export function lostDiskError(name: string): RaftError {
  return new RaftError(
    'RAFT_VERSION',
    `the state '${name}' is kept on disk, and this program has no state machine of that name with a \`disk\`: start the program that ` +
      'has one; its data is intact. To continue without, remove the member and add it again with an empty directory, or restore a backup with helios-raft restore',
  )
}

export function notOpenError(): RaftError {
  return new RaftError(
    'RAFT_INVALID_OPTION',
    'this state is kept on disk, and no running node has opened it: a wrapper around a combined state machine must pass its `disk` on unchanged',
  )
}
