// Builds the RaftError that stops a node from an error of a store, the core or the transport: one code for each kind, with its cause.
import { HistoryConflict, InvariantViolation } from '../../core/assert.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import { causesOf } from '../../base/values.js'

/** Advice for a node whose directory can't be trusted. Worded to follow a colon. */
export const CORRUPTION_ADVICE: string =
  'leave this node off and its directory as it is; once the other voters have a leader, remove the member, and add it again with a new, ' +
  "empty directory; if they can't elect one, start the missing voters, or else use helios-raft recover on an intact node, or helios-raft restore on a backup"

/**
 * Advice for a node whose committed entries conflict with its cluster's log. It follows a colon in the error message.
 */
export const CONFLICT_ADVICE: string =
  'keep its directory, and report this unless a disk was rolled back or cloned; to continue without those entries, remove the member, ' +
  "and add it again with a new, empty directory; to continue with this node's history instead, use helios-raft recover on it"

/** Wraps a store failure. A RaftError is passed through, because it is more specific. */
export function storeError(error: unknown): RaftError {
  if (isRaftError(error)) return error
  return new RaftError(
    'RAFT_STORAGE',
    `the store failed: ${textOf(error)}; the node stops, because a failed write or read is never tried again: fix the ` +
      'disk, then restart',
    { cause: error },
  )
}

/** Wraps an internal error of the core or the driver. */
export function invariantError(error: unknown): RaftError {
  if (isRaftError(error)) return error
  if (error instanceof HistoryConflict) {
    const text = `an invariant of the protocol is broken: ${error.message}; the node stops, because it may hold the last copy of acknowledged writes`
    return new RaftError('RAFT_INVARIANT', `${text}: ${CONFLICT_ADVICE}`, { cause: error })
  }
  const kind = error instanceof InvariantViolation ? 'an invariant of the protocol is broken' : 'the driver failed'
  return new RaftError(
    'RAFT_INVARIANT',
    `${kind}: ${textOf(error)}; the node stops to protect its data: restart it, and report this error with its log output`,
    { cause: error },
  )
}

/** Whether the node failed because the leader's log contradicts its committed entries. */
export function isHistoryConflict(failure: unknown): failure is RaftError {
  return isRaftError(failure, 'RAFT_INVARIANT') && failure.cause instanceof HistoryConflict
}

/** Returns the part of a store's error message that describes the damage, without the advice that follows. */
export function damageText({ message }: Error): string {
  return message.split(/[.:] (?:leave this node off|it was left where it is)/i)[0] ?? message
}

/** Returns the error for a node that stops or refuses a call because states differ. `divergence-text.ts` has the texts. */
export function divergedError(text: string): RaftError {
  return new RaftError('RAFT_DIVERGED', text)
}

/** Wraps a failure to start the transport. */
export function transportError(error: unknown): RaftError {
  if (isRaftError(error)) return error
  const message = `the transport can't start: ${textOf(error)}`
  return new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
}

/** The system error code of the failure, such as ENOSPC; null if there is none. */
export function systemCodeOf(failure: RaftError): string | null {
  for (const at of causesOf(failure.cause)) {
    const { code } = at as { readonly code?: unknown }
    if (typeof code === 'string' && /^E[A-Z0-9]+$/.test(code)) return code
    // LevelDB errors carry only the operating system's message and not its code, so match the text.
    if (/no space left on device/i.test(at.message)) return 'ENOSPC'
  }
  return null
}
