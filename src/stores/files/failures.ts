// Errors of the log stores for corruption and I/O failures. Each gives the location and what to do. Sources: H78, H81.
import { RaftError } from '../../base/errors.js'

/** Advice after corruption: a node that lost a vote or an entry must not rejoin with that store. */
export const CORRUPTION_ADVICE =
  "Leave this node off, and keep its directory. Once the other voters have a leader, remove the member, and add it again with an empty directory. If they can't elect one, start the missing voters, or else use helios-raft recover on an intact node, or helios-raft restore on a backup"

/**
 * Builds the RAFT_CORRUPTION error for a stored record that fails validation. `place` is the store's directory, and
 * `record` describes the record.
 */
export function damaged(place: string, record: string, reason: string): RaftError {
  return new RaftError('RAFT_CORRUPTION', `${record} in ${place} is damaged: ${reason}. ${CORRUPTION_ADVICE}.`)
}

/** Builds the error that rejects every call after a failure. */
export function refused(place: string, failure: RaftError): RaftError {
  const text = `The log store in ${place} refuses every call because an earlier one failed`
  return new RaftError('RAFT_STORAGE', `${text}: ${failure.message}`, { cause: failure })
}
