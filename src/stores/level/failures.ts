// Translates LevelDB errors into RaftErrors that give the location and what to do. Missing, unreadable and corrupt data
// are kept distinct (H88).
import { dirname } from 'node:path'
import { isRaftError, RaftError } from '../../base/errors.js'
import { CORRUPTION_ADVICE } from '../files/failures.js'
import { lacksDescriptors } from '../files/descriptor-reserve.js'
import { inodeAdvice, isFileInUse, RAISE_LIMIT, exhaustionAdvice } from '../files/exhaustion.js'
import { causesOf, hasCode } from '../../base/values.js'

/** Maximum number of files that LevelDB and its guard have open concurrently while opening a database. */
export const OPENING_FILES = 12

/** Wraps the error of a failed database call. Such failures are never retried (H78). */
export function databaseFailure(place: string, doing: string, error: unknown): RaftError {
  if (isRaftError(error)) return error
  const causes = causesOf(error)
  if (causes.some((cause) => hasCode(cause, 'LEVEL_LOCKED'))) {
    const advice = 'Stop the other one, or give this node a directory of its own'
    return new RaftError('RAFT_LOCKED', `${place} is in use by another process or store. ${advice}.`, { cause: error })
  }
  const text = `${doing} failed in ${place}: ${innermost(error)}`
  if (causes.some((cause) => hasCode(cause, 'LEVEL_CORRUPTION'))) {
    return new RaftError('RAFT_CORRUPTION', `${text}. ${CORRUPTION_ADVICE}.`, { cause: error })
  }
  const advice =
    exhaustionAdviceOf(error) ?? 'Nothing more is stored. Check the disk, its free space and its permissions'
  return new RaftError('RAFT_STORAGE', `${text}. ${advice}, then start the node again.`, {
    cause: error,
    outcome: 'unknown',
  })
}

function exhaustionAdviceOf(error: unknown): string | null {
  const path = NO_SPACE.exec(innermost(error))?.[1]
  if (path !== undefined) return inodeAdvice(dirname(path))
  return exhaustionAdvice(causesOf(error).at(-1)) ?? (lacksFiles(error) ? RAISE_LIMIT : null)
}

/**
 * Returns whether LevelDB or this store ran out of file descriptors, or found a file in use. LevelDB passes on only
 * the C library's message text, which differs on Alpine Linux.
 */
export function lacksFiles(error: unknown): boolean {
  if (isFileInUse(error)) return true
  return causesOf(error).some((cause) => {
    const isReported = hasCode(cause, 'LEVEL_IO_ERROR') && LACKING.test(cause.message)
    return isReported || lacksDescriptors(cause)
  })
}

const NO_SPACE = /^IO error: (.+): No space left on device$/
const LACKING = /: (Too many open files|No file descriptors available)/

function innermost(error: unknown): string {
  return causesOf(error).at(-1)?.message ?? String(error)
}
