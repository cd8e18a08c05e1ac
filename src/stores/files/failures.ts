// The errors of the log stores for damage and failures: each names the place and says what to do. Sources: H78, H81.
import { RaftError } from '../../errors.js'

/** A node that forgot a vote or an entry must not come back. */
export const LEAVE_OFF =
  'Leave this node off: the majority continues without it. To bring it back, remove the member, and add it again with an empty directory'

/** The error for a record that fails its checks. `place` is a directory, `record` names the record. */
export function damaged(place: string, record: string, reason: string): RaftError {
  return new RaftError('RAFT_CORRUPTION', `${record} in ${place} is damaged: ${reason}. ${LEAVE_OFF}.`)
}

/** The error of every call after a failure. */
export function refused(place: string, failure: RaftError): RaftError {
  const text = `The log store in ${place} refuses every call because an earlier one failed`
  return new RaftError('RAFT_STORAGE', `${text}: ${failure.message}`, { cause: failure })
}
