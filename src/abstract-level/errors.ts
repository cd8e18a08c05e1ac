// The errors of a replicated Level database. They use abstract-level's error codes where a suitable one exists. Like a
// RaftError, they have an `outcome`, because a write to a cluster can fail without the caller knowing whether it took
// effect.
import { fromApplication, ownErrorClasses } from '../base/caller-stack.js'
import { isRaftError, type RaftErrorCode, type RaftErrorOptions, textOf } from '../base/errors.js'
import { lacksFiles } from '../stores/level/failures.js'
import { hasCode, oneLine } from '../base/values.js'

/** The code of a `LevelError`. abstract-level itself throws further codes, such as LEVEL_INVALID_KEY. */
export type LevelErrorCode =
  | 'LEVEL_ABORTED'
  | 'LEVEL_CONFLICT'
  | 'LEVEL_CONNECTION_LOST'
  | 'LEVEL_CORRUPTION'
  | 'LEVEL_DATABASE_NOT_OPEN'
  | 'LEVEL_DECODE_ERROR'
  | 'LEVEL_FEED_GAP'
  | 'LEVEL_IO_ERROR'
  | 'LEVEL_NO_SPACE'
  | 'LEVEL_NOT_SUPPORTED'
  | 'LEVEL_OVERLOADED'
  | 'LEVEL_TOO_LARGE'

const BRAND = Symbol.for('helios-raft/LevelError')

/** Thrown by a `ReplicatedLevel`. If the node or LevelDB failed, their error is the `cause`. */
export class LevelError extends Error {
  /** A machine-readable code for what went wrong. */
  readonly code: LevelErrorCode
  /** `rejected`: the write was not and will not be applied. `unknown`: it may be applied, at most once. */
  readonly outcome: 'rejected' | 'unknown'
  /** True when the same call may succeed later. Never true when `outcome` is `unknown`. */
  readonly retryable: boolean

  // A database passes on the errors of its state, which may be from another copy of the library. Subclasses inherit
  // `hasInstance`, and keep the usual check.
  static {
    ownErrorClasses.add(LevelError)
    Object.defineProperty(LevelError.prototype, BRAND, { value: true })
    Object.defineProperty(LevelError, Symbol.hasInstance, {
      value(this: typeof LevelError, error: unknown): boolean {
        return this === LevelError ? BRAND in Object(error) : Error[Symbol.hasInstance].call(this, error)
      },
    })
  }

  constructor(
    code: LevelErrorCode,
    message: string,
    { cause, outcome = 'rejected', retryable = false }: Pick<RaftErrorOptions, 'cause' | 'outcome' | 'retryable'> = {},
  ) {
    super(oneLine(message), cause === undefined ? undefined : { cause })
    // abstract-level requires the error of an aborted iterator to be named `AbortError`.
    this.name = code === 'LEVEL_ABORTED' ? 'AbortError' : 'LevelError'
    this.code = code
    this.outcome = outcome
    this.retryable = retryable && outcome === 'rejected'
  }
}

const CODES: Partial<Record<RaftErrorCode, LevelErrorCode>> = {
  RAFT_CORRUPTION: 'LEVEL_CORRUPTION',
  RAFT_NO_SPACE: 'LEVEL_NO_SPACE',
  RAFT_OVERLOADED: 'LEVEL_OVERLOADED',
  RAFT_STOPPED: 'LEVEL_DATABASE_NOT_OPEN',
  RAFT_STORAGE: 'LEVEL_IO_ERROR',
  RAFT_TOO_LARGE: 'LEVEL_TOO_LARGE',
}

/** Converts a RaftError to a LevelError. Programming errors, such as an invalid option, are returned unchanged. */
export function fromNodeError(error: unknown, knownOutcome?: 'rejected'): unknown {
  const isConverted = error instanceof LevelError && isRaftError(error.cause)
  if (isConverted) return error
  if (!isRaftError(error) || error.code === 'RAFT_INVALID_OPTION') return fromApplication(error)
  const code = CODES[error.code] ?? 'LEVEL_CONNECTION_LOST'
  const retryable = error.retryable || isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_SESSION_EXPIRED')
  return new LevelError(code, error.message, { cause: error, outcome: knownOutcome ?? error.outcome, retryable })
}

/** Converts an error from a LevelDB read to a LevelError. */
export function fromReadError(error: unknown): unknown {
  if (error instanceof LevelError) return error
  if (hasCode(error, 'LEVEL_CORRUPTION')) return new LevelError('LEVEL_CORRUPTION', textOf(error), { cause: error })
  const text = isReopened(error)
    ? 'LevelDB was reopened after the process ran out of file descriptors, which ends its iterators and snapshots: start the read again'
    : `LevelDB could not read: ${textOf(error)}`
  return new LevelError('LEVEL_IO_ERROR', text, { cause: error, retryable: true })
}

/**
 * Whether a read failed only because file descriptors ran out, or because LevelDB was reopened to recover from such a
 * shortage.
 */
export function isShortage(error: unknown): boolean {
  return (
    error instanceof LevelError && error.code === 'LEVEL_IO_ERROR' && (lacksFiles(error) || isReopened(error.cause))
  )
}

function isReopened(error: unknown): boolean {
  return hasCode(error, 'LEVEL_SNAPSHOT_NOT_OPEN', 'LEVEL_ITERATOR_NOT_OPEN', 'LEVEL_DATABASE_NOT_OPEN')
}

export function notOpenError(): LevelError {
  const text = 'no running node has this LevelState: it has not started yet, or has stopped or failed'
  return new LevelError('LEVEL_DATABASE_NOT_OPEN', text)
}
