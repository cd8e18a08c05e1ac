// Builds the RaftError that stops a node from an error of a store, the core or the transport: one code for each kind, with its cause.
import { InvariantViolation } from '../../core/assert.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import { isRaftError, RaftError, textOf } from '../../errors.js'
import { isError } from '../../values.js'

/** Advice for a node whose directory can't be trusted. Worded to follow a colon. */
export const CORRUPTION_ADVICE: string =
  'leave this node off and its directory as it is, the majority continues without it; to bring it back, remove the member, and add it ' +
  'again with a new, empty directory'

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
  const kind = error instanceof InvariantViolation ? 'an invariant of the protocol is broken' : 'the driver failed'
  return new RaftError(
    'RAFT_INVARIANT',
    `${kind}: ${textOf(error)}; the node stops before it can do harm: copy its directory before a restart, and report this`,
    { cause: error },
  )
}

/** Returns the error for a node whose state differs from the majority's after the same entries. */
export function divergedError(id: NodeId, index: LogIndex): RaftError {
  return new RaftError(
    'RAFT_STATE_MACHINE',
    `at index ${index} a majority of the voters had a different state from '${id}' after the same entries: apply is not deterministic, or ` +
      `another program ran here; this node stops as the option onDivergence asks: remove '${id}', wipe its directory and add it again`,
  )
}

/** Wraps a failure to start the transport. */
export function transportError(error: unknown): RaftError {
  if (isRaftError(error)) return error
  const message = `the transport can't start: ${textOf(error)}`
  return new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
}

/** Maximum depth to which the `cause` chain is searched. */
const MAX_CAUSES = 8

/** The system error code of the failure, such as ENOSPC; null if there is none. */
export function systemCodeOf(failure: RaftError): string | null {
  let at = failure.cause
  for (let depth = 0; isError(at) && depth < MAX_CAUSES; depth++, at = at.cause) {
    const { code } = at as { readonly code?: unknown }
    if (typeof code === 'string' && /^E[A-Z0-9]+$/.test(code)) return code
    // LevelDB errors carry only the operating system's message and not its code, so match the text.
    if (/no space left on device/i.test(at.message)) return 'ENOSPC'
  }
  return null
}
